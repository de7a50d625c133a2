/**
 * What a signature must prove: the identity, its issuer and the root of trust. A root is validated when it is read,
 * because an incomplete root would silently weaken every later verification.
 */
import { stat } from "node:fs/promises";
import { TrustedRoot } from "@sigstore/protobuf-specs";
import { toTrustMaterial, type TrustMaterial } from "@sigstore/verify";
import { failure } from "../domain/errors.ts";
import { readText } from "../files/read.ts";

/** An RE2 pattern (anchored, see `domain/identity-pattern.ts`) or the whole identity. */
export type IdentityRule = { pattern: string } | { exact: string };

export type SigningPolicy = { trust: TrustMaterial; identity: IdentityRule; issuer: string };

/** A root is about 6 kB, so a larger file is the wrong one. */
const MAX_ROOT_BYTES = 4 * 1024 ** 2;
const ROOT_MEDIA_TYPES: readonly string[] = [
  "application/vnd.dev.sigstore.trustedroot+json;version=0.1",
  "application/vnd.dev.sigstore.trustedroot.v0.1+json",
  "application/vnd.dev.sigstore.trustedroot.v0.2+json",
];

/**
 * Reads a trusted root for offline verification.
 * Throws `trusted_root_unreadable` when the file is absent, too large, not JSON, or not a complete root.
 */
export async function loadTrustedRoot(file: string): Promise<TrustMaterial> {
  let text: string;
  try {
    const { size } = await stat(file);
    if (size > MAX_ROOT_BYTES) throw new Error(`it is larger than ${MAX_ROOT_BYTES} bytes`);
    text = await readText(file);
  } catch (error) {
    throw failure("trusted_root_unreadable", { message: reasonOf(error) }, error);
  }
  return parseTrustedRoot(text);
}

/**
 * The trust material of a trusted root. Throws `trusted_root_unreadable` unless the media type is known, certificate
 * authorities, transparency logs and certificate logs are present, and each log key has a validity start (the library
 * reads a missing start as 1970 and so accepts a key for all of time).
 */
export function parseTrustedRoot(text: string): TrustMaterial {
  let root: TrustedRoot;
  try {
    root = TrustedRoot.fromJSON(JSON.parse(text) as unknown);
  } catch (error) {
    throw failure("trusted_root_unreadable", { message: reasonOf(error) }, error);
  }
  return trustOf(root);
}

/** Like `parseTrustedRoot`, for a parsed root. */
export function trustOf(root: TrustedRoot): TrustMaterial {
  try {
    const gaps = gapsOf(root);
    if (gaps.length > 0) throw new Error(gaps.join("; "));
    return toTrustMaterial(root);
  } catch (error) {
    throw failure("trusted_root_unreadable", { message: reasonOf(error) }, error);
  }
}

function gapsOf(root: TrustedRoot): string[] {
  const logs = [...root.tlogs, ...root.ctlogs];
  return [
    ...(ROOT_MEDIA_TYPES.includes(root.mediaType) ? [] : ["its media type is unknown"]),
    ...(root.certificateAuthorities.length > 0 ? [] : ["it has no certificate authority"]),
    ...(root.tlogs.length > 0 ? [] : ["it has no transparency log"]),
    ...(root.ctlogs.length > 0 ? [] : ["it has no certificate transparency log"]),
    ...(logs.every((log) => log.publicKey?.validFor?.start !== undefined) ? [] : ["a log key has no validity start"]),
  ];
}

/** Returns only the code of a system error, because its message would add the file's path. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return "it is not readable";
  const { code } = error as NodeJS.ErrnoException;
  return code?.startsWith("E") ? code : error.message.slice(0, 300);
}
