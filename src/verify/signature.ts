/**
 * Verifies the keyless signature of an artifact (for cosign keys, see `key-statement.ts`). The order of the rules:
 *
 * 1. the text: empty, a Sigstore bundle, or the legacy form that is refused
 * 2. the bundle: a known media type, and well-formed
 * 3. only a message signature, by a certificate, with a bounded number of log entries and timestamps
 * 4. the signed digest is the digest computed from the download
 * 5. every log entry names this same certificate
 * 6. certificate chain, certificate log, transparency log, observer timestamp and signature verify under the root
 * 7. exactly one identity, a URI
 * 8. that identity is the accepted one, of this version, and the run built that tag of the identity's own repository
 *
 * Rules 3, 5, 7 and 8 are ours because the library has none of them: it ignores the artifact for attestations, does not
 * compare the logged certificate with the signer's, and searches for identity patterns anywhere in the identity.
 * Whatever goes wrong inside, callers see one `Failure` with the code of the rule.
 */
import { timingSafeEqual, type KeyObject } from "node:crypto";
import { p256 } from "@noble/curves/nist.js";
import { toSignedEntity, VerificationError, Verifier, type SignedEntity, type TrustMaterial } from "@sigstore/verify";
import { failure, isFailure } from "../domain/errors.ts";
import { compilePattern } from "../domain/identity-pattern.ts";
import { checkLogEntry, readBundle, type MessageBundle } from "./bundle.ts";
import { identityOf, issuerOf, printable } from "./certificate.ts";
import { checkRepository, checkVersion } from "./ci-identity.ts";
import type { IdentityRule, SigningPolicy } from "./policy.ts";

export type Signature = { kind: "bundle"; json: string } | { kind: "legacy" } | { kind: "none" };

export type SignatureVerdict =
  | {
      kind: "verified";
      /** Workflow that signed, with its tag. */
      identity: string;
      issuer: string;
      repository: string;
      /** Index of the first log entry. */
      logIndex: string;
      /** The verified times, ISO 8601. */
      signedAt: string[];
    }
  | { kind: "unsigned" };

export type ArtifactSignature = {
  signature: Signature;
  /** The SHA-256 that the caller computed from the artifact, 64 hexadecimal characters. */
  sha256Hex: string;
  policy: SigningPolicy;
  /** The version that the signature must be for, without `v`. If absent, any version that the identity rule allows. */
  version?: string | undefined;
  /** Whether an absent signature is refused. A wrong one always is. */
  required: boolean;
};

/** Bundles seen in the field have at most 16 kB. */
const MAX_SIGNATURE_BYTES = 256 * 1024;
const OPENING_BRACE = 0x7b;
const SHA256_HEX = /^[0-9a-f]{64}$/i;

/**
 * Classifies a signature by its first byte. Throws `bundle_oversized` above 256 KiB and `bundle_malformed` for bad
 * UTF-8.
 */
export function readSignature(raw: Uint8Array): Signature {
  if (raw.length === 0) return { kind: "none" };
  if (raw[0] !== OPENING_BRACE) return { kind: "legacy" };
  if (raw.length > MAX_SIGNATURE_BYTES) throw failure("bundle_oversized", { what: "bytes", max: MAX_SIGNATURE_BYTES });
  try {
    return { kind: "bundle", json: new TextDecoder("utf-8", { fatal: true }).decode(raw) };
  } catch (error) {
    throw failure("bundle_malformed", { message: "it is not UTF-8" }, error);
  }
}

/**
 * Verifies one artifact's signature. "unsigned" is possible only when `required` is false. Throws a `Failure` with the
 * code of the rule that was broken (`signature_*`, `bundle_*`, `identity_*`, `issuer_mismatch`), and never anything
 * else.
 */
export function verifyArtifactSignature(artifact: ArtifactSignature): SignatureVerdict {
  const { signature, required } = artifact;
  if (signature.kind === "legacy") throw failure("signature_legacy", undefined);
  if (signature.kind === "bundle") return validateBundle(signature.json, artifact);
  if (required) throw failure("signature_missing", undefined);
  return { kind: "unsigned" };
}

function validateBundle(json: string, artifact: ArtifactSignature): SignatureVerdict {
  try {
    return applyRules(json, artifact);
  } catch (error) {
    if (isFailure(error)) throw error;
    throw failure("bundle_malformed", { message: "part of it cannot be parsed" }, error);
  }
}

