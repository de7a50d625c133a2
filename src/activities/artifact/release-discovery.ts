/**
 * Release discovery: finds releases that are newer than the versions that fleets run. Each one produces a single
 * notice; nothing is fetched or installed. A release counts only once its checksum file and bundle exist for the most
 * common platform, because a source may list it hours earlier.
 */
import type { Logger } from "pino";
import { assetUrls, hasArchiveFor, isArtifactRef, platformOf, type ArtifactRef } from "../../domain/artifact/asset.ts";
import { candidatesOf, nextLookMs, type Candidates, type FleetUse } from "../../domain/artifact/discovery.ts";
import { resolveDistribution } from "../../domain/artifact/distribution.ts";
import { indexesOf, type IndexSettings, type SharedIndex } from "../../domain/artifact/index-source.ts";
import { isFailure, type Failure } from "../../domain/errors.ts";
import type { ReleaseSubject } from "../../domain/notices.ts";
import {
  assignSources,
  discoveryAnswered,
  discoveryFailed,
  readDiscovery,
  type DiscoveryRow,
} from "../../store/artifact/release-discovery.ts";
import { transaction, type Pool } from "../../store/database.ts";
import { commonestPlatform, openReleaseNotice, readFleetUses, revokedReleases } from "../../store/notify/notices.ts";
import { withActivityFailures } from "./artifact-failure.ts";
import type { ArtifactSource } from "./artifact-source.ts";
import { mirrorAuthorization, mirrorOf, type SecretReader } from "./mirror-credentials.ts";
import type { ReleaseIndex } from "./release-index.ts";

export type DiscoveryDeps = {
  pool: Pool;
  now: () => Date;
  log: Pick<Logger, "info" | "warn" | "error">;
  index: ReleaseIndex;
  source: Pick<ArtifactSource, "open" | "readSmall">;
  secretOf: SecretReader;
  settings: IndexSettings & {
    /** 0 turns discovery off. */
    discoverEveryMs: number;
  };
};
/** The result of one check. `againMs` is the delay until the next one; 0 means no automatic check. */
export type Discovered = { againMs: number } & (
  | { state: "off" | "unused" }
  | { state: "looked"; releases: number; told: ReleaseSubject[] }
  | { state: "failed"; code: string; message: string }
);
export type DiscoveryActivities = ReturnType<typeof createDiscoveryActivities>;

const MAX_SMALL_BYTES = 1024 ** 2;
/** The total time limit for checking the files of candidate releases. */
const MAX_LOOK_MS = 60_000;

/** The activities of the `release-discovery` workflow. */
export function createDiscoveryActivities(deps: DiscoveryDeps) {
  return withActivityFailures({ discoverReleases: () => discoverReleases(deps) }, deps.log);
}

/** Sources are checked side by side, so that a slow or failing one does not hide the releases of the others. */
async function discoverReleases(deps: DiscoveryDeps): Promise<Discovered> {
  const { pool, settings } = deps;
  const everyMs = settings.discoverEveryMs;
  if (everyMs === 0) return { state: "off", againMs: 0 };
  const uses = await readFleetUses(pool);
  if (uses.length === 0) return { state: "unused", againMs: nextLookMs(everyMs, true) };
  const indexes = indexesOf(
    settings,
    uses.map(({ distribution }) => distribution),
  );
  await assignSources(pool, indexes);
  const results = await Promise.all(indexes.map((index) => checkSource(deps, index, uses)));
  const againMs = Math.min(...results.map((it) => it.againMs));
  const failed = results.find(({ state }) => state === "failed");
  if (failed !== undefined) return { ...failed, againMs };
  const looked = results.filter((it) => it.state === "looked");
  const releases = looked.reduce((sum, it) => sum + it.releases, 0);
  return { state: "looked", releases, told: looked.flatMap(({ told }) => told), againMs };
}

