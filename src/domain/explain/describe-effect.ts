/** What a control would do, with numbers of hosts. The web UI and myrctl show it before the control is sent. */
import { plural } from "../plural.ts";
import { acceptsOneWay, clearedHolds, RULES } from "../rollout/blockers.ts";
import { describeAllowance, type Allowance } from "../data-flow/gate/flow-policy.ts";
import { causeOfNoEvidence, distinctHolds, heldBy, type FlowCause, type Holds } from "../rollout/holds.ts";
import {
  type ControlView,
  CONTROL_EFFECTS,
  type ControlName,
  retriesRollback,
  wouldReapply,
} from "../rollout/check-control.ts";
import { BEFORE_STOP, isInFlight, type PhaseCounts } from "../rollout/phases.ts";
import { formatTime } from "../format-time.ts";
import { servicesText } from "../data-flow/services/impact.ts";
import { servicesIn } from "../data-flow/services/result.ts";

/** Each target is counted once, by its current attempt. */
export type EffectFacts = {
  counts: PhaseCounts;
  holds: Holds;
  /** The wave that waits for approval, with its maximum number of targets. Null if no wave is waiting. */
  waiting: { name: string; expected: number } | null;
  /** The number of hosts that `retry` would try again. */
  unsuccessful: number;
  /** When the last backoff of those hosts ends, in RFC 3339. Null if no host is in backoff. */
  retryFrom: string | null;
  /** The number of hosts that `rollback` would roll back. */
  updated: number;
  /** Updated hosts that the server cannot roll back. */
  noWayBack: number;
  /** The part of `updated` and `noWayBack` that failed before the host changed. */
  untouched?: { count: number; noWayBack: number };
  /** Hosts whose rollback succeeded. `counts.succeeded` includes them. */
  back: number;
  /** Hosts that became unhealthy after their update. */
  regressed?: number;
  /** The data flow drops that `resume` would accept, and how many hosts were reverted for them. */
  drops?: { allowances: readonly Allowance[]; hosts: number };
};
export type AffectedHosts = { notBegun: number; inFlight: number; done: number; noWayBack: number };

export function affectedHosts({ counts, noWayBack }: EffectFacts): AffectedHosts {
  return { notBegun: counts.pending, inFlight: sumOf(counts, isInFlight), done: counts.succeeded, noWayBack };
}

type Rollout = Pick<ControlView, "kind" | "ending" | "failedReturns" | "hasReturns">;

const REAPPLIES = "This rolls out the change that was rolled back.";

/** The general rule, then one sentence for each group of hosts that is not empty. */
export const describeEffect = (control: ControlName, facts: EffectFacts, rollout: Rollout): string =>
  (retriesRollback(rollout, { control }) ? retryRollback(rollout) : EFFECTS[control](facts, rollout))
    .toSpliced(1, 0, wouldReapply({ ...rollout, holds: facts.holds }, { control }) ? REAPPLIES : "")
    .filter((sentence) => sentence !== "")
    .join(" ");

const EFFECTS: Record<ControlName, (facts: EffectFacts, rollout: Rollout) => string[]> = {
  approve: ({ waiting }) => [
    waiting === null
      ? CONTROL_EFFECTS.approve
      : waiting.expected === 0
        ? `Lets wave ${waiting.name} start. No hosts are expected in it.`
        : `Lets wave ${waiting.name} start with up to ${plural(waiting.expected, "host")}.`,
  ],
  pause: ({ counts }) => [
    CONTROL_EFFECTS.pause,
    counted(counts.pending, "pending host waits.", "pending hosts wait."),
    finishing(sumOf(counts, isInFlight)),
  ],
  resume: ({ holds, counts, drops, regressed }, { ending }) => {
    const cleared = clearedNames(distinctHolds(holds, regressed));
    // The hold that is not listed is overridden too, unless reverted hosts are retried and give the evidence.
    const waivesEvidence = causeOfNoEvidence(holds, regressed) !== undefined && (drops?.hosts ?? 0) === 0;
    return [
      ending === "rollback" ? "Continues the rollback." : CONTROL_EFFECTS.resume,
      cleared.length === 0 ? "" : `Clears: ${cleared.join(", ")}.`,
      holds.threshold === undefined ? "" : "Failure counts reset to zero.",
      waivesEvidence ? "The rollout continues although this wave has no healthy updated host." : "",
      holds.analysis === undefined ? "" : "Failed and inconclusive checks are overridden for this wave.",
      acceptsOneWay(holds) ? ONE_WAY : holds.no_rollback === undefined ? "" : STILL_ONE_WAY,
      ...accepting(drops?.allowances ?? []),
      drops === undefined || drops.hosts === 0 ? "" : `Retries ${plural(drops.hosts, "reverted host")}.`,
      holds.revoked === undefined || ending === "rollback"
        ? ""
        : "No new offers are made while the release is revoked.",
      holds.promotion === undefined ? "" : "The rollout still waits for promotion.",
      counted(counts.pending, "host is pending.", "hosts are pending."),
    ];
  },
  retry: ({ unsuccessful, retryFrom, holds, counts, regressed }) => [
    CONTROL_EFFECTS.retry,
    counted(unsuccessful, "host is retried.", "hosts are retried."),
    ...(clearedNames(holds, "retry").length === 0
      ? []
      : [
          `Also resumes the rollout. Clears: ${clearedNames(distinctHolds(holds, regressed), "retry").join(", ")}.`,
          counted(counts.pending, "host is pending.", "hosts are pending."),
        ]),
    holds.analysis === undefined ? "" : "The wave's analysis starts again.",
    retryFrom === null ? "" : `The last backoff ends at ${formatTime(retryFrom)}.`,
  ],
  rollback: ({ updated, noWayBack, untouched = { count: 0, noWayBack: 0 } }, { ending }) => [
    CONTROL_EFFECTS.rollback,
    // These are counts of attempts. Only the rollback's preview knows which hosts still have the change.
    ending === "rollback"
      ? counted(Math.max(0, updated - untouched.count), "host has not been restored.", "hosts have not been restored.")
      : counted(Math.max(0, updated - untouched.count), "host got the change.", "hosts got the change."),
    noWayBack <= untouched.noWayBack ? "" : `${noWayBack - untouched.noWayBack} cannot be rolled back.`,
    counted(untouched.count, "failed host is unchanged.", "failed hosts are unchanged."),
  ],
  promote: ({ counts }) => [
    CONTROL_EFFECTS.promote,
    "Its waves, approvals and windows still apply, and a new stop in that fleet holds it again.",
    counted(counts.pending, "host is pending.", "hosts are pending."),
  ],
  "skip-window": ({ counts }) => [
    CONTROL_EFFECTS["skip-window"],
    "Freezes, pauses, approvals and bakes still apply.",
    counted(counts.pending, "host is pending.", "hosts are pending."),
  ],
  abort: (facts, { kind, ending }) => (ending === "rollback" ? abortRollback(facts) : abortForward(facts, kind)),
};

