/** Joins what hosts, incidents and rollouts show, so that each cause has one entry. */
import type { TracedLoss } from "../data-flow/delivery/incident.ts";
import { incidentAdvice, lossesText } from "../data-flow/describe/delivery.ts";
import { causeOfError, mayBeOfData } from "../data-flow/describe/error-causes.ts";
import type { Finding } from "../data-flow/finding.ts";
import { isStop, type GateFinding } from "../data-flow/gate/flow-check.ts";
import { capitalize, listText, plural } from "../plural.ts";
import { HELD_STATES } from "../rollout/phases.ts";
import { withSenders } from "./join-senders.ts";
import { entryOf, type Entry, type Sizes } from "./of-hosts.ts";
import { problemOfRollout } from "./of-rollout.ts";
import { advice, BARE, control, worstFirst, type Problem, type SymptomKind } from "./problem.ts";
import { awaitsOutage, isOfProcessor, type StoppedRollout } from "./stopped-rollout.ts";
import { groupSymptoms, type Symptom } from "./symptoms.ts";

/** `rollout`: the one with which the loss began, if it can be rolled back. */
type Incident = { fleet: string; losses: readonly TracedLoss[]; rollout: number | null };
export type FleetFacts = {
  symptoms: readonly Symptom[];
  rollouts: readonly StoppedRollout[];
  incidents: readonly Incident[];
  sizes: Sizes;
};

export function problemsOfFleets({ symptoms, rollouts, incidents, sizes }: FleetFacts): Problem[] {
  let entries = [...groupSymptoms(symptoms)].flatMap(([id, own]) => entryOf(id, own, sizes));
  const stopped = new Set<string | undefined>(
    rollouts.flatMap((it) => (["paused", ...HELD_STATES].includes(it.control.state) ? it.fleet : [])),
  );
  // A fleet that follows a stopped one has no problem of its own.
  const own = rollouts.filter(({ awaitedLeader }) => !stopped.has(awaitedLeader));
  // An outage's entry keeps all its hosts, so other rollouts take theirs first.
  for (const it of own.toSorted((a, b) => Number(awaitsOutage(a)) - Number(awaitsOutage(b))))
    entries = withRollout(entries, it, sizes);
  const unexplained = incidents.flatMap((it) => addIncident(entries, it));
  return [...withSenders(entries, sizes).map(withWaitingRollout), ...unexplained].toSorted(worstFirst);
}

/** A running rollout has no entry of its own, so the offline host that it waits for names it. */
function withWaitingRollout({ problem, symptoms }: Entry): Problem {
  const { fleet, awaitedBy: n } = symptoms.find(({ host }) => host.awaitedBy != null)?.host ?? {};
  if (fleet == null || n == null || problem.rollout !== null || problem.kind !== "host_offline") return problem;
  return {
    ...problem,
    severity: problem.severity === "critical" ? "critical" : "error",
    headline: `${problem.headline}, so rollout ${fleet}/${n} waits`,
    rollout: { fleet, n },
  };
}

/** A failed update can show as any of these. */
const OF_UPDATES: readonly SymptomKind[] = [
  "host_crashing",
  "host_unhealthy",
  "host_unresponsive",
  "host_offline",
  "host_silent",
  "update_failed",
  "update_skipped",
  "host_drifted",
];

/** A finding without an ID concerns all receivers of its signal. */
function isAtSiteOf({ site, details }: Finding, { trouble }: Symptom): boolean {
  if (trouble === undefined) return false;
  const isSame = site.id === null ? site.signal === trouble.site.signal : site.id === trouble.site.id;
  return (isSame && site.kind === trouble.site.kind) || details?.processor?.id === trouble.site.id;
}

/** Any other trouble of the next fleet keeps its own entry, and so does that behind a presumed link. */
const isDownstreamOf = (finding: GateFinding, { trouble }: Symptom): boolean =>
  finding.rule === "next_fleet_fails" &&
  isStop(finding) &&
  finding.details?.isAssumed !== true &&
  trouble !== undefined &&
  (trouble.site.signal ?? finding.site.signal) === finding.site.signal &&
  (trouble.site.kind === "receiver"
    ? causeOfError(trouble.site, trouble.error ?? "") === undefined
    : mayBeOfData(trouble.error ?? ""));

