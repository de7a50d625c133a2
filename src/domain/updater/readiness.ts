/** Whether a container should receive telemetry, and how long it must wait before its collector may stop. */
import { listedIds } from "../collector/config.ts";
import { rowOf } from "../collector/id.ts";
import { hasOutlivedLastRun, type CollectorRuns } from "./collector-runs.ts";

/** False for the idle configurations of the supervisor and the server, whose pipelines receive only from `nop`. */
export const hasRealPipelines = (config: unknown): boolean =>
  listedIds(config, "receivers").some((id) => !rowOf("receivers", id).isIdle);

const SHORT_RUN_MS = 30_000;
/** The supervisor restarts a crashed collector after 5 s. */
const RESTARTED_WITHIN_MS = 15_000;

/** A requested restart is not a crash loop, and neither is one crash after a long run. */
export function isCrashLooping(runs: CollectorRuns, nowMs: number): boolean {
  const crashedAtMs = runs.crashesAtMs.at(-1);
  if (runs.run === undefined || crashedAtMs === undefined) return false;
  const followsCrash = runs.run.sinceMs - crashedAtMs < RESTARTED_WITHIN_MS;
  return followsCrash && runs.lastRunMs < SHORT_RUN_MS && !hasOutlivedLastRun(runs, nowMs);
}

/** Whether the load balancer routes to this container, as implied by the readiness probe's responses so far. */
export type Membership = { state: "never_ready" | "ready" } | { state: "left"; atMs: number };

export const leave = (before: Membership, atMs: number): Membership =>
  before.state === "ready" ? { state: "left", atMs } : before;

/** How much longer senders may still be routed here. */
export function drainLeftMs(membership: Membership, delayMs: number, nowMs: number): number {
  if (membership.state === "left") return Math.max(0, membership.atMs + delayMs - nowMs);
  return membership.state === "ready" ? delayMs : 0;
}
