/** The stored state of one host's data flow check. */
import { UNAVAILABLE_TEXT, type FlowSample, type LatestFlow } from "../summary.ts";
import type { Accepted } from "./accepted.ts";
import { hadTraffic, type Baseline } from "./baseline.ts";
import type { Allowance } from "./flow-policy.ts";
import type { ForecastCounts } from "./forecasts.ts";
import type { Caveat, Finding, Poll, Recovery } from "../finding.ts";
import type { ServiceResult } from "../services/result.ts";

/**
 * `suspect`: the host had passed and now shows a symptom. `backend`: comparison hosts show the symptom too.
 * `unfinished`: the attempt or the rollout ended before the verdict. `unconfirmed`: evidence has vanished, but too
 * little points to the change to revert it.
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

/** `undelivered`: an exporter of a host without a baseline gets items, and delivers none. `rate`: only a
 * receiver's rate is unusual. `lost`: the counts show a loss.
 * `unanswered`: the host is `regressed` because of `returnAfter`, and no user has acted since. */
export type DoubtCause = "metrics_off" | "blind" | "undelivered" | "rate" | "lost" | "next_fleet" | "unanswered";

/** Why a held host is not reverted automatically. */
export type NoReturn = "never" | "growth" | "outage" | "queue" | "no_version" | "no_config" | "offline" | "catch_up";

/**
 * What a finding makes the gate do, strongest first. `compare` waits for the comparison hosts, `suspect` for a firm
 * result, `await` for traffic, and `recheck` for items on their way. With `excuse`, the host gives no evidence.
 */
export const ACTIONS = [
  "outage",
  "compare",
  "revert",
  "hold",
  "excuse",
  "suspect",
  "await",
  "recheck",
  "none",
] as const;
export type Action = (typeof ACTIONS)[number];

export type GateFinding = Finding & {
  /** Names the rule's row in the table. */
  test: string;
  action: Action;
  /** Nothing has come out lately. */
  isTotal?: boolean;
  /** It held the rollout before it became part of an outage. */
  wasHeld?: boolean;
  caveat?: Caveat | undefined;
  others?: Poll | undefined;
  /** Since when the finding has waited for the comparison hosts, or for the host to recover after them. */
  askedMs?: number;
  /** When something unknown begins to hold the rollout. For `recheck`: until when the check waits in any case. */
  untilMs?: number | undefined;
  /** The finding stays until a user grants `allowances`, or the reports show this `recovery`. */
  allowances?: Allowance[];
  recovery?: Recovery | undefined;
};

export const isStop = ({ action }: GateFinding): boolean => ["outage", "revert", "hold"].includes(action);

/** What 0.5.0 stored in place of a finding. */
export type Fault = { key: string; says: string; allowances: Allowance[] };

/** The state, the sentences, the cause and the allowances are derived from the findings. */
export type FlowCheck = {
  /** The exporter whose queued data a rollback of the host would leave unsent on its disk. */
  strands?: string | undefined;
  /** Names the services that have gone quiet on all hosts, while the check waits to see whether this host drops them. */
  vanished?: string | undefined;
  /** The deciding one comes first. Absent until the check has run, and in rows up to 0.5.0: see `findingsOf`. */
  findings?: GateFinding[];
  state: FlowState;
  says: string;
  /** The cause of a hold or revert in one sentence. Absent in rows up to 0.5.0. */
  headline?: string | undefined;
  /** The counts show a loss, whether or not a user has overridden its hold. */
  isLosing?: boolean;
  /** Set for the doubts that the gate must tell apart. */
  cause?: DoubtCause | undefined;
  /** The key of the stream that is silent or `undelivered`, or that a regression has lost. It may lack the component's ID. */
  stream?: string | undefined;
  /** Only samples after this time count. Null until the health wait starts. */
  fromMs: number | null;
  /** When the check began to wait for a verdict. Null once it has one, and during an outage. */
  waitsFromMs: number | null;
  /** When a sustained symptom began to wait for results from the comparison hosts. */
  sustainedMs: number | null;
  /** The allowances that a user grants by accepting this check's `regressed` or `unconfirmed` result. */
  allowances: Allowance[];
  /** Since when the host has had trouble that is not firm. */
  suspectMs?: number | undefined;
  /** Since when the check has been `unconfirmed`. */
  doubtedMs?: number | undefined;
  /** When `returnAfter` reverts the host, unless a user answers the hold. */
  returnsMs?: number | undefined;
  /** While this is set, `returnsMs` does not apply. */
  noReturn?: NoReturn | undefined;
  /** Set only for a regression. See `describeHarm`. */
  harm?: string;
  /** The exporter's own error. It is kept apart from `says`, which reaches notifications. */
  error?: string | undefined;
  /** The keys of the streams that the host has delivered since the change. A renamed stream has both of its keys. */
  delivered?: string[];
  /** The keys of the streams that have had traffic since the change. Written up to 0.5.0. */
  heard?: string[];
  /** The host has run the change for a while without symptoms, so volumes are no longer compared. */
  isLate?: boolean;
  /** The ledger's sum. Absent until the host has reported since the change. */
  accounts?: { sum: FlowSample; faults: Fault[]; excused?: FlowSample | undefined } | undefined;
  /** The sum of the window in which a rule has found the check's result. The accounts cover the whole time. */
  verdictWindow?: FlowSample | undefined;
  /** Absent unless the host counts by service. */
  services?: ServiceResult[] | undefined;
  /** The host's latest measurements for the rollout's forecasts. */
  forecasts?: ForecastCounts[];
  /** The checks of the hosts in the change's `next`, by UID. Show each only with that host's own fleet. */
  next?: Record<string, NextCheck>;
  /** Set only in a catch-up: what users accepted in the rollouts that the host missed. */
  accepted?: Accepted;
};

/** `rewiredMs`: since when a change of the host's own explains its drops. */
export type NextCheck = FlowCheck & { rewiredMs?: number | undefined };

export const hasResult = ({ state }: FlowCheck): boolean =>
  state === "regressed" || state === "unconfirmed" || state === "backend";

export const isInOutage = ({ state, findings = [] }: FlowCheck): boolean =>
  state === "backend" || findings.some(({ action }) => action === "outage");

export const BLIND_CHANGE = "a changed exporter cannot be checked";
export const NO_TRAFFIC = "no traffic before the change";

/** The initial state of a check, created with the offer. `latest` explains a missing baseline. */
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
  cause: undefined,
  stream: undefined,
  waitsFromMs: null,
  sustainedMs: null,
  ...((state === "passed" || state === "no_evidence") && { allowances: [], error: undefined }),
});

/** The finding with the exporter's own error. */
export const findingOf = ({ says, error }: Pick<FlowCheck, "says" | "error">): string =>
  error === undefined ? says : `${says}; ${error}`;

/** The final state of a check that stops running. */
export const endCheck = (check: FlowCheck): FlowCheck =>
  isUndecided(check.state) || check.state === "backend" ? settle(check, "unfinished", check.says) : check;
