/** Turns one decision into the text of its history events. */
import { describeHarm, printableName } from "../explain/describe-headline.ts";
import { lengthText } from "../explain/explain-time.ts";
import { plural } from "../plural.ts";
import { causeText } from "../problems/brief.ts";
import { describeHolds } from "../rollout/blockers.ts";
import { isFinalState } from "../rollout/phases.ts";
import type { ControlDecision, DecidedHost, Decision, HostsDecision, Line, MeasurementDecision } from "./decisions.ts";
import { describeApprovalWait } from "./describe-step.ts";
import { LABEL_CHARS } from "./summary-of.ts";

const HOSTS_IN_SUMMARY = 5;

/**
 * `link`: the rollout's page. `times`: how many decisions `it` stands for. Returns no lines if the decision needs no
 * event.
 */
export function describeDecision(it: Decision, link: string, times = 1): Line[] {
  switch (it.kind) {
    case "offer":
      return [describeOffer(it, link)];
    case "failure":
      return [{ ...describeHosts(it, link, failureText, "failed"), isFailure: true }, ...adviseOnSilence(it)];
    case "skip":
      return [describeHosts(it, link, skipText, "skipped")];
    case "measurement":
      return [describeMeasurement(it, times)];
    case "control":
      return [describeControl(it)];
    case "verdict":
      return [describeVerdict(it)];
    case "stuck":
      return [
        { summary: `down or unhealthy during the update: ${it.names.map(printableName).join(", ")}`, isFailure: true },
      ];
    case "problem":
      return describeProblem(it);
    case "resolved":
      return [{ summary: `no longer applies: ${it.headline}` }];
    case "thaw":
      return [{ summary: `freeze "${it.reason}" ${it.by === null ? "has ended" : `lifted by ${it.by}`}` }];
    case "ending":
      return [describeEnding(it)];
    case "hold":
      // The failures that exceeded the threshold also leave the wave without a healthy host.
      return it.isSet && it.isAfterThreshold === true ? [] : [describeHold(it)];
    case "wave":
      return describeWave(it);
    case "state":
    default:
      return describeState(it);
  }
}

type Of<Kind> = Extract<Decision, { kind: Kind }>;

const labelOf = ({ wave, direction, offered }: HostsDecision): string =>
  offered === undefined ? (wave ?? (direction === "back" ? "rollback" : "hosts")) : "catch-up";
const namesOf = ({ hosts }: HostsDecision): string[] => hosts.map(({ name }) => printableName(name));
const others = ({ count, hosts }: HostsDecision, link: string): string[] =>
  count > hosts.length ? [`${count - hosts.length} more: ${link}`] : [];

function describeOffer(it: HostsDecision, link: string): Line {
  const isNamed = it.count <= HOSTS_IN_SUMMARY && it.count === it.hosts.length;
  const hosts = isNamed ? namesOf(it).join(", ") : plural(it.count, "host");
  const { version = null, hasConfig = false } = it.offered ?? {};
  const parts = [...(version === null ? [] : [version]), ...(hasConfig ? ["the configuration"] : [])].join(" and ");
  const what = it.isStepBack
    ? `return ${hosts} to the last good version first`
    : `offer ${parts && `${parts} `}to ${hosts}`;
  return {
    summary: `${labelOf(it)}: ${what}`,
    ...(!isNamed && { details: [namesOf(it).join(", "), ...others(it, link)] }),
  };
}

function describeHosts(it: HostsDecision, link: string, text: (host: DecidedHost) => string, verb: string): Line {
  const lines = it.hosts.map((host) => text({ ...host, name: printableName(host.name) }));
  const [first = ""] = lines;
  const summary = it.count === 1 ? first : `${it.count} hosts ${verb}; ${first}`;
  return { summary: `${labelOf(it)}: ${summary}`, details: [...lines, ...others(it, link)] };
}

const skipText = ({ name, phase, error }: DecidedHost): string =>
  `${name} is skipped: ${phase === "pending" ? "it stayed offline" : error}`;

const CONSEQUENCES: Partial<Record<DecidedHost["phase"], string>> = {
  rolling_back: "; revert",
  rolled_back: "; reverted",
};

/** The error comes last, because a summary is cut short. */
function failureText(host: DecidedHost): string {
  const harm = describeHarm(host);
  const error = harm === undefined ? host.error : host.error.replace(`${host.failureClass}: `, "");
  const what = `${host.name} ${harm ?? "failed"}${CONSEQUENCES[host.phase] ?? ""}`;
  return [host.cause, what, error].filter(Boolean).join("; ");
}

/** No hold follows while the revert waits for its host, so no other row would have the advice. */
const adviseOnSilence = ({ hosts }: HostsDecision): Line[] =>
  hosts.some((it) => it.failureClass === "no_data" && it.phase === "rolling_back")
    ? [{ summary: "next step: Check that the machine runs and is connected; the revert waits for it" }]
    : [];