const ONE_WAY =
  "Hosts whose version has no archive are updated too, also those that join later. The server cannot revert or roll back their version.";
const STILL_ONE_WAY = "Hosts that could not be rolled back still wait for another resume.";

function accepting(allowances: readonly Allowance[]): string[] {
  const [totals, services] = [allowances.filter(({ of }) => of !== "service"), servicesIn(allowances)];
  return [
    totals.length === 0 ? "" : `Accepts as intended: ${totals.map(describeAllowance).join(", ")}.`,
    services.length === 0 ? "" : `Accepts the loss of ${servicesText(services)}, which the request must name.`,
  ];
}

/** The holds that `resume` and `retry` clear. */
const clearedNames = (holds: Holds, by?: "retry"): string[] =>
  heldBy(holds).flatMap((hold) => (hold in clearedHolds(holds, by) ? [] : [RULES[hold].name]));

const mayReturnHost = (cause: FlowCause | undefined): boolean =>
  cause === "unconfirmed" || cause === "service" || cause === "blind" || cause === "metrics_off";

function abortForward({ counts, holds }: EffectFacts, kind: Rollout["kind"]): string[] {
  const inFlight = sumOf(counts, isInFlight);
  // An upper bound: configuration offers and some executors' requests cannot be withdrawn.
  const early = sumOf(counts, (phase) => isInFlight(phase) && BEFORE_STOP.includes(phase));
  return [
    kind === "catch_up" ? "Ends the catch-up." : CONTROL_EFFECTS.abort,
    counts.pending === 0 ? "" : `Cancels ${plural(counts.pending, "pending host")}.`,
    early === 0
      ? finishing(inFlight)
      : `Of ${plural(inFlight, "host")} in progress, up to ${early} stop before installing; the rest finish.`,
    counted(counts.succeeded, "updated host keeps the change.", "updated hosts keep the change."),
    kind === "change" && mayReturnHost(holds.data_flow?.flow)
      ? "A held host is then not reverted automatically, even if it loses data; a rollback reverts it."
      : "",
  ];
}

const retryRollback = ({ failedReturns = 0 }: Rollout): string[] => [
  "Repeats the rollback, and does not roll the change out again.",
  counted(failedReturns, "host that failed to return is retried.", "hosts that failed to return are retried."),
];

const abortRollback = ({ counts, back }: EffectFacts): string[] => [
  "Ends the rollback. Hosts that have not started rolling back keep the change.",
  counts.pending === 0 ? "" : `Cancels ${plural(counts.pending, "pending host")}.`,
  finishing(sumOf(counts, isInFlight)),
  counted(back, "host is already rolled back.", "hosts are already rolled back."),
];

/** Empty for zero. */
const counted = (count: number, one: string, many: string): string => (count === 0 ? "" : plural(count, one, many));
const finishing = (count: number): string => counted(count, "host in progress finishes.", "hosts in progress finish.");
const sumOf = (counts: PhaseCounts, fits: (phase: keyof PhaseCounts) => boolean): number =>
  (Object.keys(counts) as (keyof PhaseCounts)[]).reduce((sum, phase) => sum + (fits(phase) ? counts[phase] : 0), 0);
