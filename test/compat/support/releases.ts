/** The recorded releases, and the files that each of them has (README.md of this folder). */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { gunzipSync } from "node:zlib";
import semver from "semver";

const RELEASES_FOLDER = fileURLToPath(new URL("../releases/", import.meta.url));

export const recordedReleases = (): string[] => semver.sort(readdirSync(RELEASES_FOLDER));

/** The only release against which programs are checked. */
export const latestRelease = (): string => recordedReleases().at(-1) ?? "";

export const releasesSince = (first: string): string[] => recordedReleases().filter((it) => semver.gte(it, first));

/** Release 0.1.0 has no standalone mode. */
export const standaloneReleases = (): string[] => releasesSince("0.2.0");

/** Whether the recording has host credentials, fleet roles and pods. */
export const isFormat3 = (release: string): boolean => semver.gte(release, "0.3.0");

/** Whether the recording has watched hosts, teams, declarations, an incident and throughput history. */
export const isFormat4 = (release: string): boolean => semver.gte(release, "0.4.0");

/** Whether the recording has undecided data flow checks, deleted workflows and the stop of a withheld commit. */
export const isFormat5 = (release: string): boolean => semver.gte(release, "0.5.0");

/** Whether the recording has fleets with traffic that lack the gate or counting, and a lost service. */
export const isFormat6 = (release: string): boolean => semver.gte(release, "0.6.0");

export const fixturePath = (release: string, name: string): string => join(RELEASES_FOLDER, release, name);

export function readFixture(release: string, name: string): string {
  const bytes = readFileSync(fixturePath(release, name));
  return (name.endsWith(".gz") ? gunzipSync(bytes) : bytes).toString("utf8");
}

export const readJsonFixture = (release: string, name: string): unknown => JSON.parse(readFixture(release, name));