/** The timeline clips a label, so a long headline is repeated with a row for each of its parts. */
function describeProblem({ problem, isNamed }: Of<"problem">): Line[] {
  const { headline, action, extent } = problem;
  const isLong = `paused: ${headline}; `.length > LABEL_CHARS;
  const causes = isLong ? headline.split(/, and (?![^(]*\))/) : isNamed ? [] : [headline];
  return [
    ...causes.map((it): Line => ({ summary: `cause: ${it}`, details: [causeText(problem)], isFailure: true })),
    {
      summary: `next step: ${action.text}${action.control === "abort" && extent !== "" ? ` (${extent})` : ""}`,
      ...(action.command !== null && { details: [action.command] }),
    },
  ];
}

function describeMeasurement(it: MeasurementDecision, times: number): Line {
  const { wave, check, number, count, outcome, message } = it;
  const place = number > count ? `measurement ${number}` : `${number} of ${count}`;
  const which = times > 1 ? `${times} measurements` : place;
  return {
    summary: `${wave}: check ${check}, ${which}: ${outcome}${times > 1 ? ", last" : ""}: ${message}`,
    details: [`provider ${it.provider}, condition ${it.condition}`],
    ...(outcome === "failed" && { isFailure: true }),
  };
}

/** Only the API knows who sent a control. */
function describeControl({ control, via, principal, claimed, reason, wave, refused }: ControlDecision): Line {
  const sender = claimed === undefined ? "" : ` (claimed sender ${printableName(claimed)})`;
  const what = `${control}${wave === undefined ? "" : ` wave ${wave}`} by ${via === "api" ? principal : `Temporal ${via}`}`;
  const who = via === "api" ? "" : sender;
  if (refused !== undefined) return { summary: `refused: ${what}: ${refused}${who}` };
  return { summary: reason === "" ? what + who : `${what}${who}: "${reason}"` };
}

function describeVerdict({ wave, hosts, hasFailed, isClean, bakeMs, flow }: Of<"verdict">): Line {
  const [states, updated] = flow;
  const measured = states === undefined || states === "" ? "" : `; data flow: ${states}`;
  // Long labels are clipped on the timeline, so the other figures are only in the details.
  // After trouble, the first signal may be a healthy one.
  const isWell = isClean !== false && /^\d+ passed$/.test(states ?? "");
  const rates = updated?.replace(/^.*?: /, "").split("; ")[0];
  const figures = isWell && bakeMs === null && rates?.includes("sent") === true ? `, ${rates}` : "";
  const what = bakeMs === null ? "done" : `bake for ${lengthText(bakeMs)}`;
  const summary = `${wave}: ${what} (${hosts || "no hosts"})${measured}${figures}`;
  return { summary, details: flow, ...(hasFailed === true && { isFailure: true }) };
}

const ENDINGS = { abort: "abort", rollback: "roll back", supersede: "make way for a newer change" } as const;

function describeEnding({ ending, by, reason }: Of<"ending">): Line {
  const isStop = by === "system" && ending !== "supersede";
  const who = by === "system" ? "" : ` for ${by}`;
  const summary = `${ENDINGS[ending]}${isStop ? " by policy" : who}${reason === "" ? "" : `: ${reason}`}`;
  return { summary, ...(isStop && { isFailure: true }) };
}

function describeHold({ hold, isSet, by, reason }: Of<"hold">): Line {
  if (hold === "promotion") return { summary: isSet ? `waiting for promotion: ${reason}` : "promoted" };
  if (!isSet) return { summary: `no longer applies: ${reason === "" ? `the pause by ${by}` : reason}` };
  if (hold === "earlier_stop") return { summary: `paused by an earlier stop: ${reason}`, isFailure: true };
  const why = describeHolds({ [hold]: { at: "", by, reason } });
  if (hold === "operator" && by !== "system") return { summary: why };
  return { summary: `paused: ${hold === "operator" || hold === "threshold" ? reason : why}`, isFailure: true };
}

function describeWave({ wave, from, to, size }: Of<"wave">): Line[] {
  if (to === "skipped") return [{ summary: `${wave}: skipped, because it has no hosts` }];
  if (to === "waiting_approval") return [{ summary: describeApprovalWait(wave, size) }];
  return from === "ended" && to === "baking" ? [{ summary: `${wave}: check the updated hosts again` }] : [];
}

function describeState({ from, to, reason }: Of<"state">): Line[] {
  if (to === "waiting_window") return [{ summary: `changes wait: ${reason}` }];
  if (from === "waiting_window" && to === "running") return [{ summary: "no window or freeze is in the way any more" }];
  if (!isFinalState(to)) return [];
  return [{ summary: `${to.replace("_", " ")}: ${reason}`, ...(to === "failed" && { isFailure: true }) }];
}
