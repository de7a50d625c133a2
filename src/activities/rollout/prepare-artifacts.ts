/**
 * Prepares a rollout's artifacts: starts one `artifact-fetch` workflow per platform, then checks `artifactReadiness`.
 */
import { platformOf, platformText, type Platform } from "../../domain/artifact/asset.ts";
import { isFinalState } from "../../domain/rollout/phases.ts";
import { artifactReadiness, type Readiness } from "../../store/artifact/artifacts.ts";
import { transaction } from "../../store/database.ts";
import { noteExecutorProblem, readExecutor } from "../../store/offer/executor-jobs.ts";
import { evaluateArtifacts, isNoted, noteArtifacts, type Needed } from "../../store/rollout/needed-artifacts.ts";
import { hasFailedSince, missingArtifacts, fetchesCountFrom } from "../../store/rollout/rollout-artifacts.ts";
import { changeRollout } from "../../store/rollout/rollout-state.ts";
import { readRollout, type RolloutRow } from "../../store/rollout/rollouts.ts";
import { findNeeded, recallNeeded } from "./artifacts-note.ts";
import { problemText } from "./open-offers.ts";
import { fetchRollbackArchives, prepareRollbackArchives } from "./rollback-archives.ts";
import { whyUnusable, type RolloutDeps } from "./rollout-deps.ts";
import { isFetchRunning, startFetch } from "../start-workflows.ts";
import { applyEvent } from "../../store/rollout/write-lifecycle.ts";
import { readRevokedHold } from "../../store/artifact/revoked-holds.ts";

/** `over`: the rollout is ending, nothing is needed any more. */
export type Prepared = { state: "ready" | "waiting" | "over" } | { state: "failed"; because: string };

/** Checks the artifacts once and starts missing fetches. A failure is final only when no fetch is running. */
export async function prepareArtifacts(deps: RolloutDeps, fleet: string, n: number): Promise<Prepared> {
  const row = await readRollout(deps.pool, fleet, n);
  if (row === undefined || isFinalState(row.state) || row.ending !== null) return { state: "over" };
  // A revoked release is not fetched. The revocation may still be lifted.
  if (row.holds.revoked !== undefined) return { state: "waiting" };
  if (row.version === null || row.distribution === null || row.preparedAt !== null) return { state: "ready" };
  if (!(await isExecutorUsable(deps, row))) return { state: "waiting" };
  const { needed, readiness } = await checkNeeded(deps, row);
  const since = fetchesCountFrom(row);
  const isReady = readiness === undefined || readiness.ready;
  const awaited = await prepareRollbackArchives(deps, row, needed, since);
  const note = (isReady ? awaited : null) ?? (await evaluateArtifacts(deps.pool, needed, deps.minCopies));
  if (!isNoted(row, note)) await transaction(deps.pool, (tx) => noteArtifacts(tx, row, note, deps.now()));
  if (isReady) return { state: awaited === null ? "ready" : "waiting" };
  if (readiness.failed?.code === "artifact_revoked" && (await holdRevoked(deps, fleet, n))) return { state: "waiting" };
  return fetchAbsent(deps, { distribution: row.distribution, version: row.version }, readiness, since);
}

async function fetchAbsent(
  deps: RolloutDeps,
  { distribution, version }: { distribution: string; version: string },
  readiness: Readiness,
  since: Date,
): Promise<Prepared> {
  const absent = readiness.artifacts.filter((one) => one.state !== "verified");
  let running = 0;
  for (const { platform } of absent) {
    if (await isFetchRunning(deps.client, { distribution, version, ...platform })) running += 1;
    else if (readiness.failed === undefined) await startFetch(deps.client, { distribution, version, ...platform });
  }
  if (readiness.failed === undefined || running > 0) return { state: "waiting" };
  const names = absent.map((one) => platformText(one.platform)).join(", ");
  const because = `the archive of ${version} (${names}) is unavailable: ${readiness.failed.message}`;
  // A fetch that failed before this run of the rollout is retried once. A failure during this run is final.
  if (await hasFailedSince(deps.pool, { distribution, version }, since)) return { state: "failed", because };
  for (const { platform } of absent) await startFetch(deps.client, { distribution, version, ...platform });
  return { state: "waiting" };
}

/**
 * Uses the cached list of needed artifacts, because each wave checks again before it starts. Only a failure is
 * confirmed with a fresh list.
 */
async function checkNeeded(deps: RolloutDeps, row: RolloutRow) {
  const recalled = recallNeeded(deps.pool, row, deps.now());
  const readiness = recalled && (await readReadiness(deps, row, recalled));
  if (recalled !== undefined && readiness?.failed === undefined) return { needed: recalled, readiness };
  const needed = await findNeeded(deps.pool, row, deps.now());
  return { needed, readiness: await readReadiness(deps, row, needed) };
}

/** Returns undefined if the rollout's open targets need no artifact. */
async function readReadiness(
  deps: RolloutDeps,
  row: RolloutRow,
  needed: readonly Needed[],
): Promise<Readiness | undefined> {
  const { distribution, version } = row;
  if (version === null || distribution === null) return undefined;
  const platforms = [...new Map(needed.map((one) => [`${one.os} ${one.arch}`, one])).values()].flatMap(
    ({ os, arch }): Platform[] => {
      const platform = platformOf(os, arch);
      return platform === undefined ? [] : [platform];
    },
  );
  if (platforms.length === 0) return undefined;
  const minCopies = deps.minCopies === undefined ? {} : { minCopies: deps.minCopies };
  return artifactReadiness(deps.pool, { distribution, version, platforms, ...minCopies });
}

/** Whether the rollout's artifacts are ready for a wave to start. */
export const areArtifactsReady = async (
  deps: RolloutDeps,
  row: RolloutRow,
  needed: readonly Needed[],
): Promise<boolean> => (await readReadiness(deps, row, needed))?.ready !== false;

/**
 * Checked at every poll, because a commit or the server configuration can fix the executor. Records any problem on the
 * rollout.
 */
async function isExecutorUsable(deps: RolloutDeps, row: RolloutRow): Promise<boolean> {
  const executor = await readExecutor(deps.pool, row.fleet, row.n);
  const problem = await whyUnusable(deps)(executor);
  const because = problem === null ? null : problemText(executor, problem);
  if (because !== row.executorProblem)
    await transaction(deps.pool, (tx) =>
      changeRollout(tx, row, deps.now(), (locked) => noteExecutorProblem(tx, locked, because)),
    );
  return problem === null;
}

/**
 * Sets the `revoked` hold on a rollout that missed it because it had ended and was later reopened. Other rollouts get
 * the hold at revocation or planning. Returns false if the revocation has since been lifted.
 */
async function holdRevoked({ pool, now }: RolloutDeps, fleet: string, n: number): Promise<boolean> {
  return transaction(pool, async (tx) => {
    const row = await readRollout(tx, fleet, n, "update");
    if (row === undefined || isFinalState(row.state)) return true;
    const holds = await readRevokedHold(tx, row);
    if (holds.revoked === undefined) return false;
    const entry = { ...holds.revoked, kind: "revoked" } as const;
    await changeRollout(tx, row, now(), () => applyEvent(tx, row, { is: "held", entry }, now()));
    return true;
  });
}

/** Starts fetches for platforms and versions that only joining or catch-up hosts need, of all fleets or of these. */
export async function fetchForWaiting(deps: RolloutDeps, fleets?: readonly string[]): Promise<number> {
  const missing = await missingArtifacts(deps.pool, fleets);
  for (const ref of missing) await startFetch(deps.client, ref);
  await fetchRollbackArchives(deps, fleets);
  return missing.length;
}
