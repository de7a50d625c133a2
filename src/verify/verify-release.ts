/** Verifies a release archive against its distribution's trust rule on the server, for downloads and uploads alike. */
import type { Distribution } from "../domain/artifact/distribution.ts";
import { failure } from "../domain/errors.ts";
import { verifyKeyStatement } from "./key-statement.ts";
import { loadTrustedRoot } from "./policy.ts";
import { readSignature, verifyArtifactSignature } from "./signature.ts";

/** The verified signer, which is stored with the artifact. For a public key, only `identity` is set. */
export type Proof = { identity: string; issuer: string; repository: string; logIndex: string; signedAt: string[] };

/**
 * Verifies that the accepted signer signed this digest for this version. It needs no archive, so it can run
 * before a download. Throws the code of the rule that failed (`verify/signature`, `verify/key-statement`).
 */
export async function verifyRelease(
  { name, trust }: Pick<Distribution, "name" | "trust">,
  { sha256: sha256Hex, bundle, version }: { sha256: string; bundle: string; version: string },
): Promise<Proof> {
  const signature = readSignature(Buffer.from(bundle, "utf8"));
  if ("publicKeys" in trust) {
    if (signature.kind !== "bundle")
      throw failure(signature.kind === "none" ? "signature_missing" : "signature_legacy", undefined);
    const identity = verifyKeyStatement(signature.json, trust.publicKeys, { sha256Hex, distribution: name, version });
    return { identity, issuer: "", repository: "", logIndex: "", signedAt: [] };
  }
  const verdict = verifyArtifactSignature({
    signature,
    sha256Hex,
    policy: {
      trust: await loadTrustedRoot(trust.trustedRootFile),
      identity: { pattern: trust.certificateIdentityRegexp },
      issuer: trust.certificateOidcIssuer,
    },
    version,
    required: true,
  });
  if (verdict.kind !== "verified") throw failure("signature_missing", undefined);
  const { identity, issuer, repository, logIndex, signedAt } = verdict;
  return { identity, issuer, repository, logIndex, signedAt };
}
