/** Requests the archives that a rollback would need. A missing one never fails a rollout. */
import { platformText, type ArtifactRef } from "../../domain/artifact/asset.ts";
import type { ArtifactsNote } from "../../domain/artifact/describe-availability.ts";
import { archiveOf, nextFetchStep, ROLLBACK_FETCH } from "../../domain/artifact/rollback-fetch.ts";
import { claimRetries, noteAsked, readRollbackFetches } from "../../store/artifact/rollback-fetches.ts";
import type { Needed } from "../../store/rollout/needed-artifacts.ts";
import { markReversible, readRollbackBuilds } from "../../store/rollout/rollback-archives.ts";
import type { RolloutRow } from "../../store/rollout/rollouts.ts";
import type { RolloutName } from "../../store/rollout/rollout-name.ts";
import { startRollbackFetch } from "../start-workflows.ts";
import type { RolloutDeps } from "./rollout-deps.ts";

/** Finding the builds reads many targets, so they are kept for as long as the rollout's needed artifacts are. */
const known = new WeakMap<readonly Needed[], ArtifactRef[]>();

/** What a preparing rollout still waits for, or null. `since`: when this run of it began. */
export async function prepareRollbackArchives(
  deps: RolloutDeps,
  row: RolloutRow,
  needed: readonly Needed[],
  since: Date,
): Promise<ArtifactsNote | null> {
  if (deps.fetchesRollbackArchives !== true) return null;
  const builds = known.get(needed) ?? (await readRollbackBuilds(deps.pool, { fleets: [row.fleet], n: row.n }));
  known.set(needed, builds);
  const [awaited] = await request(deps, builds, since, row);
  if (awaited === undefined) return null;
  const name = `${awaited.distribution} ${awaited.version} ${platformText(awaited)}`;
  return {
    says: `fetching ${name}, so that hosts can be rolled back`,
    next: `${name} is verified, or the rollout starts without it within ${ROLLBACK_FETCH.longestWaitMs / 60_000} minutes`,
    lost: false,
  };
}

/** For hosts that joined or catch up, which do not wait. Also retries sources that were unreachable. */
export async function fetchRollbackArchives(deps: RolloutDeps, fleets?: readonly string[]): Promise<void> {
  if (deps.fetchesRollbackArchives !== true) return;
  const { pool, client, now } = deps;
  const since = new Date(now().getTime() - ROLLBACK_FETCH.askAgainMs);
  await request(deps, await readRollbackBuilds(pool, { fleets }), since);
  for (const ref of await claimRetries(pool, now())) await startRollbackFetch(client, ref);
}

/** Returns the archives that are worth waiting for. */
async function request(
  { pool, client, now }: RolloutDeps,
  builds: readonly ArtifactRef[],
  since: Date,
  rollout?: RolloutName,
): Promise<ArtifactRef[]> {
  const refs = builds.flatMap((build) => archiveOf(build) ?? []);
  const awaited: ArtifactRef[] = [];
  for (const { ref, ...state } of await readRollbackFetches(pool, refs)) {
    if (state.archive === "verified") await markReversible(pool, ref, now(), rollout);
    const step = nextFetchStep(state, since, now());
    if (step !== "none") awaited.push(ref);
    if (step !== "ask") continue;
    // `since` may come from a clock that is ahead of ours.
    await noteAsked(pool, ref, now() > since ? now() : since);
    await startRollbackFetch(client, ref);
  }
  return awaited;
}
