/** Whether a host without traffic has stopped receiving, or is only idle. */
import { receivedRate, type Period } from "./history.ts";
import { MINUTE_MS } from "./minute-sums.ts";

export const SILENCE = {
  /** A shorter silence is not mentioned. */
  shownAfterMs: 3 * MINUTE_MS,
  minQuietMs: 10 * MINUTE_MS,
  /** A silence is unusual once it is this many times longer than the host's longest recent pause. */
  pauseFactor: 4,
  /** A silence is never unusual until this many reports have shown traffic. */
  usualAfterReports: 15,
  /**
   * A recorded pause is gradually forgotten over this long a period of traffic. A silence of this length counts as
   * intentional.
   */
  forgetMs: 7 * 1_440 * MINUTE_MS,
} as const;

/** `rate` is the number of items per second that the host accepted before the silence. */
export type Quiet = { sinceMs: number; quietMs: number; pauseMs: number; reports: number; rate: number };

export const isUnusual = ({ quietMs, pauseMs, reports }: Quiet): boolean =>
  reports >= SILENCE.usualAfterReports && quietMs >= Math.max(SILENCE.minQuietMs, SILENCE.pauseFactor * pauseMs);

/** The loss of a host with a smaller share of its fleet's traffic cannot be distinguished from normal variation. */
const MIN_SHARE = 0.05;
/** The fleet's traffic is compared over this long before and after the host went silent. */
export const COMPARED_MS = 10 * MINUTE_MS;

/** `moved`: the fleet did not lose the host's traffic, so other hosts now receive it. */
export function classifySilence({ sinceMs, rate }: Quiet, fleet: readonly Period[]): "stopped" | "moved" {
  const between = (fromMs: number, toMs: number): number | undefined =>
    receivedRate(fleet.filter(({ atMs }) => atMs >= fromMs && atMs < toMs));
  const [before, after] = [
    between(sinceMs - COMPARED_MS, sinceMs - MINUTE_MS),
    between(sinceMs, sinceMs + COMPARED_MS),
  ];
  if (before === undefined || after === undefined || after === 0 || rate < MIN_SHARE * before) return "stopped";
  return before - after < Math.min(rate, before) / 2 ? "moved" : "stopped";
}

/** `sinceMs` is null if no stored report has had traffic. */
export type Silence = { state: "stopped" | "moved" | "idle"; sinceMs: number | null; quietMs: number };