/** Rules 2 to 8, in their order. */
function applyRules(json: string, { sha256Hex, policy, version }: ArtifactSignature): SignatureVerdict {
  const accepts = identityTest(policy.identity);
  const bundle = readBundle(json);
  const digest = digestOf(sha256Hex);
  if (!sameBytes(bundle.digest, digest)) throw failure("bundle_digest_mismatch", undefined);
  for (const entry of bundle.parsed.verificationMaterial.tlogEntries) checkLogEntry(entry, bundle.certificate);
  const signedAt = verifyUnderRoot(bundle, digest, policy);
  const issuer = issuerOf(bundle.certificate);
  if (issuer !== policy.issuer) throw failure("issuer_mismatch", { issuer: printable(issuer) || "no issuer" });
  const identity = identityOf(bundle.certificate);
  if (!accepts(identity)) throw failure("identity_mismatch", { identity: printable(identity) });
  if (version !== undefined) checkVersion(identity, bundle.certificate, version);
  const repository = checkRepository(identity, bundle.certificate);
  return { kind: "verified", identity, issuer, repository, logIndex: bundle.logIndex, signedAt };
}

function identityTest(rule: IdentityRule): (identity: string) => boolean {
  return "exact" in rule ? (identity) => identity === rule.exact : compilePattern(rule.pattern);
}

/** Operators also see this when their root file predates a rotation of the log keys. */
const UNKNOWN_LOG = "unknown log: root may be outdated";

/** Rule 6. Returns the verified times. */
function verifyUnderRoot(bundle: MessageBundle, digest: Buffer, policy: SigningPolicy): string[] {
  if (!knowsLogs(bundle, policy.trust)) throw failure("bundle_untrusted", { message: UNKNOWN_LOG });
  try {
    const entity = toSignedEntity(bundle.parsed);
    const verifier = new Verifier(policy.trust, { ctlogThreshold: 1, tlogThreshold: 1, timestampThreshold: 1 });
    verifier.verify({ ...entity, signature: overDigest(entity.signature, digest) });
    return observedTimes(entity);
  } catch (error) {
    if (isFailure(error)) throw error;
    throw untrusted(error);
  }
}

/**
 * Lets the library verify against the digest that the caller already has. By itself, it needs the whole file in memory.
 */
function overDigest(content: SignedEntity["signature"], digest: Buffer): SignedEntity["signature"] {
  return {
    signature: content.signature,
    compareSignature: (signature) => content.compareSignature(signature),
    compareDigest: (other) => content.compareDigest(other),
    compareSignedDigest: (other) => content.compareSignedDigest(other),
    verifySignature: (key) => verifyOverDigest(key, content.signature, digest),
  };
}

/** Whether the root contains every transparency log and certificate log that the bundle refers to. */
function knowsLogs({ parsed, certificate }: MessageBundle, { tlogs, ctlogs }: TrustMaterial): boolean {
  const knows = (logs: TrustMaterial["tlogs"], id: Uint8Array | undefined): boolean =>
    id !== undefined && logs.some(({ logID }) => logID.equals(id));
  const entries = parsed.verificationMaterial.tlogEntries.map(({ logId }) => logId?.keyId);
  const timestamps = certificate.parsed.extSCT?.signedCertificateTimestamps.map(({ logID }) => logID) ?? [];
  return entries.every((id) => knows(tlogs, id)) && timestamps.every((id) => knows(ctlogs, id));
}

/** ECDSA over a digest. OpenSSL signs with high S in half of the cases, hence `lowS: false`. */
function verifyOverDigest(key: KeyObject, signature: Buffer, digest: Buffer): boolean {
  const { x, y } = key.export({ format: "jwk" });
  if (x === undefined || y === undefined) return false;
  const point = Buffer.concat([Buffer.of(4), Buffer.from(x, "base64url"), Buffer.from(y, "base64url")]);
  return p256.verify(signature, digest, point, { prehash: false, format: "der", lowS: false });
}

/** The verified times: those from timestamp authorities, and a log's time if the log signed it (inclusion promise). */
function observedTimes({ timestamps }: SignedEntity): string[] {
  return timestamps.flatMap((one) => {
    if (one.$case === "timestamp-authority") return [one.timestamp.tstInfo.genTime.toISOString()];
    const { inclusionPromise, integratedTime } = one.tlogEntry;
    return inclusionPromise ? [new Date(Number(integratedTime) * 1_000).toISOString()] : [];
  });
}

function untrusted(error: unknown) {
  if (!(error instanceof VerificationError))
    return failure("bundle_untrusted", { message: "part of it cannot be parsed" }, error);
  if (error.message.startsWith("expected 1 SCTs")) return failure("bundle_no_certificate_timestamp", undefined, error);
  if (error.message.startsWith("expected 1 timestamps")) return failure("bundle_no_timestamp", undefined, error);
  return failure("bundle_untrusted", { message: printable(error.message) }, error);
}

function digestOf(sha256Hex: string): Buffer {
  if (!SHA256_HEX.test(sha256Hex)) throw failure("bundle_digest_mismatch", undefined);
  return Buffer.from(sha256Hex, "hex");
}

function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && timingSafeEqual(a, b);
}
