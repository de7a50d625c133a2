/**
 * A local signing authority: certificate authority, certificate log, both kinds of transparency log and timestamp
 * authority. It signs archives for tests and the quickstart as upstream's release workflow does, so that they pass
 * through the same verification code as real releases. Its root is trusted only where it is configured as the trusted
 * root file, and is never merged with the public root.
 */
import { join } from "node:path";
import { hashFile } from "../../verify/hash-file.ts";
import { openKeys, readIfPresent, writeWhole } from "./keys.ts";
import { signDigest, type SignOptions } from "./sign-bundle.ts";
import { trustedRootOf } from "./trusted-root.ts";

export type SigningAuthority = {
  /** JSON for a `trustedRootFile`. */
  trustedRoot(): string;
  /** The path of that JSON, if the authority has a folder. */
  trustedRootFile: string;
  /** Signs a file, or a digest given as `sha256:<hex>`; returns the bytes of its `.sigstore.json`. */
  signFile(pathOrDigest: string, options: SignOptions): Promise<Buffer>;
};

/** Creates the keys and the trusted root in `folder` on first use. */
export async function openSigningAuthority(folder: string): Promise<SigningAuthority> {
  const keys = await openKeys(folder);
  const trustedRootFile = join(folder, "trusted_root.json");
  let root = await readIfPresent(trustedRootFile);
  if (root === undefined) {
    root = await trustedRootOf(keys);
    await writeWhole(trustedRootFile, root, 0o644);
  }
  const text = root;
  return {
    trustedRoot: () => text,
    trustedRootFile,
    signFile: async (pathOrDigest, options) => signDigest(keys, await digestOf(pathOrDigest), options),
  };
}

async function digestOf(pathOrDigest: string): Promise<Buffer> {
  const hex = pathOrDigest.startsWith("sha256:") ? pathOrDigest.slice(7) : await hashFile(pathOrDigest);
  return Buffer.from(hex, "hex");
}
