/**
 * Which blockers stop which intents (docs/adr/0022). `admit` calls `blocking` for every offer, and rollout states,
 * explanations and controls use the same result. The table in docs/reference/blockers.md is tested against `RULES`.
 */
import type { Frozen } from "./freeze.ts";
import {
  distinctHolds,
  heldBy,
  isPauseKind,
  pauseOf,
  type PauseKind,
  type Hold,
  type Attribution,
  type Holds,
} from "./holds.ts";
import type { Ending } from "./phases.ts";
import type { WindowGate } from "./window/window-gate.ts";
import { HOLD_NAMES } from "../text/rollouts.ts";

/** Why something would be sent to a host. */
export const INTENTS = [
  "forward",
  "revert",
  "catch_up",
  /** A new host's known good version. */
  "first_install",
  /** A new host's known good configuration. */
  "first_config",
  /** A first configuration that no host has run yet. */
  "first_trial",
  "resync",
  "rollback",
  /** A sample reloads the collector twice. */
  "sample",
] as const;
export type Intent = (typeof INTENTS)[number];
/** The intents that gates apply to. A new host has nothing to lose, and no gate delays a return to a good state. */
export const CHECKED_INTENTS: readonly Intent[] = ["forward", "catch_up"];

export type BlockerKind = Hold | Ending | PauseKind | "catch_up_threshold" | "wave" | "blocked" | "freeze" | "window";
export type Blocker = {
  kind: BlockerKind;
  scope: "rollout" | "fleet" | "installation";
  by: string;
  reason: string;
  /** Null if the blocker has no known end. */
  untilMs: number | null;
};
type Rule = {
  /** The name used in messages. */
  name: string;
  blocks: readonly Intent[];
  /** `override`: a resume with a reason. */
  liftedBy: "resume" | "override" | "retry" | "promote" | "skip-window" | "unrevoke" | "unfreeze" | "server";
  /**
   * Which rollouts inherit the blocker. `change`: later rollouts that carry the same change, even in another fleet.
   * `successor`: also the next rollout with a different change, such as a fix.
   */
  inheritedBy: "successor" | "change" | "hosts" | "none";
};

const CHANGES = ["forward", "revert", "resync"] as const;
const UPDATES = ["forward", "catch_up", "first_install"] as const;
const rule = (
  name: string,
  blocks: Rule["blocks"],
  liftedBy: Rule["liftedBy"],
  inheritedBy: Rule["inheritedBy"],
): Rule => ({ name, blocks, liftedBy, inheritedBy });

export const RULES: Record<BlockerKind, Rule> = {
  operator: rule(HOLD_NAMES.operator, INTENTS, "resume", "successor"),
  offline: rule("offline hosts", CHANGES, "resume", "none"),
  short_window: rule("windows too short", UPDATES, "resume", "none"),
  restore: rule("database restored", INTENTS, "resume", "none"),
  // A manual pause may have been deleted with the workflow.
  deleted_workflow: rule("workflow deleted", INTENTS, "resume", "successor"),
  lost_stop: rule("a stop may be lost", INTENTS, "resume", "successor"),
  threshold: rule(HOLD_NAMES.threshold, [...CHANGES, "rollback"], "override", "change"),
  catch_up_threshold: rule(HOLD_NAMES.threshold, ["catch_up", "first_trial"], "override", "none"),
  approval_timeout: rule(HOLD_NAMES.approval_timeout, CHANGES, "resume", "none"),
  revoked: rule(HOLD_NAMES.revoked, [...CHANGES, "catch_up", "first_install"], "unrevoke", "none"),
  no_evidence: rule(HOLD_NAMES.no_evidence, CHANGES, "override", "change"),
  // This hold is not inherited, because the stops that caused it are.
  earlier_stop: rule(HOLD_NAMES.earlier_stop, CHANGES, "resume", "none"),
  data_flow: rule(HOLD_NAMES.data_flow, [...CHANGES, "catch_up"], "override", "change"),
  analysis: rule(HOLD_NAMES.analysis, CHANGES, "override", "change"),
  // In a catch-up, only the hosts that could not be rolled back wait.
  no_rollback: rule(HOLD_NAMES.no_rollback, CHANGES, "override", "none"),
  promotion: rule(HOLD_NAMES.promotion, CHANGES, "promote", "none"),
  abort: rule("aborted", INTENTS, "retry", "change"),
  rollback: rule("rolled back", CHANGES, "retry", "change"),
  supersede: rule("superseded", CHANGES, "server", "none"),
  wave: rule("not reached by its rollout yet", CHANGES, "server", "none"),
  blocked: rule("blocked", CHANGES, "retry", "none"),
  freeze: rule("frozen", [...UPDATES, "resync", "sample"], "unfreeze", "hosts"),
  window: rule("outside the maintenance windows", [...UPDATES, "sample"], "skip-window", "none"),
};

/** The blockers that stop this intent. If there are none, the offer may be sent. */
export const blocking = <B extends Pick<Blocker, "kind">>(blockers: readonly B[], intent: Intent): B[] =>
  blockers.filter(({ kind }) => RULES[kind].blocks.includes(intent));
export const allows = (blockers: readonly Pick<Blocker, "kind">[], intent: Intent): boolean =>
  blocking(blockers, intent).length === 0;

