/**
 * The policy as a plan freezes it: plain numbers, every default filled in, the last wave added. A later commit to the
 * policy changes later rollouts only, except for the maintenance windows, which follow Git.
 */
import { durationMs } from "../gitops/duration.ts";
import type { RolloutPolicy } from "../gitops/kinds.ts";
import type { Selector } from "../gitops/kinds/fields.ts";
import { shareOf, type Share } from "../gitops/share.ts";
import { gateOf } from "../gitops/kinds/data-flow.ts";
import { freezeCheck, type FrozenCheck } from "./analysis/checks.ts";
import { freezeFlowPolicy, type FlowPolicy } from "../data-flow/gate/flow-policy.ts";

export type Approval = "none" | "required" | "two_person";
export type FrozenWave = {
  name: string;
  /** Cumulative; null takes whatever is left. */
  upTo: Share | null;
  selector: Selector | null;
  approval: Approval;
  bakeMs: number;
  /** Absent if the wave has no analysis. */
  analysis?: FrozenCheck[];
};
export type Window = RolloutPolicy["spec"]["maintenanceWindows"][number];
/** `commit` weakened these fields together with a change, so they have their earlier values. It is null in a preview of files. */
export type KeptGates = { commit: string | null; gates: string[] };
export type FrozenPolicy = {
  name: string;
  kept?: KeptGates;
  waves: FrozenWave[];
  maxConcurrent: Share;
  /** A label key. All hosts in flight at one time have the same value for it. */
  failureDomain?: string;
  healthWaitMs: number;
  targetTimeoutMs: number;
  targetMaxTimeMs: number | null;
  /** If absent, data flow is not checked. */
  dataFlow?: FlowPolicy;
  threshold: { wave: Share | null; rollout: Share | null };
  onThreshold: "pause" | "abort" | "rollback";
  /** If `afterMs` is null, a wave waits for offline hosts indefinitely. */
  offline: { action: "skip" | "wait"; afterMs: number | null };
  onNewChange: "supersede" | "queue";
  windows: Window[];
  /**
   * A host begins only if it is expected to finish before the window closes. Absent, meaning false, in rows written by
   * 0.1.0.
   */
  finishInWindow?: boolean;
  spacingMs: number;
  approvalTimeoutMs: number | null;
};

const optionalMs = (text: string | undefined): number | null => (text === undefined ? null : durationMs(text));

/** Freezes a policy. Its last wave takes everything that is left, so that no target is without a wave. */
export function freezePolicy(name: string, spec: RolloutPolicy["spec"]): FrozenPolicy {
  const waves = spec.waves.map((wave): FrozenWave => ({
    name: wave.name,
    upTo: wave.upTo === undefined ? null : shareOf(wave.upTo),
    selector: wave.selector ?? null,
    approval: wave.approval,
    bakeMs: optionalMs(wave.bake) ?? 0,
    ...(wave.analysis && { analysis: wave.analysis.map(freezeCheck) }),
  }));
  const gate = gateOf(spec);
  return {
    name,
    waves: takesTheRest(waves.at(-1)) ? waves : [...waves, restWave(waves)],
    maxConcurrent: shareOf(spec.maxConcurrent),
    ...(spec.failureDomain !== undefined && { failureDomain: spec.failureDomain }),
    healthWaitMs: durationMs(spec.healthWait),
    targetTimeoutMs: durationMs(spec.targetTimeout),
    targetMaxTimeMs: optionalMs(spec.targetMaxTime),
    ...(gate !== undefined && { dataFlow: freezeFlowPolicy(gate) }),
    threshold: {
      wave: spec.failureThreshold.wave === undefined ? null : shareOf(spec.failureThreshold.wave),
      rollout: spec.failureThreshold.rollout === undefined ? null : shareOf(spec.failureThreshold.rollout),
    },
    onThreshold: spec.onThreshold,
    offline: { action: spec.offline.action, afterMs: optionalMs(spec.offline.after) },
    onNewChange: spec.onNewChange,
    windows: spec.maintenanceWindows,
    finishInWindow: spec.finishInWindow,
    spacingMs: optionalMs(spec.spacing) ?? 0,
    approvalTimeoutMs: optionalMs(spec.approvalTimeout),
  };
}

/**
 * A revert is as fast as a rollback: one wave, no approval, no window, and an operator decides after too many failures.
 */
export const revertPolicy = ({ dataFlow: _unchecked, kept: _skipped, ...policy }: FrozenPolicy): FrozenPolicy => ({
  ...policy,
  waves: [restWave([])],
  windows: [],
  onThreshold: "pause",
  onNewChange: "supersede",
});

export type Gates = Pick<FrozenWave, "approval" | "bakeMs">;
const STRICTNESS: Record<Approval, number> = { none: 0, required: 1, two_person: 2 };

/** The gates of the wave after an empty one: the stricter approval and the longer bake of the two. */
export const passGates = (empty: Gates, next: Gates): Gates => ({
  approval: STRICTNESS[empty.approval] > STRICTNESS[next.approval] ? empty.approval : next.approval,
  bakeMs: Math.max(empty.bakeMs, next.bakeMs),
});

const takesTheRest = (wave: FrozenWave | undefined): boolean =>
  wave !== undefined &&
  wave.selector === null &&
  wave.upTo !== null &&
  "percent" in wave.upTo &&
  wave.upTo.percent >= 100;

/** Named `rest`, unless a wave of the policy has that name already. */
function restWave(waves: readonly FrozenWave[]): FrozenWave {
  const taken = new Set(waves.map((wave) => wave.name));
  let name = "rest";
  while (taken.has(name)) name += "-rest";
  return { name, upTo: null, selector: null, approval: "none", bakeMs: 0 };
}
