/** The data flow of a wave: whether it may end, and how it is shown. */
import { printableName } from "../../explain/describe-headline.ts";
import { ageText } from "../../explain/explain-time.ts";
import { describeFinding } from "../describe/findings.ts";
import { siteKey, type Finding } from "../finding.ts";
import { SIGNALS } from "../summary.ts";
import { plural } from "../../plural.ts";
import type { GateVerdict } from "../../rollout/verdict.ts";
import { toleratedIn, type Threshold } from "../../rollout/threshold.ts";
import { memoryText, percentText, type Figures } from "./figures.ts";
import { findingOf, FLOW_STATES, isSettled, type FlowState, type DoubtCause, type FlowCheck } from "./flow-check.ts";
import type { FlowPolicy } from "./flow-policy.ts";
import type { FlowCause } from "../../rollout/holds.ts";
import { formatTime } from "../../format-time.ts";
import { rateText } from "../../text/rates.ts";
import { untestedOf, type StreamState } from "./carriers.ts";
import { describeStreams, remains } from "./touched-streams.ts";

/** The hosts of a wave, ended or not, whose data flow is in doubt now. */
export type Doubts = {
  k: number;
  size: number;
  /** The message of the first host that saw an outage. */
  outage: string | null;
  unconfirmed: number;
  /** The unconfirmed hosts that have only an unusual rate. */
  byRate: number;
  /** The unconfirmed hosts with a counted loss, or trouble in the next fleet. No threshold tolerates them. */
  lost: number;
  /** The first of the unconfirmed hosts, preferring one with a loss. */
  example: { hostName: string; says: string; cause?: DoubtCause | null } | null;
  suspect: number;
  /** Some host may be dropping a service that has gone quiet on all hosts. */
  hasVanished?: boolean;
  /** Regressed hosts whose revert has not ended. */
  reverting: number;
  hasPassed: boolean;
  isWaived: boolean;
};

export function decideOnDoubts(it: Doubts, threshold: Threshold): GateVerdict {
  const { size, outage, unconfirmed, byRate, lost, example, suspect, reverting, hasPassed, isWaived } = it;
  if (outage !== null && !isWaived)
    return { is: "hold", flow: "outage", reason: `${outage}; other hosts have the same trouble` };
  // Chance gives a few hosts of a large wave an unusual rate.
  const counted = byRate * 3 >= size ? unconfirmed : unconfirmed - byRate;
  if (example !== null && !isWaived && (!hasPassed || lost > 0 || counted > toleratedIn(threshold, size))) {
    const more = unconfirmed > 1 ? ` and ${plural(unconfirmed - 1, "other host")}` : "";
    const flow = example.cause === "metrics_off" || example.cause === "blind" ? example.cause : "unconfirmed";
    return { is: "hold", flow, reason: `${example.says}; seen on ${printableName(example.hostName)}${more}` };
  }
  // In a large wave, a few hosts are suspect at any time.
  return reverting > 0 || suspect * 3 >= size || it.hasVanished === true
    ? { is: "wait", untilMs: null }
    : { is: "pass" };
}

/** Facts about the hosts that run the wave's change. */
export type GateFacts = {
  updated: number;
  passed: number;
  /**
   * The number of hosts that had no verdict when the wave could first have ended, or that wait only for the comparison
   * hosts. Hosts that become suspect later do not count, or a large wave would never end.
   */
  undecided: number;
  /** The most frequent reason for no evidence. */
  whyNoEvidence: string | null;
  /** The touched streams that unchanged hosts carry. Set only if no changed host has delivered any touched stream. */
  untested?: readonly string[];
};

export function decideFlowGate(facts: GateFacts, { onNoEvidence }: FlowPolicy): GateVerdict {
  if (facts.undecided > 0) return { is: "wait", untilMs: null };
  // A wave without any updated host has its own hold.
  if (facts.updated === 0 || onNoEvidence === "continue") return { is: "pass" };
  const { passed, untested = [] } = facts;
  if (passed > 0)
    return untested.length === 0
      ? { is: "pass" }
      : { is: "hold", flow: "untested", reason: `no changed host has passed its check with ${untested.join(", ")}` };
  const why = facts.whyNoEvidence === null ? "" : ` (${facts.whyNoEvidence})`;
  return {
    is: "hold",
    flow: "no_evidence",
    reason: `no evidence of data flow from ${plural(facts.updated, "updated host")}${why}`,
  };
}