export type Blockable = {
  kind?: "change" | "catch_up";
  holds: Holds;
  ending?: Ending | null;
  endedBy?: Attribution | null;
};

/** The released hold names `operator` and `threshold` each stand for several kinds. */
export function kindOfHold({ kind, holds }: Blockable, hold: Hold): BlockerKind {
  if (hold === "threshold" && kind === "catch_up") return "catch_up_threshold";
  return hold === "operator" ? (pauseOf(holds)?.kind ?? hold) : hold;
}

export const blocker = (
  kind: BlockerKind,
  scope: Blocker["scope"],
  entry?: Partial<Attribution & { untilMs: number }> | null,
): Blocker => ({
  kind,
  scope,
  by: entry?.by ?? "system",
  reason: entry?.reason ?? "",
  untilMs: entry?.untilMs ?? null,
});

/** The blockers of a rollout's hosts. `gate` adds its freezes and maintenance windows. */
export const blockersOf = (rollout: Blockable, gate?: WindowGate): Blocker[] => [
  ...(rollout.ending == null ? [] : [blocker(rollout.ending, "rollout", rollout.endedBy)]),
  ...heldBy(rollout.holds).map((hold) => blocker(kindOfHold(rollout, hold), "rollout", rollout.holds[hold])),
  ...(gate === undefined ? [] : gateBlockers(gate)),
];

export function gateBlockers(gate: WindowGate): Blocker[] {
  if (gate.open) return [];
  return gate.why === "frozen"
    ? freezeBlockers(gate.frozen)
    : [{ ...blocker("window", "fleet"), untilMs: gate.opensMs }];
}

export const freezeBlockers = (frozen: Frozen | null): Blocker[] =>
  (frozen?.freezes ?? []).map(({ fleet, by, policy, reason, endsMs }) => ({
    kind: "freeze",
    scope: fleet === null ? "installation" : "fleet",
    by: by ?? `policy ${policy ?? ""}`,
    reason,
    untilMs: endsMs,
  }));

/** Only attempts of a catch-up store an intent. `part`: a version is never sent as a first configuration. */
export function intentOf(
  rollout: { kind: "change" | "catch_up"; isRevert?: boolean },
  { direction, intent = null, part }: { direction: string; intent?: Intent | null; part?: string | null },
): Intent {
  if (direction === "back") return "rollback";
  if (rollout.kind === "change") return rollout.isRevert === true ? "revert" : "forward";
  if (part === "package" && intent === "first_config") return "first_install";
  return intent === null || (part === "package" && intent === "first_trial") ? "catch_up" : intent;
}

const only = (holds: Holds, keeps: (hold: Hold) => boolean): Holds =>
  Object.fromEntries(heldBy(holds).flatMap((hold) => (keeps(hold) ? [[hold, holds[hold]]] : [])));

export const holdsAgainst = (rollout: Blockable, intent: Intent): Holds =>
  only(rollout.holds, (hold) => !allows([{ kind: kindOfHold(rollout, hold) }], intent));
const isLiftedByResume = (hold: Hold): boolean => ["resume", "override"].includes(RULES[hold].liftedBy);
/** A resume that answers another hold does not also give up the rollback. */
export const acceptsOneWay = (holds: Holds): boolean => heldBy(holds).filter(isLiftedByResume).join() === "no_rollback";
/** The holds that remain after `resume` or `retry`, because another command lifts them. */
export const clearedHolds = (holds: Holds, by: "resume" | "retry" = "resume"): Holds =>
  only(holds, (hold) => (hold === "no_rollback" ? by === "retry" || !acceptsOneWay(holds) : !isLiftedByResume(hold)));
/** The holds that remain when a rollback starts. A revocation stays, because it applies again after a retry. */
export const holdsOfRollback = (holds: Holds): Holds => ({
  ...only(holds, (hold) => hold === "revoked"),
  ...holdsAgainst({ holds }, "rollback"),
});
export const needsReasonToResume = (holds: Holds): boolean =>
  heldBy(holds).some((hold) => RULES[hold].liftedBy === "override" && !(hold in clearedHolds(holds)));
export const isResumable = (holds: Holds): boolean => heldBy(holds).length > heldBy(clearedHolds(holds)).length;

/** For example "paused by ada: disk alarm; release revoked: bad build". */
export function describeHolds(holds: Holds): string {
  if (holds.threshold?.namesCause !== true) return describeBlockers(blockersOf({ holds: distinctHolds(holds) }));
  // The same failures usually cause the `no_evidence` hold too, so it is left out.
  const others = describeHolds(only(holds, (hold) => hold !== "threshold" && hold !== "no_evidence"));
  const { reason } = holds.threshold;
  // The hold for a loss repeats the headline of that failure.
  return [reason, ...others.split("; ").filter((it) => it !== "" && !reason.split("; ").includes(it))].join("; ");
}

export const describeBlockers = (blockers: readonly Blocker[]): string =>
  blockers
    .map(({ kind, by, reason }) => {
      const why = reason === "" ? "" : `: ${reason}`;
      if ((kind === "no_evidence" || kind === "data_flow") && reason !== "") return reason;
      if (kind === "earlier_stop") return `includes a change that was stopped earlier${why}`;
      return isPauseKind(kind) ? `paused by ${by}${why}` : `${RULES[kind].name}${why}`;
    })
    .join("; ");
