/** A host is compared with its last known good state. Otherwise a second commit would make a loss the norm. */
import type { Baseline, HostState } from "./baseline.ts";
import type { FlowState } from "./flow-check.ts";

/** The host's latest check in any rollout. */
export type EarlierCheck = {
  state: FlowState;
  baseline: Baseline | null;
  offeredMs: number;
  /** A rollout of its fleet has succeeded since. */
  isSettled: boolean;
  /** Its rollout allowed a drop. */
  hadAllowances: boolean;
};

/** After this time, the rates of a baseline say little about the present. */
export const CURRENT_FOR_MS = 3_600_000;
/** A shorter baseline may have seen only one burst. */
export const FIRM_BASELINE_MS = 600_000;

/** `fresh`: from the latest reports of the host, which runs `state`. */
export function chooseBaseline(
  fresh: Baseline | undefined,
  earlier: EarlierCheck | undefined,
  state: HostState,
  nowMs: number,
): Baseline | undefined {
  const own = fresh && { ...fresh, state };
  if (earlier?.baseline == null || earlier.baseline.signals.length === 0) return own;
  const { baseline, isSettled, hadAllowances } = earlier;
  const isBack =
    baseline.state === undefined
      ? earlier.state === "regressed"
      : baseline.state.config === state.config && baseline.state.version === state.version;
  if (!isBack) return isSettled || (hadAllowances && earlier.state === "passed") ? own : baseline;
  // A revert has restarted the collector, so its reports may be too few.
  const isFirm = own !== undefined && own.signals.length > 0 && own.ms >= Math.min(baseline.ms, FIRM_BASELINE_MS);
  return isFirm || nowMs - (baseline.takenMs ?? earlier.offeredMs) > CURRENT_FOR_MS ? own : baseline;
}
