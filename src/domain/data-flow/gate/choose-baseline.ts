/** A host is compared with its last known good state. Otherwise a second commit would make a loss the norm. */
import { FLOW_TIMING } from "../summary.ts";
import { hadTraffic, wasFailing, type Baseline, type HostState, type SignalBaseline } from "./baseline.ts";
import type { FlowState } from "./flow-check.ts";
import { withFormerLevels } from "./own-allowances.ts";
import { withEarlierHabits } from "../services/baseline.ts";

/** The host's latest check in any rollout. */
export type EarlierCheck = {
  state: FlowState;
  baseline: Baseline | null;

  /** A rollout of its fleet has succeeded since, or the check was that of a successful catch-up. */
  isSettled: boolean;
  /** The check's rollout allowed a drop. */
  hadAllowances: boolean;
};

/** `unchangedFromMs`: when the host's last update ended. */
export type HostPast = { state: HostState; unchangedFromMs: number | null; earlier: EarlierCheck | null };

/** After this time, the rates of a baseline say little about the present. */
export const CURRENT_FOR_MS = 3_600_000;
/** A shorter baseline may have seen only one burst. */
export const FIRM_BASELINE_MS = 600_000;

/** `fresh` is the baseline computed from the host's latest reports. */
export function chooseBaseline(fresh: Baseline | undefined, past: HostPast, nowMs: number): Baseline | undefined {
  const [chosen, { earlier }] = [ownOrEarlier(fresh, past, nowMs), past];
  if (chosen === undefined || earlier?.baseline == null || chosen === earlier.baseline) return chosen;
  const { baseline, hadAllowances, state } = earlier;
  if (!isBackTo(earlier, past.state)) {
    const lowered = hadAllowances || state !== "passed";
    const habits =
      chosen.services && baseline.services && withEarlierHabits(chosen.services, baseline.services, chosen.ms, lowered);
    return withFormerLevels({ ...chosen, ...(habits && { services: habits }) }, baseline, lowered, nowMs);
  }
  // The few reports since a revert would make a slow service look rare.
  const isShort = chosen.ms < baseline.ms && nowMs - (baseline.takenMs ?? 0) < CURRENT_FOR_MS;
  const { services, former } = baseline;
  return { ...chosen, ...(isShort && services && { services }), ...(former && { former }) };
}

const isBackTo = ({ baseline, state }: EarlierCheck, now: HostState): boolean =>
  baseline?.state === undefined
    ? state === "regressed"
    : baseline.state.config === now.config && baseline.state.version === now.version;

function ownOrEarlier(
  fresh: Baseline | undefined,
  { earlier, state, unchangedFromMs }: HostPast,
  nowMs: number,
): Baseline | undefined {
  const own = fresh && { ...fresh, state };
  if (earlier?.baseline == null) return own;
  const { baseline, isSettled, hadAllowances } = earlier;
  // A failure that began with an unproven change must not excuse its retry.
  const isInDoubt = !isSettled && earlier.state !== "passed" && earlier.state !== "no_evidence";
  if (isInDoubt && own !== undefined && wasFailing(own) && !wasFailing(baseline)) return baseline;
  if (!hadTraffic(baseline)) return own;
  if (!isBackTo(earlier, state)) return isSettled || (hadAllowances && earlier.state === "passed") ? own : baseline;
  // Just after a revert, the host's reports are too few, or still reflect the reverted change.
  const backForMs = nowMs - (unchangedFromMs ?? 0);
  const isFirm =
    own !== undefined &&
    own.signals.length > 0 &&
    Math.min(own.ms, backForMs) >= Math.min(baseline.ms, FIRM_BASELINE_MS);
  if (isFirm || backForMs > CURRENT_FOR_MS) return own;
  const isOwnRecent = own !== undefined && Math.min(own.ms, backForMs) >= 2 * FLOW_TIMING.fastEveryMs;
  return isOwnRecent && own.signals.some((it) => hasMoved(it, baseline, own.ms)) ? own : baseline;
}

/** Two minutes of samples are needed to conclude that a rate fell, because one minute may miss a scrape or a burst. */
const ENOUGH_FOR_A_FALL_MS = 120_000;

/** Whether the traffic is no longer that of the `earlier` baseline, such as after an idle period. */
function hasMoved({ signal, receivers = [] }: SignalBaseline, earlier: Baseline, ms: number): boolean {
  const before = earlier.signals.find((it) => it.signal === signal);
  return receivers.some(({ id, rate, steady }) => {
    const was = before?.receivers?.find((it) => it.id === id);
    if (was === undefined) return true;
    const level = was.steady?.mean ?? was.rate;
    if (steady !== undefined) return Math.abs(steady.mean - level) > Math.max(level / 20, 3 * steady.deviation);
    return rate > 4 * level || (ms >= ENOUGH_FOR_A_FALL_MS && rate < was.minRate / 2);
  });
}
