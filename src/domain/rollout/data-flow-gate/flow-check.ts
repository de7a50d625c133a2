/** The stored state of one host's data flow check. */
import { UNAVAILABLE_TEXT, type LatestFlow } from "../../data-flow/summary.ts";
import type { Accepted } from "./accepted.ts";
import { hadTraffic, type Baseline } from "./baseline.ts";
import type { Allowance } from "./flow-policy.ts";
import type { ForecastCounts } from "./forecasts.ts";

/**
 * `suspect`: it had passed and now shows a symptom. `backend`: control hosts show the symptom too. `unfinished`: the
 * attempt or the rollout ended before the verdict. `unconfirmed`: evidence has vanished, but too little points to the
 * change to revert it.
 */
export const FLOW_STATES = [
  "checking",
  "passed",
  "suspect",
  "backend",
  "no_evidence",
  "regressed",
  "unfinished",
  "unconfirmed",
] as const;

export type FlowState = (typeof FLOW_STATES)[number];

export const isUndecided = (state: FlowState): boolean => state === "checking" || state === "suspect";

export const isSettled = (state: FlowState): boolean => state === "passed" || state === "no_evidence";

export type FlowCheck = {
  state: FlowState;
  says: string;
  /** Samples count from then. Null until the health wait starts. */
  fromMs: number | null;
  /** Since when a verdict is awaited. Null with a verdict, and during an outage. */
  waitsFromMs: number | null;
  /** Since when a sustained symptom waits for the answer of the control hosts. */
  sustainedMs: number | null;
  /** What accepting its regression or its doubt would allow. */
  allowances: Allowance[];
  /** A doubt about the volume lasts at least until then, because one burst can hide it for a whole window. */
  lastsUntilMs?: number;
  /** Of a regression: see `Diagnosis`. */
  harm?: string;
  /** The exporter's own error. It is kept apart from `says`, which reaches notifications. */
  error?: string | undefined;
  /** The keys of the streams whose data it has delivered since the change, under their names before and after it. */
  delivered?: string[];
  /** The keys of the streams that have had traffic since the change. */
  heard?: string[];
  /** The host has run the change for a while without a doubt, so volumes are no longer compared. */
  isLate?: boolean;
  /** Its latest figures for the rollout's forecasts. */
  forecasts?: ForecastCounts[];
  /** Of a catch-up: what users accepted in the rollouts that the host missed. */
  accepted?: Accepted;
};

export const NO_TRAFFIC = "no traffic before the change";
export const METRICS_OFF = "the change turned the collector's own metrics off";
export const BLIND_CHANGE = "a changed exporter cannot be checked";

/** The check as it starts with the offer. `latest` explains a missing baseline. */
export function startCheck(
  baseline: Baseline | undefined,
  latest: LatestFlow | undefined,
  accepted?: Accepted,
): FlowCheck {
  const check = { fromMs: null, waitsFromMs: null, sustainedMs: null, allowances: [], ...(accepted && { accepted }) };
  if (baseline !== undefined && hadTraffic(baseline)) return { ...check, state: "checking", says: "" };
  return {
    ...check,
    state: "no_evidence",
    says: baseline === undefined || baseline.ms === 0 ? whyNoMetrics(latest) : NO_TRAFFIC,
  };
}

function whyNoMetrics(latest: LatestFlow | undefined): string {
  if (latest === undefined) return "no updater reports the collector's metrics";
  return "unavailable" in latest ? UNAVAILABLE_TEXT[latest.unavailable] : "no recent metrics before the change";
}

export const settle = (check: FlowCheck, state: FlowState, says: string): FlowCheck => ({
  ...check,
  state,
  says,
  waitsFromMs: null,
  sustainedMs: null,
  ...((state === "passed" || state === "no_evidence") && { allowances: [], error: undefined }),
});

/** The finding with the exporter's own error. */
export const findingOf = ({ says, error }: Pick<FlowCheck, "says" | "error">): string =>
  error === undefined ? says : `${says}; ${error}`;

/** The check when it stops running. A doubt that arose too late to keep the wave open leaves the host passed. */
export function endCheck(check: FlowCheck, hasWaveEnded: boolean): FlowCheck {
  if (check.state === "suspect" && hasWaveEnded) return settle(check, "passed", "");
  return isUndecided(check.state) || check.state === "backend" ? settle(check, "unfinished", check.says) : check;
}
