/** Decides which fleets a round of the planner plans, from the marks that changes have left (docs/internals/rollout-engine.md#the-planner). */
import type { FleetPlan } from "./plan.ts";
import type { PlanInput } from "./plan-input.ts";

export type MarkKind =
  /** An agent's UID. */
  | "host"
  /** A host name that an agent no longer has. */
  | "name"
  /** The hash of a configuration or of a build's components. */
  | "hash"
  | "fleet"
  /** `fleet/n` has ended, is ending or was reopened. Its targets may be in other fleets by now. */
  | "rollout"
  /** A fleet whose plan depends on the time. */
  | "timer"
  | "all";
export type Mark = { kind: MarkKind; key: string; isDue: boolean; atMs: number };
export type FullPass = { revision: string; agents: number; atMs: number };

/** All fleets are planned this often, in case a change left no mark. */
export const FULL_PASS_MS = 15 * 60_000;
/** With fewer agents, a plan is so fast that nothing is deferred. */
const DEFER_FROM_AGENTS = 200;
const DEFER_MS_PER_AGENT = 6;
const LONGEST_DEFER_MS = 30_000;

/** How long a change that is not urgent waits to be batched with others. It grows with the cost of a plan. */
export const deferMsFor = (agents: number): number =>
  agents < DEFER_FROM_AGENTS ? 0 : Math.min(LONGEST_DEFER_MS, agents * DEFER_MS_PER_AGENT);

const REST_PER_PLAN = 5;
const LONGEST_REST_MS = { small: 3_000, large: 30_000 };

/**
 * How long even urgent changes wait after a plan, so that hosts that keep changing do not cause one plan after the other.
 * In a small installation a slow plan is an exception, such as the first of a process, and does not predict the next.
 */
export const restMsAfter = (planMs: number, agents: number): number =>
  Math.min(REST_PER_PLAN * planMs, LONGEST_REST_MS[agents < DEFER_FROM_AGENTS ? "small" : "large"]);

/** A clock that went back counts as time that has passed. */
export const needsFullPass = (last: FullPass | undefined, revision: string, nowMs: number): boolean =>
  last?.revision !== revision || Math.abs(nowMs - last.atMs) >= FULL_PASS_MS;

/**
 * `was`: the host's fleet in the last plan, or undefined if no plan has seen it. `is`: its fleet now, or undefined if
 * the host is gone.
 */
export type MarkedHost = Pick<Mark, "isDue" | "atMs"> & {
  was: string | null | undefined;
  is: string | null | undefined;
};
export type ScopeFacts = {
  fleets: readonly Omit<Mark, "kind">[];
  hosts: readonly MarkedHost[];
  /** Fleets that still take over from the rollouts of other fleets. */
  heirs: readonly string[];
};
export type FleetScope = { due: Set<string>; deferred: { fleet: string; atMs: number }[] };

/** A deferred fleet is remembered by its name alone, so a host that joins or leaves a fleet is never deferred. */
export function scopeOf({ fleets, hosts, heirs }: ScopeFacts): FleetScope {
  const due = new Set(heirs);
  const oldest = new Map<string, number>();
  const note = (fleet: string | null | undefined, isDue: boolean, atMs: number): void => {
    if (fleet === null || fleet === undefined) return;
    if (isDue) due.add(fleet);
    else oldest.set(fleet, Math.min(atMs, oldest.get(fleet) ?? atMs));
  };
  for (const { key, isDue, atMs } of fleets) note(key, isDue, atMs);
  for (const { was, is, isDue, atMs } of hosts) for (const fleet of [was, is]) note(fleet, isDue || was !== is, atMs);
  return { due, deferred: [...oldest].flatMap(([fleet, atMs]) => (due.has(fleet) ? [] : [{ fleet, atMs }])) };
}

/**
 * Whether a plan that creates a rollout leaves nothing for the next plan to write. That is true when the rollout takes
 * every host that differs, and no earlier change, first configuration or catch-up is involved.
 */
export function isComplete(input: PlanInput, { action, catchUp, obsolete, leftOut }: FleetPlan): boolean {
  if (action.do !== "create" || action.isRevert || input.isRenamed === true || (input.dropped ?? null) !== null)
    return false;
  if (catchUp.length + obsolete.length + leftOut.length + action.stops.length > 0) return false;
  return input.hosts.every(
    ({ is, openIn, origin = null, refused = null }) =>
      is.hasConfig && openIn === "none" && origin === null && refused === null,
  );
}