/** Whether a hold with this cause lifts when data flows again. A host without a baseline never gives evidence. */
export const mayFlowAgain = (cause: FlowCause | undefined): boolean =>
  cause === "outage" || cause === "unconfirmed" || cause === "untested" || cause === "service";

/** Rates are sums over `hosts`; `queueFill` and `memoryBytes` are the highest of any host. */
export type GroupFlow = { hosts: number; before: Figures; after: Figures } & Measured;
/** The time of the latest report in `after`. For a group, the oldest such time. Absent in rows written by 0.2.0. */
type Measured = { measuredAt?: string };
export type WaveFlow = {
  /** Hosts that were offered the change, by the state of their check. */
  counts: Record<FlowState, number>;
  /** The passed hosts of which some part is unknown. Absent if there are none. */
  partlyUnknown?: number;
  /** Null until a host has figures from before and after. */
  updated: GroupFlow | null;
  /** The comparison hosts. */
  others: GroupFlow | null;
  /** The most important finding of a host; empty if there is none. */
  finding: string;
  /** The error of that host's component. Notifications leave it out. */
  error?: string;
  /** When `returnAfter` reverts the first of the wave's hosts. */
  returnsAt?: string;
  /** Says why a held host is not reverted. */
  noReturn?: string;
  /** The touched streams that no changed host has delivered. Set only on the latest wave. */
  untested?: string[];
  /** Those that are worth a warning. Absent up to 0.5.0. */
  notablyUntested?: string[];
};

export function untestedIn(
  streams: readonly StreamState[],
  checks: readonly { state: FlowState }[],
): Pick<WaveFlow, "untested" | "notablyUntested"> {
  const untested = describeStreams(streams.filter((it) => !it.isTested && remains(it)));
  // While the first checks run, or after they have failed, all traffic is untested, and saying so adds nothing.
  const isTelling = checks.some(({ state }) => isSettled(state)) && checks.every(({ state }) => state !== "checking");
  return untested.length === 0 ? {} : { untested, notablyUntested: isTelling ? untestedOf(streams) : [] };
}

export type ShownCheck = {
  state: FlowState;
  says: string;
  before: Figures | null;
  after: Figures | null;
  findings?: ShownFinding[];
} & Measured;
type ShownFinding = Pick<Finding, "site" | "rule" | "result" | "evidence" | "expected" | "measured"> & {
  windowSeconds: number;
  since: string;
  message: string;
};

/** The deciding finding of each site. Items that may only be on their way are left out. */
export function shownFindings({
  findings = [],
}: Pick<FlowCheck, "findings">): (Omit<ShownFinding, "since"> & { sinceMs: number })[] {
  const sites = Map.groupBy(
    findings.filter(({ action }) => action !== "recheck"),
    ({ site }) => siteKey(site),
  );
  return [...sites.values()]
    .flatMap((all) => all.slice(0, 1))
    .map((it) => {
      const { site, rule, result, evidence, expected, measured, forMs, sinceMs } = it;
      return {
        site,
        rule,
        result,
        evidence,
        expected,
        measured,
        sinceMs,
        windowSeconds: forMs / 1000,
        message: describeFinding(it),
      };
    });
}

const STATE_NAMES: Record<FlowState, string> = {
  checking: "being checked",
  passed: "passed",
  suspect: "being checked again",
  backend: "in an outage",
  no_evidence: "unchecked",
  regressed: "regressed",
  unfinished: "unfinished",
  unconfirmed: "not passed",
};

/** For example "1 passed, 2 unchecked", then short lines of figures, each with its hosts, and the finding. */
export const describeWaveFlow = (flow: WaveFlow, nowMs?: number): string[] =>
  linesOf(flow, (group) => figureLines(group, nowMs));