async function checkSource(deps: DiscoveryDeps, index: SharedIndex, uses: readonly FleetUse[]): Promise<Discovered> {
  const { pool, log, now, settings } = deps;
  const { url: source, distributions } = index;
  const failed = (error: { code: string; message: string }, notBefore: Date | null): Discovered => {
    const limitMs = notBefore === null ? 0 : notBefore.getTime() - now().getTime();
    return { state: "failed", ...error, againMs: Math.max(nextLookMs(settings.discoverEveryMs, true), limitMs) };
  };
  const known = await readDiscovery(pool, source);
  // GitHub may ban a client that keeps asking during a rate limit.
  if (known?.error && known.notBefore !== null && known.notBefore > now()) return failed(known.error, known.notBefore);
  try {
    const versions = await readIndex(deps, index, known);
    const ownUses = uses.filter(({ distribution }) => distributions.includes(distribution));
    const told = await tellNews(deps, candidatesOf(versions, ownUses));
    return { state: "looked", releases: versions.length, told, againMs: settings.discoverEveryMs };
  } catch (error) {
    if (!isFailure(error)) throw error;
    const { code, message } = error;
    const notBefore = isRateLimit(error) ? new Date(error.detail.until) : null;
    log.warn({ code, source }, `release discovery failed: ${message}`);
    await discoveryFailed(pool, { source, distributions, code, message, notBefore }, now());
    return failed({ code, message }, notBefore);
  }
}

const isRateLimit = (error: Failure): error is Failure<"release_index_rate_limited"> =>
  error.code === "release_index_rate_limited";

async function readIndex(
  { pool, index, now, secretOf }: DiscoveryDeps,
  { url, distributions, bareVersions, ...access }: SharedIndex,
  known: DiscoveryRow | undefined,
): Promise<string[]> {
  const authorization = await mirrorAuthorization({ ...access, sourceBaseUrl: url }, url, secretOf);
  const { etag, lastModified, versions } = await index.read({ url, authorization, bareVersions }, known);
  await discoveryAnswered(pool, { source: url, distributions, etag, lastModified, versions }, now());
  return versions;
}

/** Opens a notice for the newest complete release of each distribution. */
async function tellNews(deps: DiscoveryDeps, all: readonly Candidates[]): Promise<ReleaseSubject[]> {
  const { pool, now, log } = deps;
  const revoked = await revokedReleases(pool);
  const signal = AbortSignal.timeout(MAX_LOOK_MS);
  const told: ReleaseSubject[] = [];
  for (const candidates of all) {
    const isGood = (version: string): boolean =>
      !revoked.some((it) => it.distribution === candidates.distribution && it.version === version);
    const version = await newestWhole(deps, { ...candidates, versions: candidates.versions.filter(isGood) }, signal);
    if (version === undefined) continue;
    const release = { distribution: candidates.distribution, version };
    if (!(await transaction(pool, (tx) => openReleaseNotice(tx, release, now())))) continue;
    log.info(release, "new release available");
    told.push(release);
  }
  return told;
}

async function newestWhole(
  deps: DiscoveryDeps,
  { distribution, versions }: Candidates,
  signal: AbortSignal,
): Promise<string | undefined> {
  const declared = resolveDistribution(deps.settings, distribution);
  const source = mirrorOf(deps.source, declared, deps.secretOf);
  const reported = await commonestPlatform(deps.pool, distribution);
  const common = reported && platformOf(reported.os, reported.arch);
  const platform = common !== undefined && hasArchiveFor(declared.archivePath, common) ? common : COMMONEST;
  for (const version of versions) {
    const ref: ArtifactRef = { distribution, version, ...platform };
    if (!isArtifactRef(ref)) return undefined;
    const { checksum, bundle } = assetUrls(declared.sourceBaseUrl, ref, declared.archivePath);
    const exists = async (url: string): Promise<boolean> =>
      (await source.readSmall(url, MAX_SMALL_BYTES, signal)) !== undefined;
    if ((await exists(checksum)) && (await exists(bundle))) return version;
  }
  return undefined;
}

/** The platform to check until a host reports its own. */
const COMMONEST = { os: "linux", arch: "amd64" };