function withRollout(entries: readonly Entry[], rollout: StoppedRollout, sizes: Sizes): Entry[] {
  const problem = problemOfRollout(rollout);
  const hosts = new Set(problem.hosts.map(({ uid }) => uid));
  const checks = rollout.hosts.flatMap(({ uid, check }) => (hosts.has(uid) ? (check ?? []) : []));
  const findings = checks.flatMap((it) => it.findings ?? []).filter(({ result }) => result !== "proved");
  const isDrop = checks.every(isOfProcessor);
  const isAtSite = (it: Symptom): boolean =>
    !(isDrop && it.kind === "export_failing") && findings.some((one) => isAtSiteOf(one, it));
  const isOutage = (it: Symptom): boolean =>
    rollout.control.holds.data_flow?.flow === "outage"
      ? hosts.has(it.host.uid) && isAtSite(it)
      : it.kind === "export_failing" && rollout.failedBefore?.includes(it.host.uid) === true;
  const outage = entries.find((it) => problem.action.control === null && it.symptoms.some(isOutage));
  if (outage !== undefined) {
    const evidence = [...outage.problem.evidence, `rollout ${problem.subject} is held until data flows again`];
    return entries.map((it) =>
      it === outage ? { ...it, problem: { ...it.problem, rollout: problem.rollout, evidence } } : it,
    );
  }
  const next = new Set(checks.flatMap((it) => it.next));
  const troubled = new Set(rollout.hosts.map(({ uid }) => uid));
  const reverted = new Set(rollout.hosts.flatMap((it) => (it.isReverted ? it.uid : [])));
  const isOwn = (it: Symptom): boolean => {
    if (
      it.kind === "update_skipped" &&
      it.host.fleet === rollout.fleet &&
      rollout.groups.some(({ cause }) => cause === it.cause)
    )
      return rollout.control.state === "failed" || rollout.control.holds.no_evidence?.lacks === "update";
    if (it.kind.startsWith("update_") && problem.kind === "held" && troubled.has(it.host.uid)) return true;
    if (!hosts.has(it.host.uid)) return next.has(it.host.uid) && findings.some((one) => isDownstreamOf(one, it));
    // Trouble that outlasts a revert has another cause.
    if (reverted.has(it.host.uid))
      return it.kind.startsWith("update_") || (isAtSite(it) && (it.trouble?.atMs ?? 0) <= rollout.sinceMs);
    return OF_UPDATES.includes(it.kind) || isAtSite(it);
  };
  const symptoms: Symptom[] = [];
  const others = entries.flatMap((it) => {
    if (it.problem.rollout !== null || !it.symptoms.some(isOwn)) return it;
    symptoms.push(...it.symptoms.filter(isOwn));
    if (it.problem.severity === "critical" && it.symptoms.some((one) => isOwn(one) && !reverted.has(one.host.uid)))
      problem.severity = "critical";
    return entryOf(
      it.problem.id,
      it.symptoms.filter((one) => !isOwn(one)),
      sizes,
    );
  });
  return [...others, { problem: sparingQueues(problem, others), symptoms }];
}

/** A rollback waits for no queue, so it would lose what another problem keeps queued on its hosts. */
function sparingQueues(problem: Problem, others: readonly Entry[]): Problem {
  const hosts = new Set(problem.hosts.map(({ uid }) => uid));
  const isQueued = ({ host, trouble }: Symptom): boolean => hosts.has(host.uid) && trouble?.is === "queued";
  return problem.action.control === "rollback" && others.some((it) => it.symptoms.some(isQueued))
    ? {
        ...problem,
        action: advice(
          "restore the exports first if you can, because a restart loses queues in memory; then roll back",
        ),
      }
    : problem;
}

