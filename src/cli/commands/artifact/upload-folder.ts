/** Reads a folder with one release and checks that its archives are complete, before anything is uploaded. */
import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { assetName, parseSourceName } from "../../../domain/artifact/asset.ts";
import { describeUpload, readName, type DescribedFile } from "../../../domain/artifact/upload.ts";
import { isFailure } from "../../../domain/errors.ts";
import { readText } from "../../../files/read.ts";
import { hashFile } from "../../../verify/hash-file.ts";
import { UsageError } from "../../usage-error.ts";

export type ReleaseFolder = {
  distribution: string;
  version: string;
  /** The archives, under the names that the server uses. */
  files: DescribedFile[];
  /** Maps each archive's name on the server to its name in the folder. */
  localNames: ReadonlyMap<string, string>;
};

const ARCHIVE = ".tar.gz";
const BESIDE = [".sha256", ".sigstore.json"] as const;

/**
 * Reads the release in a folder, limited to `distribution` if that is given. With `archivePath`, archives may also be
 * named as at the distribution's source. Throws a `UsageError` that lists every missing or inconsistent file.
 */
export async function readReleaseFolder(
  folder: string,
  distribution?: string,
  archivePath?: string,
): Promise<ReleaseFolder> {
  const names = await readdir(folder).catch((error: Error) => {
    throw new UsageError(`cannot read the folder: ${error.message}`);
  });
  const wrong: string[] = [];
  const localNames = archivesOf(names, distribution, archivePath);
  const local = (archive: string): string => localNames.get(archive) ?? archive;
  const release = oneRelease(folder, [...localNames.keys()], wrong);
  for (const archive of release.archives.map(local))
    for (const name of [archive, ...BESIDE.map((suffix) => archive + suffix)])
      if (!names.includes(name)) wrong.push(`${name} is missing`);
  if (wrong.length > 0) throw new UsageError(`${folder} is not a complete release:\n  ${wrong.join("\n  ")}`);
  const read = await Promise.all(
    release.archives.map(async (fileName) => ({
      fileName,
      sizeBytes: (await stat(join(folder, local(fileName)))).size,
      checksum: await readText(join(folder, `${local(fileName)}.sha256`)),
      bundle: await readFile(join(folder, `${local(fileName)}.sigstore.json`), "utf8"),
    })),
  );
  const files = inWords(() => describeUpload(release, read));
  for (const { fileName, sha256 } of files) {
    const got = await hashFile(join(folder, local(fileName)));
    if (got !== sha256)
      wrong.push(`${local(fileName)} is corrupt: its SHA-256 is ${got}, but its checksum file says ${sha256}`);
  }
  if (wrong.length > 0) throw new UsageError(wrong.join("\n"));
  return { distribution: release.distribution, version: release.version, files, localNames };
}

/** Maps names on the server to local names. Includes a missing archive if its checksum file or bundle is present. */
function archivesOf(names: readonly string[], distribution?: string, archivePath?: string): Map<string, string> {
  const found = new Map<string, string>();
  for (const name of names.toSorted()) {
    const suffix = BESIDE.find((it) => name.endsWith(ARCHIVE + it));
    const archive = suffix === undefined ? name : name.slice(0, -suffix.length);
    const ref = distribution && archivePath && parseSourceName(archive, distribution, archivePath);
    const stored = ref ? assetName(ref) : archive;
    if (!stored.endsWith(ARCHIVE) || (distribution !== undefined && !stored.startsWith(`${distribution}_`))) continue;
    const other = found.get(stored) ?? archive;
    if (other !== archive) throw new UsageError(`${other} and ${archive} are the same archive; remove one of them`);
    found.set(stored, archive);
  }
  return found;
}

function oneRelease(folder: string, archives: readonly string[], wrong: string[]) {
  const releases = new Map<string, { distribution: string; version: string; archives: string[] }>();
  for (const name of archives) {
    try {
      const { distribution, version } = readName(name);
      const key = `${distribution} ${version}`;
      const known = releases.get(key) ?? { distribution, version, archives: [] };
      known.archives.push(name);
      releases.set(key, known);
    } catch (error) {
      if (!isFailure(error)) throw error;
      wrong.push(error.code === "unsupported_platform" ? `${name}: ${error.message}` : error.message);
    }
  }
  const [release, ...others] = releases.values();
  if (others.length > 0)
    throw new UsageError(
      `${folder} contains more than one release (${[...releases.keys()].join(", ")}). Use one folder per version, and --distribution NAME to select one distribution.`,
    );
  if (release === undefined && wrong.length === 0)
    throw new UsageError(
      `${folder} contains no archive named <distribution>_<version>_<os>_<arch>.tar.gz. For a declared distribution with other names, pass --distribution NAME.`,
    );
  return release ?? { distribution: "", version: "", archives: [] };
}

function inWords<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw isFailure(error) ? new UsageError(error.message) : error;
  }
}
