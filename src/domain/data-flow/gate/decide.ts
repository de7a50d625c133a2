/** Turns a host's findings into the state of its check. */
import { listText } from "../../plural.ts";
import { describeFinding, describeHarm, describeOpen, describeUnknown, describeVerdict } from "../describe/findings.ts";
import { isServiceLoss, isTrouble, mayBeBurst, siteKey } from "../finding.ts";
import { covers } from "../ledger.ts";
import { hasDelivered } from "../rules/output.ts";
import type { HostScene } from "../rules/scene.ts";
import { streamOf } from "../streams.ts";
import { keyOf } from "./apply-rules.ts";
import { hadTraffic, MIN_ITEMS, type SignalBaseline } from "./baseline.ts";
import { isSettled, isStop, isUndecided, NO_TRAFFIC, settle } from "./flow-check.ts";
import type { Action, DoubtCause, FlowCheck, FlowState, GateFinding } from "./flow-check.ts";
import { largest, type Allowance } from "./flow-policy.ts";
import { keptShare } from "./routes.ts";
import { rateWindowMs, verdictWaitMs } from "./timing.ts";
import { causeOfError } from "../describe/error-causes.ts";
import { causeAmong, headlineAmong } from "../describe/headline.ts";

/** `isWaived`: a user has overridden this wave's hold. */
type Case = HostScene & { findings: readonly GateFinding[]; isWaived: boolean };

const all = ({ findings }: Case, action: Action): GateFinding[] => findings.filter((it) => it.action === action);

export function decide(at: Case): FlowCheck {
  const [{ check, nowMs }, next] = [at, awaitServices(at, stateOf(at))];
  const [suspects, compared] = [all(at, "suspect"), all(at, "compare")];
  const isWaiting = suspects.length + compared.length > 0 && next.state !== "regressed";
  const vanished = all(at, "await").find(({ details }) => details?.because === "vanished");
  return {
    ...next,
    vanished: vanished && describeFinding(vanished),
    findings:
      next.state === "unconfirmed"
        ? at.findings.toSorted((a, b) => Number(b.action === "hold") - Number(a.action === "hold"))
        : [...at.findings],
    isLosing: at.findings.some((it) => isStop(it) && (isCountedLoss(it) || it.rule === "export_fails")),
    waitsFromMs: isWaiting ? (check.waitsFromMs ?? nowMs) : next.waitsFromMs,
    suspectMs: suspects.some(isTrouble) ? (check.suspectMs ?? nowMs) : undefined,
    sustainedMs: compared[0]?.askedMs ?? null,
  };
}

/** Neither an override nor an excuse of the totals settles a check while a service may yet turn out to be lost. */
function awaitServices(at: Case, next: FlowCheck): FlowCheck {
  const [{ check, nowMs }, awaited] = [at, all(at, "await").find(({ rule }) => rule === "service_unseen")];
  if (awaited === undefined || !isSettled(next.state)) return next;
  const state = check.state === "passed" || check.state === "suspect" ? "suspect" : "checking";
  return { ...next, state, says: `waiting: ${describeFinding(awaited)}`, waitsFromMs: check.waitsFromMs ?? nowMs };
}

const lostIn = (findings: readonly GateFinding[] = []): GateFinding[] =>
  findings.filter((it) => isServiceLoss(it) && isStop(it) && it.evidence !== "history");
const lostKey = (findings?: readonly GateFinding[]): string =>
  lostIn(findings)
    .map(({ details: { services, because } = {}, ...it }) =>
      [keyOf(it), services?.names, services?.count, because === "is_back"].join(" "),
    )
    .join();

/** One cause, such as an outage, may give a host several findings. So the order matters. */
function stateOf(at: Case): FlowCheck {
  const [outages, reverts, holds] = [all(at, "outage"), all(at, "revert"), all(at, "hold")];
  const isPast = outages.every((it) => it.recovery?.afterMs !== at.ledger.recent.endMs);
  const isOutweighed = isPast && (reverts.length > 0 || holds.some((it) => it.rule === "no_metrics"));
  // An outage must not hide a loss that the change had caused before.
  const startMs = Math.min(...outages.map((it) => it.sinceMs)) - at.policy.windowMs;
  const own = holds.filter((it) => (isCountedLoss(it) || isServiceLoss(it)) && it.sinceMs < startMs);
  if (outages.length > 0 && !isOutweighed)
    return own.length > 0 ? stop(at, "unconfirmed", own) : stop(at, "backend", outages);
  const [[compared], isHeld] = [all(at, "compare"), at.check.state === "unconfirmed" && holds.length > 0];
  if (compared !== undefined) return isHeld ? stop(at, "unconfirmed", holds) : suspect(at, compared);
  if (reverts.length > 0) return stop(at, "regressed", reverts);
  const otherwise = stateWithoutStop(at);
  const isOpen = isUndecided(otherwise.state) && at.check.state !== "no_evidence";
  return holds.every((it) => isOpen && canWait(it, at)) ? otherwise : stop(at, "unconfirmed", holds);
}