const SHOWN_AS: Record<TracedLoss["kind"], readonly SymptomKind[]> = {
  failing: ["export_failing"],
  not_sending: ["data_dropped", "data_refused"],
  not_receiving: ["host_silent", "data_refused"],
  collectors_down: ["host_crashing", "host_unresponsive", "host_unhealthy", "host_refused", "host_offline"],
};

const shows = ({ host, kind, trouble }: Symptom, fleet: string, loss: TracedLoss): boolean =>
  host.fleet === fleet &&
  SHOWN_AS[loss.kind].includes(kind) &&
  (loss.kind !== "failing" || (trouble?.site.id ?? loss.exporter) === loss.exporter);

/** The worst entry that shows one of the incident's losses. */
export function problemOfIncident(it: Incident, facts: Omit<FleetFacts, "incidents">): Problem | undefined {
  const symptoms = facts.symptoms.filter((one) => it.losses.some((loss) => shows(one, it.fleet, loss)));
  return problemsOfFleets({ ...facts, symptoms, incidents: [it] }).find(({ severity }) => severity === "critical");
}

/** Changes the entries that show the incident's losses, and returns a problem for the other losses. */
function addIncident(entries: readonly Entry[], incident: Incident): Problem[] {
  const { fleet } = incident;
  const own = entries.filter(({ problem }) => problem.fleets.includes(fleet));
  const rest = incident.losses.filter((loss) => {
    const showing = own.filter((it) => it.symptoms.some((one) => shows(one, fleet, loss)));
    for (const it of showing)
      it.problem = withOrigin({ ...it.problem, severity: "critical", share: it.problem.share || 1 }, incident, [loss]);
    const isOfHold = own.some(({ problem }) => problem.rollout?.n === loss.rollout && problem.hosts.length > 0);
    // Hosts show the end of a failure sooner than the sums of whole minutes do.
    return showing.length === 0 && !isOfHold && loss.kind !== "failing";
  });
  if (rest.length === 0) return [];
  const problem: Problem = {
    ...BARE,
    id: `delivery_stopped ${fleet}`,
    kind: "delivery_stopped",
    severity: "critical",
    headline: capitalize(lossesText(rest)),
    subject: fleet,
    fleets: [fleet],
    sinceMs: Math.min(...rest.map((it) => it.sinceMs)),
    action: advice(incidentAdvice(fleet, rest, null)),
    page: `/fleets/${fleet}`,
    share: Math.max(...rest.map(({ share = 1 }) => share)),
  };
  return [withOrigin(problem, incident, rest)];
}

/** No rollback reaches an offline host, or ends trouble that other fleets have too. */
function withOrigin(problem: Problem, { fleet, rollout: n }: Incident, losses: readonly TracedLoss[]): Problem {
  const canHelp = problem.kind !== "host_offline" && problem.kind !== "host_refused" && problem.fleets.length === 1;
  if (n === null || problem.rollout !== null || !canHelp || !losses.some((it) => it.rollout === n)) return problem;
  return {
    ...problem,
    rollout: { fleet, n },
    evidence: [...problem.evidence, `it began within minutes of a change to that path by rollout ${fleet}/${n}`],
    action: control("roll back that change, unless you know of another cause", "rollback", { fleet, n }),
  };
}

/** Hosts that report no data flow can have problems that nothing shows, so the sentence counts them. */
export function summarize(
  problems: readonly Problem[],
  { total, reporting }: Record<"total" | "reporting", number>,
): string {
  const count = (...severities: Problem["severity"][]): number =>
    problems.filter((it) => severities.includes(it.severity)).length;
  const [bad, waiting, warnings] = [count("critical", "error"), count("waiting"), count("warning")];
  const parts = [
    bad === 0 ? "No problems" : plural(bad, "problem"),
    ...(waiting === 0 ? [] : [plural(waiting, "open decision")]),
    ...(warnings === 0 ? [] : [plural(warnings, "warning")]),
  ];
  const hosts =
    total === 0 ? "No host is managed" : `Data flow is measured on ${reporting} of ${plural(total, "host")}`;
  return `${listText(bad === 0 && parts.length > 1 ? parts.slice(1) : parts)}. ${hosts}.`;
}
