/** The controls of a rollout: whether each is allowed, why not, and what it would do. */
import { affectedHosts, describeEffect, type AffectedHosts, type EffectFacts } from "../explain/describe-effect.ts";
import type { Attribution, Holds } from "./holds.ts";
import {
  CONTROL_EFFECTS,
  isApproved,
  checkControl,
  needsReason,
  wouldReapply,
  type ApprovalEntry,
  type ControlName,
  type ControlView,
  type SignIn,
} from "./check-control.ts";
import { isFinalState, type Ending, type RolloutState, type WaveState } from "./phases.ts";
import type { Approval, FrozenPolicy } from "./policy.ts";

type Rollout = {
  kind: "change" | "catch_up";
  state: RolloutState;
  holds: Holds;
  ending: Ending | null;
  approvals: Record<string, ApprovalEntry[]>;
  chosenBy?: string | null;
  policy?: Pick<FrozenPolicy, "windows">;
  windowSkip?: Attribution | null;
};
type Wave = { k: number; name: string; approval: Approval; state: WaveState };
export type ControlFacts = Pick<
  ControlView,
  | "updated"
  | "unsuccessful"
  | "newest"
  | "returning"
  | "failedReturns"
  | "hasReturns"
  | "isCurrent"
  | "earlierFleet"
  | "movedTo"
  | "isRevert"
  | "undoneBy"
  | "isOvertaken"
  | "isReplaced"
>;

export function controlViewOf(rollout: Rollout, waves: readonly Wave[], facts: ControlFacts): ControlView {
  const { kind, state, holds, ending, approvals, chosenBy = null, policy, windowSkip = null } = rollout;
  const of = (wave: Wave): ApprovalEntry[] => approvals[String(wave.k)] ?? [];
  const waiting = waves.find((wave) => wave.state === "waiting_approval" && !isApproved(wave.approval, of(wave)));
  const passed = waves.filter((wave) => wave.state !== "pending" && wave.state !== "cancelled" && wave !== waiting);
  return {
    kind,
    state,
    holds,
    ending,
    waiting: waiting === undefined ? null : { name: waiting.name, approval: waiting.approval, approvals: of(waiting) },
    ...(chosenBy === null ? {} : { chosenBy }),
    ...(policy !== undefined && policy.windows.length > 0 && { windows: windowSkip === null ? "apply" : "skipped" }),
    passed: passed.map((wave) => wave.name),
    ...facts,
  };
}

export type ControlButton = {
  name: ControlName;
  allowed: boolean;
  /** Error code and reason when it is not allowed. */
  code: string | null;
  reason: string | null;
  needsReason: boolean;
  /** The request must have `reapply`. */
  needsReapply?: true;
  /** Complete sentences, with numbers of hosts. */
  effect: string;
  hosts: AffectedHosts;
};

/** Controls that are listed only while there is something for them to skip. */
const SKIPS: Partial<Record<ControlName, (view: ControlView) => boolean>> = {
  promote: ({ holds }) => holds.promotion !== undefined,
  "skip-window": ({ kind, windows }) => kind === "change" && windows === "apply",
};
const shownControls = (view: ControlView): ControlName[] =>
  (Object.keys(CONTROL_EFFECTS) as ControlName[]).filter(
    (name) => SKIPS[name] === undefined || (SKIPS[name](view) && !isFinalState(view.state)),
  );

/** All controls for the web UI and myrctl, checked as if `principal` sent them to the API. */
export const controlButtons = (
  view: ControlView,
  facts: EffectFacts,
  principal = "",
  signIn?: SignIn,
): ControlButton[] =>
  shownControls(view).map((name) => {
    const reapply = wouldReapply(view, { control: name });
    const verdict = checkControl(view, { control: name, principal, reason: "shown", via: "api", signIn, reapply });
    const because = verdict.do === "refuse" ? verdict.because : verdict.do === "nothing" ? verdict.message : null;
    return {
      name,
      allowed: verdict.do === "apply",
      code: verdict.do === "refuse" ? verdict.code : null,
      reason: because,
      needsReason: reapply || needsReason(name, view.holds),
      ...(reapply && { needsReapply: true as const }),
      effect: describeEffect(name, facts, view),
      hosts: affectedHosts(facts),
    };
  });