/** A sum shows a loss at once. An open check gets time first, because a window may still revert the host. */
function canWait({ test, evidence }: GateFinding, { check, policy, nowMs }: Case): boolean {
  if (evidence === "configuration" || evidence === "history") return true;
  return test === "sum" && nowMs - (check.waitsFromMs ?? nowMs) < 2 * rateWindowMs(policy);
}

const causesIn = (findings: readonly GateFinding[] = []): string[] =>
  findings.flatMap(({ site, details }) => causeOfError(site, details?.error)?.headline ?? []);

function stop(at: Case, state: FlowState, found: readonly GateFinding[]): FlowCheck {
  const [{ check, findings }, [first]] = [at, found];
  if (first === undefined) return check;
  // Trouble that is not firm yet still says more than the silence that it causes.
  const named = first.rule === "silent" ? (all(at, "suspect").find(isTrouble) ?? first) : first;
  // The message is the reason of a hold, so it stays the same while the same finding decides.
  const isSame =
    check.state === state && check.findings?.slice(0, 1).some((it) => keyOf(it) === keyOf(first)) !== false;
  const says = isSame && lostKey(check.findings) === lostKey(findings) ? check.says : describeVerdict(named, findings);
  if (at.isWaived && state !== "regressed" && lostIn(findings).length > 0)
    return stop({ ...at, isWaived: false }, "unconfirmed", lostIn(findings));
  if (at.isWaived && state !== "regressed")
    return settle(check, "no_evidence", `${says}; a user has overridden the hold`);
  // A component's complaint says why its counts are bad. The error of a revert goes into the rollout's history.
  const sites = state === "regressed" ? [] : [named, causeAmong(named, findings)].map(({ site }) => siteKey(site));
  const own = [named, ...sites.flatMap((key) => findings.filter((it) => siteKey(it.site) === key))];
  const [error] = own.flatMap(({ site, details }) =>
    details?.error === undefined ? [] : `${site.id}: ${details.error}`,
  );
  // An error may be reported later than the counts, and then names the cause.
  const isKept =
    isSame && says === check.says && causesIn(findings).every((it) => causesIn(check.findings).includes(it));
  const headline = (isKept ? check.headline : undefined) ?? headlineAmong(named, findings, at.ledger.sum);
  const next = { ...settle(check, state, says), headline, error, stream: streamOf(first.site) };
  if (state === "backend") return { ...next, allowances: [] };
  if (state === "unconfirmed") return { ...next, allowances: acceptable(found), cause: causeOf(found) };
  // A service can decide before the total is firm. The same resume must accept both.
  const accepted = found.some(isServiceLoss)
    ? [...found, ...findings.filter((it) => isCountedLoss(it) && !mayBeBurst(it))]
    : found;
  const allowances = largest(accepted.flatMap((it) => it.allowances ?? []));
  return { ...next, allowances, harm: describeHarm(first, findings) };
}

/**
 * A hold offers allowances only if they would end all its trouble. An unexplained total loss gets none, so that later
 * waves are still checked for it.
 */
function acceptable(holds: readonly GateFinding[]): Allowance[] {
  const each = holds
    .filter(isTrouble)
    .map(({ allowances = [], caveat = "ordered" }) =>
      allowances.filter(({ drop }) => caveat === "ordered" || (caveat === "uncertain" && drop < 1)),
    );
  return each.every((it) => it.length > 0) ? largest(each.flat()) : [];
}

const isCountedLoss = ({ result, evidence, caveat }: GateFinding): boolean =>
  result === "lost" && evidence === "count" && caveat === undefined;

function causeOf(holds: readonly GateFinding[]): DoubtCause | undefined {
  if (holds.some(isCountedLoss)) return "lost";
  if (holds.some((it) => it.rule === "next_fleet_fails")) return "next_fleet";
  if (holds.every((it) => it.evidence === "history")) return "rate";
  if (holds[0]?.details?.because === "turned_off") return "metrics_off";
  return holds[0]?.rule === "blind_exporter" ? "blind" : undefined;
}

