/** Choices for the flow graphs that show the present. */
import type { FleetFlowGraphs, FlowAnswer, FlowGraph, GraphComponent } from "../api-schemas/flow-graph.ts";
import { incidentAdvice, incidentText } from "../data-flow/describe/delivery.ts";
import { siteKey } from "../data-flow/finding.ts";
import { findingsOf } from "../data-flow/gate/released-checks.ts";
import { isStop, type FlowCheck } from "../data-flow/gate/flow-check.ts";
import { sumOf } from "../data-flow/ledger.ts";
import { allowanceFor, type Allowance, type FlowPolicy } from "../data-flow/gate/flow-policy.ts";
import type { FlowSample, LatestFlow } from "../data-flow/summary.ts";
import { plural } from "../plural.ts";
import { answerOf, isAtRisk, isTrouble, quietAnswer } from "./answer.ts";
import { blocked, findInReport } from "../data-flow/rules/reports.ts";

type Candidate = { host: string; config: string | null; sample: FlowSample | undefined; isDown: boolean };

/** Trouble comes first, so that its component is drawn. Among the other hosts, the one that uses most components. */
function weightOf({ config, sample, ...host }: Candidate): number {
  if (host.isDown && config !== null) return 4_500;
  if (sample === undefined) return config === null ? -2 : -1;
  const found = findInReport(sample);
  const hasTrouble = (kind: string): boolean =>
    found.some(({ site, result }) => site.kind === kind && (result === "lost" || result === "delayed"));
  const isLosing = hasTrouble("receiver") || blocked(found, "processor").length > 0;
  return (
    4_000 * Number(config !== null) + 2_000 * Number(hasTrouble("exporter")) + 1_000 * Number(isLosing) + found.length
  );
}

export function chooseExample<T extends Candidate>(hosts: readonly T[]): T | undefined {
  let best: { it: T; weight: number } | undefined;
  for (const it of hosts) {
    const weight = weightOf(it);
    if (best === undefined || weight > best.weight || (weight === best.weight && it.host < best.it.host))
      best = { it, weight };
  }
  return best?.it;
}

/**
 * What a result says about the present. After its rollout has ended, it is not updated. It then remains a loss while its
 * processor still drops items, and otherwise a doubt about the host that keeps the change. A declaration ends both.
 */
export function currentCheck(
  { check, isRunning }: { check: FlowCheck; isRunning: boolean },
  sample: FlowSample | undefined,
  inGit: FlowPolicy | undefined,
): FlowCheck | undefined {
  if (isRunning) return check;
  const isDeclared = ({ of, signal, component = "", drop }: Allowance): boolean => {
    if (inGit === undefined) return false;
    const allowed = allowanceFor(inGit, of, signal, [component]);
    return allowed > 0 && drop <= allowed + Math.abs(1 - allowed) * inGit.maxDeliveryDrop;
  };
  if (check.state === "backend" || (check.allowances.length > 0 && check.allowances.every(isDeclared)))
    return undefined;
  const drops = findingsOf(check).flatMap((it) =>
    isStop(it) && it.rule === "processor_drops" ? siteKey(it.site) : [],
  );
  const named = (sample ? findInReport(sample) : []).filter((it) => drops.includes(siteKey(it.site)) && it.offered > 0);
  if (named.length > 0) return named.some(({ result }) => result === "lost") ? check : undefined;
  return { ...check, state: "unconfirmed", cause: undefined };
}

/** `seenMs` is the start of the latest burst. What a check has found began by its finding, and not before its change. */
export function startOfTrouble(seenMs: number | undefined, check: FlowCheck | undefined): number {
  const foundMs = check?.findings?.find(isStop)?.sinceMs;
  return Math.max(Math.min(seenMs ?? foundMs ?? 0, foundMs ?? Infinity), check?.fromMs ?? 0);
}

/** `changedAt`: when the server last saw the collector's state change, such as by a disconnection. */
export type Presence = {
  isConnected: boolean;
  isHealthy: boolean;
  isUpdating: boolean;
  wasMeasured: boolean;
  changedAt: Date;
};

/** A report from before a disconnection says nothing about the present. */
export const isOutdated = ({ isConnected, isUpdating, changedAt }: Presence, { atMs }: LatestFlow): boolean =>
  !isConnected && !isUpdating && atMs < changedAt.getTime();

/**
 * `latest` must be recent. The updater gets no metrics, and either it got some before or the supervisor confirms no
 * running collector. A supervisor does not notice a collector that hangs.
 */
export const isDown = (it: Presence, latest: LatestFlow | undefined): boolean =>
  latest !== undefined &&
  "unavailable" in latest &&
  latest.unavailable === "unreachable" &&
  !it.isUpdating &&
  (it.wasMeasured || !(it.isConnected && it.isHealthy));

type Incident = { fleet: string; losses: Parameters<typeof incidentText>[0]; since: Date; rollout: number | null };

/** An incident follows the sums of whole minutes, so the latest reports show its end sooner. */
function hasEnded(
  { kind, signal, exporter, share }: Incident["losses"][number],
  components: readonly GraphComponent[],
  { total, measured }: FlowGraph["hosts"],
): boolean {
  // Sums do not show whether every silent host receives data again.
  if (kind === "not_receiving" && share !== undefined) return false;
  const busy = components.filter(({ outgoing }) => (outgoing ?? 0) > 0);
  if (kind === "collectors_down") return measured === total && busy.some((it) => it.kind === "exporter");
  return busy.some(
    (it) =>
      it.signal === signal &&
      (exporter === null ? it.kind === "receiver" : it.kind === "exporter" && it.id === exporter),
  );
}

/** `groups`: worst first. An incident also covers data that no longer arrives, which no counter shows. */
export function fleetAnswer(groups: FleetFlowGraphs["groups"], incident: Incident | undefined): FlowAnswer {
  const [worst] = groups;
  const hosts = { total: sumOf(groups, (it) => it.hosts.total), measured: sumOf(groups, (it) => it.hosts.measured) };
  if (incident !== undefined) {
    const { fleet, losses, since, rollout } = incident;
    const components = groups.flatMap((it) => it.components);
    if (!groups.some((it) => isAtRisk(it.answer)) && losses.every((it) => hasEnded(it, components, hosts)))
      return { ...quietAnswer(components, hosts), hasRecovered: true };
    const component = worst?.answer.component ?? null;
    return {
      ...answerOf("losing", incidentText(losses)),
      component,
      since: since.toISOString(),
      todo: incidentAdvice(fleet, losses, rollout),
    };
  }
  if (worst === undefined || !isTrouble(worst.answer))
    return quietAnswer(
      groups.flatMap((it) => it.components),
      hosts,
    );
  const { answer, runs } = worst;
  if (groups.length === 1) return answer;
  if (groups.every((it) => it.answer.component === answer.component && it.answer.message === answer.message))
    return answer;
  return {
    ...answer,
    message: `${worst.hosts.total === 1 ? `on ${worst.example.hostName || "the host"}, which has` : `among the ${plural(worst.hosts.total, "host")} with`} ${runs === "desired" ? "the desired" : "another"} configuration, ${answer.message}`,
  };
}
