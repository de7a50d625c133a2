/** Validates the contents of an upload: archives of one release, each with its checksum file and bundle. */
import { CONTRACT_DEFAULTS } from "../brand.ts";
import { failure } from "../errors.ts";
import { parseAssetName, parseChecksum, type ArtifactRef } from "./asset.ts";

/** An archive as the client describes it: name, size, checksum file and signature bundle. */
export type UploadFile = { fileName: string; sizeBytes: number; checksum: string; bundle: string };
export type DescribedFile = UploadFile & { sha256: string; os: string; arch: string };

/** Longer than any list of platforms that a release has. */
export const MAX_UPLOAD_FILES = 64;

/**
 * Adds each archive's platform and digest, and sorts the archives by name. Throws the first of: `invalid_request` (no
 * archive, an invalid name, another release, the same name twice), `unsupported_platform`, `artifact_too_large`,
 * `checksum_malformed`.
 */
export function describeUpload(
  { distribution, version }: Pick<ArtifactRef, "distribution" | "version">,
  files: readonly UploadFile[],
): DescribedFile[] {
  if (files.length === 0) throw wrong("an upload needs at least one archive");
  const names = new Set<string>();
  return files
    .map((file) => {
      const ref = readName(file.fileName);
      if (ref.distribution !== distribution || ref.version !== version)
        throw wrong(`${file.fileName} is not an archive of ${distribution} ${version}`);
      if (names.size === names.add(file.fileName).size) throw wrong(`${file.fileName} is listed twice`);
      if (file.sizeBytes > CONTRACT_DEFAULTS.maxArchiveBytes)
        throw failure("artifact_too_large", { maxBytes: CONTRACT_DEFAULTS.maxArchiveBytes });
      const sha256 = parseChecksum(file.checksum);
      if (sha256 === undefined) throw failure("checksum_malformed", { asset: file.fileName });
      return { ...file, sha256, os: ref.os, arch: ref.arch };
    })
    .toSorted((a, b) => (a.fileName < b.fileName ? -1 : 1));
}

/** Parses an archive's file name. Throws `unsupported_platform`, or `invalid_request` with the expected format. */
export function readName(fileName: string): ArtifactRef {
  const parsed = parseAssetName(fileName);
  if (parsed.ok) return parsed.ref;
  if (parsed.because === "platform") throw failure("unsupported_platform", { platform: parsed.platform });
  throw wrong(`${fileName} is not named <distribution>_<version>_<os>_<arch>.tar.gz`);
}

const wrong = (message: string) => failure("invalid_request", { message });

/** Free space to leave on the disk. */
const RESERVE_BYTES = 64 * 1024 ** 2;

export type RoomQuestion = {
  /** Bytes of the upload that are not yet in this host's staging folder. */
  stagingBytes: number;
  stagingFreeBytes: number;
  /** Bytes of the upload that are not yet on the depots. */
  depotBytes: number;
  /** Reachable depots, with the free bytes of each disk that reports them. */
  depots: readonly { nodeId: string; freeBytes: readonly number[] }[];
  minCopies: number;
};

/**
 * Why an upload does not fit, or undefined. A depot has room if any of its disks does. `minCopies` depots need room, or
 * all reachable ones if there are fewer.
 */
export function checkUploadSpace(it: RoomQuestion): string | undefined {
  if (it.stagingBytes > 0 && it.stagingBytes + RESERVE_BYTES > it.stagingFreeBytes)
    return `the staging directory on this host has ${mib(it.stagingFreeBytes)} free, but the upload needs ${mib(it.stagingBytes)} plus a reserve of ${mib(RESERVE_BYTES)}`;
  const known = it.depots.filter(({ freeBytes }) => freeBytes.length > 0);
  const full = known.filter(({ freeBytes }) => Math.max(...freeBytes) < it.depotBytes);
  const want = Math.min(it.minCopies, it.depots.length);
  if (it.depotBytes === 0 || it.depots.length - full.length >= want) return undefined;
  const names = full.map(({ nodeId, freeBytes }) => `${nodeId} (${mib(Math.max(...freeBytes))} free)`).join(", ");
  return `${want} depots need ${mib(it.depotBytes)} each, but these have less: ${names}`;
}

const mib = (bytes: number): string => `${(bytes / 1024 ** 2).toFixed(1)} MiB`;