function stateWithoutStop(at: Case): FlowCheck {
  const [{ check, baseline, findings }, [excused], [suspected]] = [at, all(at, "excuse"), all(at, "suspect")];
  if (excused !== undefined) return settle(check, "no_evidence", describeVerdict(excused, findings));
  if (suspected !== undefined) return suspect(at, suspected);
  if (!at.ledger.isCurrent(at.nowMs)) return check;
  const next = hadTraffic(baseline)
    ? awaitProof(at)
    : settle(check, "no_evidence", baseline.ms === 0 ? "no metrics before the change" : NO_TRAFFIC);
  return (isSettled(next.state) ? awaitOpen(at) : undefined) ?? next;
}

function awaitOpen(at: Case): FlowCheck | undefined {
  const [{ state }, open] = [at.check, all(at, "recheck")];
  const awaited = open.find(({ untilMs = -Infinity }) => at.nowMs < untilMs);
  if (awaited !== undefined && (isUndecided(state) || state === "passed"))
    return keepWaiting(at, describeOpen(awaited), Infinity);
  return state === "checking" && open[0] ? keepWaiting(at, describeOpen(open[0]), at.policy.maxWaitMs) : undefined;
}

/** The rollout must not end while a host that gave no evidence gets its first traffic and delivers none. */
function suspect(at: Case, finding: GateFinding): FlowCheck {
  const [{ check, isWaived }, says] = [at, describeFinding(finding)];
  const isLoss = finding.site.kind === "exporter" && finding.isTotal === true;
  if (check.state === "no_evidence" && isLoss && !isWaived) return { ...check, state: "checking", says };
  return keepWaiting(at, says, Infinity) ?? settle(check, "no_evidence", check.says);
}

/** Undefined once the check has waited for `waitMs`, or a user has overridden its hold. */
function keepWaiting({ check, isWaived, nowMs }: Case, says: string, waitMs: number): FlowCheck | undefined {
  const [waitsFromMs, isHeld] = [
    check.waitsFromMs ?? nowMs,
    check.state === "unconfirmed" || check.state === "backend",
  ];
  if (nowMs - waitsFromMs >= waitMs || (isWaived && isHeld)) return undefined;
  if (isHeld || check.state === "no_evidence") return { ...check, waitsFromMs, cause: undefined };
  return { ...check, state: check.state === "passed" ? "suspect" : check.state, says, waitsFromMs };
}

function awaitProof(at: Case): FlowCheck {
  const [{ check, findings }, unproved] = [at, whyUnproved(at)];
  const silent = findings.filter((it) => it.rule === "silent" && it.untilMs !== undefined);
  const awaited = silent.find(({ action }) => unproved !== undefined || action === "await");
  const missing = awaited === undefined ? unproved : describeFinding(awaited);
  // A host that has passed may go idle.
  if (missing === undefined || check.state === "passed") return pass(at);
  const waitMs = check.state === "no_evidence" ? 0 : awaited === undefined ? verdictWaitMs(at) : Infinity;
  const end = silent.length === 0 && hasDelivered(at) ? pass(at) : settle(check, "no_evidence", missing);
  return keepWaiting(at, missing, waitMs) ?? end;
}

function whyUnproved({ baseline, policy, ledger, routes, findings }: Case): string | undefined {
  if (!ledger.listsComponents) return "the collector's metrics list no receiver or exporter since the change";
  if (!covers(ledger.recent.ms, policy.windowMs)) return "too few metrics since the change";
  const isProved = (of: SignalBaseline): boolean =>
    routes.every((it) => it.of !== of || it.before === null || keptShare(it, policy) === 0) ||
    findings.some(({ result, site }) => result === "proved" && site.signal === of.signal);
  // The check does not wait for a signal with irregular traffic if another signal shows that data flows.
  const seconds = Math.min(policy.maxWaitMs, 8 * policy.windowMs) / 1000;
  const isRegular = ({ activeShare, exporters }: SignalBaseline): boolean =>
    activeShare >= 0.5 && exporters.some(({ sentRate }) => sentRate * seconds >= 3 * MIN_ITEMS);
  const awaited = baseline.signals.filter((it) => !isProved(it) && (isRegular(it) || !baseline.signals.some(isProved)));
  return awaited.length === 0 ? undefined : `too few ${listText(awaited.map((it) => it.signal))} since the change`;
}

/** A pass has a message only if some part is unknown. */
function pass({ check, findings, routes }: Case): FlowCheck {
  const isBlind = routes.every(({ before, blind }) => before === null || blind !== null);
  return settle(
    check,
    isBlind ? "no_evidence" : "passed",
    describeUnknown(findings.filter((it) => it.test === "wait")),
  );
}
