/** What a control would do, in numbers of hosts: pages and dialogs say it before anybody sends it. */
import { heldBy, type Holds } from "../rollout/holds.ts";
import { CONTROL_EFFECTS, type ControlName } from "../rollout/check-control.ts";
import { BEFORE_STOP, isInFlight, type PhaseCounts } from "../rollout/phases.ts";

/** Targets by their current attempt. */
export type EffectFacts = {
  counts: PhaseCounts;
  holds: Holds;
  /** Name of the wave that waits for an approval, and how many targets it would take; null: none waits. */
  waiting: { name: string; expected: number } | null;
  /** What `retry` would try again. */
  unsuccessful: number;
  /** The host's own backoff of one of those ends last then, RFC 3339; null: none has any. */
  retryFrom: string | null;
  /** What `rollback` would bring back. */
  updated: number;
  /** Of those: no way back. */
  noWayBack: number;
};
export type AffectedHosts = { notBegun: number; inFlight: number; done: number; noWayBack: number };

export function affectedHosts({ counts, noWayBack }: EffectFacts): AffectedHosts {
  return { notBegun: counts.pending, inFlight: sumOf(counts, isInFlight), done: counts.succeeded, noWayBack };
}

/** Ends with the general rule, so that the sentence also stands alone. */
export function describeEffect(control: ControlName, facts: EffectFacts): string {
  return `${EFFECTS[control](facts, affectedHosts(facts))} (${CONTROL_EFFECTS[control]})`;
}

const EFFECTS: Record<ControlName, (facts: EffectFacts, hosts: AffectedHosts) => string> = {
  approve: ({ waiting }) =>
    waiting === null ? "no wave waits" : `wave ${waiting.name} may start: ${hostsOf(waiting.expected)}`,
  pause: (_facts, { notBegun, inFlight }) => `${notBegun} not begun wait, ${inFlight} in flight finish`,
  resume: ({ holds }, { notBegun }) => {
    const starts = holds.threshold === undefined ? "" : ", failure counts start at zero";
    const held = heldBy(holds).filter((hold) => hold !== "revoked");
    return `clears ${held.join(" and ") || "nothing"}: ${notBegun} not begun are offered on${starts}`;
  },
  retry: ({ unsuccessful, retryFrom }) => {
    const from = retryFrom === null ? "" : `, the last of them not before ${retryFrom}`;
    return `${hostsOf(unsuccessful)} again${from}`;
  },
  rollback: ({ updated, noWayBack }) =>
    `${hostsOf(updated)} back${noWayBack === 0 ? "" : `, of which ${noWayBack} have no way back`}`,
  abort: ({ counts }, { notBegun, inFlight, done }) => {
    const withdrawn = sumOf(counts, (phase) => isInFlight(phase) && BEFORE_STOP.includes(phase));
    return `${notBegun} not begun are cancelled, ${withdrawn} offers withdrawn, ${inFlight - withdrawn} past the stop finish, ${done} done stay`;
  },
};

const hostsOf = (count: number): string => `${count} ${count === 1 ? "host" : "hosts"}`;
const sumOf = (counts: PhaseCounts, fits: (phase: keyof PhaseCounts) => boolean): number =>
  (Object.keys(counts) as (keyof PhaseCounts)[]).reduce((sum, phase) => sum + (fits(phase) ? counts[phase] : 0), 0);