/** Like `describeWaveFlow`, with one line for the updated hosts and one for the others. For logs and messages. */
export const summarizeWaveFlow = (flow: WaveFlow): string[] => linesOf(flow, (group) => [describeGroup(group)]);

/** For notifications and workflow histories, which must not quote a host's log. */
export const withoutError = ({ error: _error, ...flow }: WaveFlow): WaveFlow => flow;

function linesOf(flow: WaveFlow, figuresOf: (group: GroupFlow) => string[]): string[] {
  const { counts, updated, others, finding, error, returnsAt, noReturn, partlyUnknown = 0 } = flow;
  const untested = flow.notablyUntested ?? flow.untested ?? [];
  const whole = { ...counts, passed: counts.passed - partlyUnknown };
  const states = FLOW_STATES.filter((state) => whole[state] > 0).map(
    (state) => `${whole[state]} ${STATE_NAMES[state]}`,
  );
  const figures = (group: GroupFlow | null, noun: string): string[] =>
    group === null ? [] : figuresOf(group).map((line) => `${plural(group.hosts, noun)}: ${line}`);
  return [
    [...states, ...(partlyUnknown > 0 ? [`${partlyUnknown} partly checked`] : [])].join(", "),
    ...figures(updated, "updated host"),
    ...figures(others, "other host"),
    ...(finding === "" ? [] : [findingOf({ says: finding, error })]),
    ...(returnsAt === undefined
      ? []
      : [`a held host is reverted at ${formatTime(returnsAt)}, unless someone answers the hold`]),
    ...(noReturn === undefined ? [] : [noReturn]),
    ...(untested.length === 0
      ? []
      : [`untested, because no changed host has passed its check with this traffic: ${untested.join("; ")}`]),
  ];
}

const VERDICTS: Record<FlowState, string> = {
  checking: "data flow is being checked",
  passed: "the data flow check passed",
  suspect: "data flow is being checked again",
  backend: "data flow has dropped",
  no_evidence: "data flow is unchecked",
  regressed: "data flow has regressed",
  unfinished: "the data flow check did not finish",
  unconfirmed: "data flow check has not passed",
};

/** One clause about a host, with its finding or else its figures. */
export function describeCheck({ state, says, before, after, ...measured }: ShownCheck): string {
  const detail =
    says !== "" || before === null || after === null ? says : describeGroup({ before, after, ...measured });
  const verdict = state === "passed" && says !== "" ? "data flow is only partly checked" : VERDICTS[state];
  return detail === "" ? verdict : `${verdict} (${detail})`;
}

const describeGroup = (group: Omit<GroupFlow, "hosts">): string => figureLines(group).join("; ");

/** A line for each signal, and one for the rest. Without `nowMs`, it has a timestamp instead of an age, so it can be stored. */
function figureLines({ before, after, measuredAt }: Omit<GroupFlow, "hosts">, nowMs?: number): string[] {
  const change = (text: (figures: Figures) => string): string => `${text(before)} → ${text(after)}`;
  const signals = SIGNALS.filter((signal) => [before, after].some((it) => it[signal].accepted + it[signal].sent > 0));
  const rates = signals.map((signal) => {
    const [accepted, sent, failed] = (["accepted", "sent", "failed"] as const).map((key) =>
      change((it) => rateText(it[signal][key])),
    );
    const hasFailed = before[signal].failed + after[signal].failed > 0;
    return `${signal} accepted ${accepted}, sent ${sent}${hasFailed ? `, failed ${failed}` : ""}`;
  });
  const hasMemory = before.memoryBytes !== null && after.memoryBytes !== null;
  const rest = [
    `queue ${change((it) => percentText(it.queueFill))}`,
    ...(hasMemory ? [`memory ${change((it) => memoryText(it.memoryBytes ?? 0))}`] : []),
    ...(measuredAt === undefined ? [] : [`measured ${ageText(measuredAt, nowMs)}`]),
  ];
  return [...rates, rest.join("; ")];
}
