/** Finds what keeps commits from reaching hosts. It runs in the API process, so that it needs neither Temporal nor a worker. */
import type { Logger } from "pino";
import { findStalls, type StallFacts } from "../domain/notify/find-stalls.ts";
import { readGitopsState } from "../store/gitops/gitops.ts";
import { readAppliedWithheld } from "../store/gitops/withheld.ts";
import { recordStalls } from "../store/notify/stalls.ts";
import { readNotifiedBroken } from "../store/plan/broken-fleets.ts";
import { readRestoreNotice } from "../store/restore-check/notice.ts";
import { listRollouts, readFleets } from "../store/rollout/rollouts.ts";
import { readTemporalStatus } from "../store/temporal-status.ts";
import { hasWorker } from "../store/workers.ts";
import type { Shared } from "./load.ts";
import { repeat } from "./repeat.ts";

type Deps = Pick<Shared, "pool" | "temporalReachable"> & { hasGit: boolean };

const CHECK_MS = 15_000;
const MAX_ROLLOUTS = 1_000;
const STATES = ["preparing", "running", "paused", "rolling_back"] as const;

export const watchStalls = (deps: Deps, log: Pick<Logger, "warn">): (() => Promise<void>) =>
  repeat(
    CHECK_MS,
    () => checkStalls(deps, new Date()),
    (err) => log.warn({ err }, "failed to check for stalls"),
  );

export async function checkStalls({ pool, temporalReachable, hasGit }: Deps, now: Date): Promise<void> {
  // The database decides, so that all replicas agree. This replica's view of Temporal only names the cause.
  const outage = (await hasWorker(pool))
    ? undefined
    : (await temporalReachable())
      ? "no_worker"
      : "temporal_unavailable";
  const facts: StallFacts = {
    outage,
    failing: (await readTemporalStatus(pool)).failing,
    git: hasGit ? await readGitopsState(pool) : undefined,
    withheld: await readAppliedWithheld(pool),
    broken: await readNotifiedBroken(pool),
    blocked: (await readFleets(pool)).flatMap(({ name, held }) => (held === null ? [] : name)),
    restore: (await readRestoreNotice(pool))?.state,
    rollouts: await listRollouts(pool, { states: STATES, kind: "change", limit: MAX_ROLLOUTS }),
  };
  await recordStalls(pool, findStalls(facts), now);
}
