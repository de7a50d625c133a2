/** Downloads an archive from its source, and checks it against its checksum file and signature. */
import { cancellationSignal } from "@temporalio/activity";
import type { Client } from "@temporalio/client";
import type { Logger } from "pino";
import { hasArchiveFor, parseChecksum, type ArtifactRef } from "../../domain/artifact/asset.ts";
import { resolveDistribution, type DistributionSettings } from "../../domain/artifact/distribution.ts";
import { failure } from "../../domain/errors.ts";
import type { ArtifactRow, FetchedFiles, VerificationRecord } from "../../store/artifact/artifacts.ts";
import type { Pool } from "../../store/database.ts";
import { verifyRelease } from "../../verify/verify-release.ts";
import type { ArtifactSource } from "./artifact-source.ts";
import type { Downloaded, Staging } from "./artifact-staging.ts";
import { mirrorOf, type SecretReader } from "./mirror-credentials.ts";
import { noteRepublished } from "../../store/artifact/republished.ts";

export type ArtifactDeps = {
  pool: Pool;
  client: Client;
  now: () => Date;
  log: Pick<Logger, "info" | "warn" | "error">;
  staging: Staging;
  source: ArtifactSource;
  settings: DistributionSettings;
  secretOf: SecretReader;
};
type Archive = ArtifactRef & Pick<ArtifactRow, "id" | "fileName" | "sourceUrl" | "sha256" | "verification">;
type Options = {
  progress: (bytes: number) => void;
  /** Called with the checksum file and the bundle, before the signature is verified. */
  announce?: (files: { checksum: string; bundle: string }) => Promise<void>;
  /** The time limit for reading the checksum file and the bundle. */
  answerWithinMs?: number;
};

const MAX_CHECKSUM_BYTES = 64 * 1024;
const MAX_BUNDLE_BYTES = 1024 ** 2;

/** The caller must pass the download to `staging.place` or `staging.discard`. */
export async function downloadVerified(
  deps: ArtifactDeps,
  row: Archive,
  { progress, announce, answerWithinMs }: Options,
): Promise<{ downloaded: Downloaded; files: FetchedFiles; proved: VerificationRecord }> {
  const { staging } = deps;
  const distribution = resolveDistribution(deps.settings, row.distribution);
  if (!hasArchiveFor(distribution.archivePath, row)) throw incomplete(row.fileName, "the archive");
  const source = mirrorOf(deps.source, distribution, deps.secretOf);
  const signal = cancellationSignal();
  const early = answerWithinMs === undefined ? signal : AbortSignal.any([signal, AbortSignal.timeout(answerWithinMs)]);
  // Read the small files first, so that a release without them is rejected before the large download.
  const checksum = await small(source, row, ".sha256", MAX_CHECKSUM_BYTES, early);
  const bundle = await small(source, row, ".sigstore.json", MAX_BUNDLE_BYTES, early);
  const want = parseChecksum(checksum);
  if (want === undefined) throw failure("checksum_malformed", { asset: row.fileName });
  await announce?.({ checksum, bundle });
  // The signature covers only the digest, so a bad signature can also be rejected before the download.
  const proved = await verifyRelease(distribution, { sha256: want, bundle, version: row.version });
  if (row.verification !== null && row.sha256 !== null && row.sha256 !== want) {
    await noteRepublished(deps.pool, row, { sha256: want, checksum, bundle, verification: proved, isUpload: false });
    throw failure("artifact_changed", {
      asset: row.fileName,
      distribution: row.distribution,
      version: row.version,
      digests: want,
    });
  }
  const downloaded = await staging.download(row.id, row.sourceUrl, source, progress, signal, want);
  if (downloaded === undefined) throw incomplete(row.fileName, "the archive");
  const { sha256, sizeBytes } = downloaded;
  if (sha256 !== want) {
    await staging.discard(downloaded);
    throw failure("digest_mismatch", { want, got: sha256 });
  }
  return { downloaded, files: { sha256, sizeBytes, checksum, bundle }, proved };
}

/** Reads the checksum file or the bundle. Both are required, so a 404 fails permanently with `artifact_incomplete`. */
async function small(
  source: Pick<ArtifactSource, "readSmall">,
  { fileName, sourceUrl }: Archive,
  suffix: string,
  maxBytes: number,
  signal: AbortSignal,
): Promise<string> {
  const bytes = await source.readSmall(sourceUrl + suffix, maxBytes, signal);
  if (bytes === undefined) throw incomplete(fileName, suffix);
  return bytes.toString("utf8");
}

const incomplete = (asset: string, missing: string) => failure("artifact_incomplete", { asset, missing });
