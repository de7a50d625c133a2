/** Queries and waits that several chapters of the tour share. */
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Client } from "@temporalio/client";
import { editYaml } from "../stage/repository.ts";
import type { Stage } from "../stage/stage.ts";
import type { Rollout, TourApi } from "./api.ts";
import { FactFailed, type Facts } from "./facts.ts";
import { hostComplaints } from "./host-facts.ts";

export const FLEET = "demo";
export const FLEET_FILE = "fleets/demo.yaml";
/** Poll interval for waits that take many seconds. */
const SLOW_MS = 500;
const VERSION_PATH = ["spec", "version", "target"];

export type Tour = { stage: Stage; api: TourApi; facts: Facts; temporal: Client };
type GitStatus = {
  state: string;
  appliedCommit: string | null;
  checkedAt: string | null;
  issues?: { code: string; file: string; line: number; message: string }[];
};

export const setVersion = (work: string, version: string): Promise<void> =>
  editYaml(join(work, FLEET_FILE), VERSION_PATH, version);

export const removeTypo = (work: string): Promise<void> =>
  editYaml(join(work, FLEET_FILE), ["spec", "blueprnt"], undefined);

export const gitStatus = (api: TourApi): Promise<GitStatus> => api.get<GitStatus>("/api/v1/gitops/status");

/** Hosts that have accepted their offer and have not finished. */
export const updating = (counts: Rollout["counts"]): number =>
  (["downloading", "verifying", "installing", "restarting", "health_check", "health_wait"] as const)
    .map((phase) => counts[phase] ?? 0)
    .reduce((sum, n) => sum + n, 0);

export const waitingWave = (rollout: Rollout): string => {
  const wave = rollout.waves.find(({ state }) => state === "waiting_approval");
  if (wave === undefined) throw new Error("no wave is waiting for approval");
  return wave.name;
};

export async function rolloutCount({ api }: Tour, want: number): Promise<string> {
  const changes = (await api.rollouts()).filter(({ kind }) => kind === "change");
  return changes.length === want ? "" : `there are ${changes.length} rollouts, expected ${want}`;
}

export async function describeRollout({ api }: Pick<Tour, "api">, n: number): Promise<string> {
  const { state, reason, counts, next } = await api.rollout(FLEET, n);
  const phases = Object.entries(counts).filter(([, count]) => count > 0);
  return `${FLEET}/${n} ${state}: ${reason}; ${phases.map(([phase, count]) => `${phase} ${count}`).join(", ")}; next: ${next?.what ?? "nothing"}`;
}

/** Waits until a wave needs approval, and returns its name. Fails immediately if the rollout pauses or ends. */
export const waitForApproval = (tour: Tour, n: number): Promise<string> =>
  tour.facts.until(
    `rollout ${FLEET}/${n}: the canary succeeded, and the second wave is waiting for approval`,
    async () => {
      const { state, waves, holds } = await tour.api.rollout(FLEET, n);
      if (hasStopped({ state, holds })) throw new FactFailed(await describeRollout(tour, n));
      return state === "waiting_approval" && waves.find((wave) => wave.state === "waiting_approval")?.name;
    },
    { againMs: SLOW_MS, seen: () => describeRollout(tour, n) },
  );

/** Waits for a rollout to end. Fails immediately on a pause or an unexpected final state. */
export const finish = (tour: Pick<Tour, "api" | "facts">, n: number, state: Rollout["state"]): Promise<unknown> =>
  tour.facts.until(
    `rollout ${FLEET}/${n} ${state}`,
    async () => {
      const now = await tour.api.rollout(FLEET, n);
      if (now.state !== state && hasStopped(now)) throw new FactFailed(await describeRollout(tour, n));
      return now.state === state;
    },
    { withinMs: 240_000, againMs: SLOW_MS, seen: () => describeRollout(tour, n) },
  );
const UNWANTED: readonly Rollout["state"][] = ["paused", "failed", "aborted", "superseded", "rolled_back", "succeeded"];
/**
 * Whether the rollout is paused or has ended. A `no_evidence` hold does not count, because it lifts when the hosts
 * reconnect.
 */
export const hasStopped = ({ state, holds }: Pick<Rollout, "state" | "holds">): boolean =>
  UNWANTED.includes(state) && !(state === "paused" && Object.keys(holds).join() === "no_evidence");

export async function approveAndFinish(tour: Tour, n: number, state: Rollout["state"]): Promise<void> {
  const wave = await waitForApproval(tour, n);
  await tour.api.control(FLEET, n, "approve", { wave, reason: "the canary looks good" });
  await finish(tour, n, state);
}

/** Checks that all collectors report `version`, and that the demo hosts' files and binaries confirm it. */
export async function everybodyRuns(tour: Tour, version: string): Promise<void> {
  const { facts, api, stage } = tour;
  const total = stage.simulated + stage.hosts.length;
  await facts.until(`all ${total} collectors report ${version} and are healthy`, async () => {
    const collectors = await api.collectors();
    return collectors.filter((it) => it.version === version && it.healthy && it.connected).length === total;
  });
  for (const host of stage.hosts)
    await facts.settles(`${host.name}: the files on disk and --version confirm ${version}`, () =>
      hostComplaints(host, version),
    );
}

/** A workflow writes the rollout's end to the database first, and completes afterwards. */
export async function historyIsClosed({ facts, temporal }: Tour, n: number): Promise<void> {
  const handle = temporal.workflow.getHandle(`rollout/${FLEET}/${n}`);
  await facts.settles(`the Temporal workflow rollout/${FLEET}/${n} has completed`, async () => {
    const { status, historyLength } = await handle.describe();
    return status.name === "COMPLETED" && historyLength < 4_000 ? "" : `${status.name}, ${historyLength} events`;
  });
}

/** Syncs Git `times` times, a second apart, so that a faulty planner has time to start an unexpected rollout. */
export async function syncAgain({ facts, api }: Tour, times: number): Promise<void> {
  for (let i = 0; i < times; i += 1) {
    const before = (await gitStatus(api)).checkedAt;
    await api.syncGit();
    await delay(1_000);
    await facts.until("another sync", async () => (await gitStatus(api)).checkedAt !== before, { quiet: true });
  }
}
