/** What the data flow gate will do with a change. The gate's own functions decide, and any doubt gives `unknown`. */
import type { GatePrediction, MeasuredFleet } from "../../api-schemas/gate-prediction.ts";
import { rowOf } from "../../collector/id.ts";
import { quoteName, shortList } from "../../plural.ts";
import { isLimiter, isLocalExporter, warmsUp } from "../components.ts";
import type { RuleName } from "../finding.ts";
import { hadTraffic, wasFailing } from "../gate/baseline.ts";
import { decideOnRemovals, pendingRemovals, type StreamState } from "../gate/carriers.ts";
import type { FlowChange } from "../gate/flow-change.ts";
import { hasResult, isStop } from "../gate/flow-check.ts";
import { ALMOST_ALL, largest, serviceDrop, type Allowance, type FlowPolicy } from "../gate/flow-policy.ts";
import { changeText, lossText } from "../gate/forecasts.ts";
import { decideOnQueues, queuesOf, strandAllowances, undrainedOf } from "../gate/stranded-queues.ts";
import { selectsServices } from "../gate/service-streams.ts";
import { serviceName } from "../services/counts.ts";
import { declarationsFor } from "./declarations.ts";
import { editedSelectors, rehearse, type Canary, type Rehearsal, type Stage } from "./rehearse.ts";

export type Outlook = Omit<Stage, "policy"> & {
  fleet: string;
  /** With the declarations that apply. Undefined without the gate. */
  policy: FlowPolicy | undefined;
  /** The changes and the touched streams of all waves. */
  changes: readonly FlowChange[];
  streams: readonly StreamState[];
  /** Some hosts of the first wave. */
  canaries: readonly Canary[];
  measured: MeasuredFleet | undefined;
};
type Gated = Outlook & Stage;
type Measured = MeasuredFleet["streams"][number];

const BY_CONFIGURATION: RuleName[] = ["blind_exporter", "no_metrics"];
/** The other rules read what no sample shows, such as a backend's answers. */
const BY_SAMPLE: RuleName[] = [
  ...BY_CONFIGURATION,
  "processor_drops",
  "output_fell",
  "output_grew",
  "forecast_missed",
  "service_silent",
  "service_unseen",
];

export const cannotTell = (reason: string): GatePrediction => ({ verdict: "unknown", reason, declarations: [] });

export const willStop = (it: GatePrediction | undefined): boolean => it?.verdict === "hold" || it?.verdict === "revert";

/** Undefined if the policy has no gate and nothing holds the rollout. */
export function predictGate(outlook: Outlook): GatePrediction | undefined {
  const [{ policy, canaries, changes, measured }, early] = [outlook, beforeRestart(outlook)];
  if (early !== undefined || policy === undefined) return early;
  if (canaries.length === 0 || !canaries.every(({ baseline }) => hadTraffic(baseline)))
    return cannotTell(
      `a host of the first wave reports no traffic${policy.onNoEvidence === "hold" ? ", and the gate holds a wave without evidence" : ""}`,
    );
  const gated = { ...outlook, policy };
  const blind = byConfiguration(gated);
  if (blind !== undefined) return blind;
  if (canaries.some(({ baseline }) => wasFailing(baseline))) return cannotTell("an exporter is failing already");
  if (canaries.some(({ baseline, history }) => baseline.run !== history.at(-1)?.run))
    return cannotTell("the first wave has reported too little since its last restart");
  // A host without reports has no known change, and gives the gate nothing to stop.
  const known = [...canaries.map((it) => it.change), ...changes.filter((it) => it.outputs.length > 0)];
  const [unseen] = known.flatMap((it) => onlyOnHost(it) ?? []);
  if (unseen !== undefined) return cannotTell(`only a host can show the effect of ${unseen}`);
  if (measured !== undefined && (measured.isComplete || measured.streams.length > 0)) return bySample(gated, measured);
  return known.some(({ outputs }) => outputs.some((it) => it.isTouched))
    ? cannotTell("the change edits a pipeline, and no sample of real data has measured all of its effect")
    : { verdict: "clear", basis: "configuration", reason: "the change edits no pipeline", declarations: [] };
}

function beforeRestart({ fleet, policy, changes, streams, nowMs }: Outlook): GatePrediction | undefined {
  const hosts = changes.map(({ abandoned = [] }) => {
    const rollouts = [{ queues: queuesOf([{ config: "", abandoned }]), gate: policy ?? null, resumed: [] }];
    // A queue without an input may be empty by then.
    return { name: "", queues: undrainedOf({ config: "", latest: null, rollouts }).filter((it) => it.isFed) };
  });
  const verdict = decideOnQueues(hosts, policy ? decideOnRemovals(streams, policy) : { is: "pass" }, nowMs);
  if (verdict.is !== "hold") return undefined;
  const allowances = policy ? [...pendingRemovals(streams, policy), ...strandAllowances(hosts)] : [];
  // Nothing has measured the share of a removed topic or connector.
  const entries = declarationsFor(
    fleet,
    allowances.filter(({ drop }) => drop === 1),
  );
  const declarations = entries.length === largest(allowances).length ? entries : [];
  return { verdict: "hold", basis: "configuration", isBeforeRestart: true, reason: verdict.reason, declarations };
}

function byConfiguration(at: Gated): GatePrediction | undefined {
  const mayApply = ({ change }: Canary): boolean =>
    change.turnsMetricsOff || change.outputs.some((it) => it.isChanged && it.after?.blind != null);
  const checks = at.canaries.every(mayApply)
    ? at.canaries.map((it) => rehearse(it, [], BY_CONFIGURATION, at).check)
    : [];
  if (checks[0] === undefined || !checks.every(hasResult)) return undefined;
  return { verdict: "hold", basis: "configuration", mayRevert: true, reason: checks[0].says, declarations: [] };
}

/** The part of a change whose effect depends on senders, backends, load or time. */
function onlyOnHost({
  isComplete,
  inputs,
  outputs,
  editedProcessors = [],
  turnsMetricsOff,
}: FlowChange): string | undefined {
  if (isComplete !== true) return "a new version or a first configuration";
  const ids = [
    ...[...inputs, ...outputs].flatMap(({ before, after, isEdited }) =>
      isEdited === true || before?.id !== after?.id ? ((after ?? before)?.id ?? []) : [],
    ),
    ...editedProcessors.filter((id) => isLimiter(id) || warmsUp(id) || rowOf("processors", id).buffer !== undefined),
    ...(turnsMetricsOff ? ["service.telemetry"] : []),
  ];
  return ids.length === 0 ? undefined : `the change to ${shortList([...new Set(ids)].map(quoteName))}`;
}

/** Live traffic differs from a sample by chance, and by this part of the effect. */
const DRIFT = 0.25;

function shifted(it: Measured, errors: number, drift: number): Measured {
  const share = Math.min(1, Math.abs(it.items));
  const by =
    errors * Math.sqrt((share * (1 - share)) / Math.max(1, it.records)) + drift * Math.min(share, 1 + it.items);
  const move = (change: number): number => Math.max(-1, change + by);
  return { ...it, items: it.items < 0 ? Math.min(0, move(it.items)) : move(it.items), bytes: move(it.bytes) };
}

/** A verdict must stay the same if the effect is somewhat smaller or larger than in the sample. */
function bySample(at: Gated, { streams, isComplete }: MeasuredFleet): GatePrediction {
  const run = (errors: number, drift: number): Rehearsal[] =>
    at.canaries.map((it) =>
      rehearse(
        it,
        streams.map((one) => shifted(one, errors, drift)),
        BY_SAMPLE,
        at,
      ),
    );
  const [exact, lost] = [run(0, 0), streams.flatMap((it) => unacceptedServices(it, at.policy))];
  const stops = exact.flatMap(({ check }) => check.findings?.filter(isStop) ?? []);
  const effect =
    streams
      .slice(0, MAX_NAMED)
      .map((it) => describeEffect(it, at))
      .join("; ") || "no volume changes";
  const blamed =
    stops.length === 0 ? [] : streams.filter(({ exporter }) => streams.length === 1 || !isLocalExporter(exporter));
  const declarations = declarationsFor(at.fleet, [...blamed.flatMap(allowancesFor), ...lost]);
  const result = (verdict: GatePrediction["verdict"], doubt?: string): GatePrediction => {
    return { verdict, basis: "sample", reason: `in the sample, ${effect}${doubt ? `; ${doubt}` : ""}`, declarations };
  };
  if (stops[0] !== undefined) {
    const all = [...exact, ...run(-3, -DRIFT), ...run(3, DRIFT)];
    if (!all.every(({ check, isLate }) => hasResult(check) && !isLate)) return result("unknown", NEAR_LIMIT);
    const { rule } = stops[0];
    const isRevert = all.every(
      ({ check }) => check.state === "regressed" && check.findings?.[0]?.rule === "output_fell",
    );
    if (rule === "forecast_missed")
      return { ...result("hold", "the declared forecast differs"), rule, mayRevert: true, declarations: [] };
    return isRevert ? { ...result("revert"), rule } : { ...result("hold"), rule, mayRevert: true };
  }
  if (lost.length > 0) return result("unknown", "the gate may not notice the lost service");
  if (!isComplete) return result("unknown", "the sample does not cover the whole change");
  if (exact.some(({ check }) => check.state !== "passed"))
    return result("unknown", "the first wave may give no evidence");
  const doubt = whyUnsettled(at, streams);
  if (doubt !== undefined) return result("unknown", doubt);
  const near = streams.length === 0 ? [] : [...run(-2, 0), ...run(2, 0)];
  return near.some(({ check }) => hasResult(check)) ? result("unknown", NEAR_LIMIT) : result("clear");
}

/** Why totals that the gate allows do not clear an edit that selects data. */
function whyUnsettled({ canaries }: Gated, streams: readonly Measured[]): string | undefined {
  const selecting = canaries.flatMap(({ change }) => change.outputs.filter((it) => selectsServices(it, change)));
  if (selecting.length > 0 && canaries.some(({ baseline }) => baseline.services !== undefined))
    return "the gate allows that total, and checks each service on the hosts";
  // A connector emits on its own schedule, which a sample does not have.
  const isDerived = ({ change }: Canary): boolean => change.outputs.some((it) => it.isTouched && it.after?.isDerived);
  if (canaries.some((it) => it.baseline.services !== undefined && isDerived(it)))
    return "only a host can show when a connector emits each service";
  const hasEffect = streams.some(({ items }) => changeText(items) !== "0%");
  return selecting.length > 0 && !hasEffect ? "the edit may select data that the sample lacks" : undefined;
}

const NEAR_LIMIT = "that is too near to what the gate allows";
const MAX_NAMED = 3;

const unacceptedServices = ({ exporter, signal, lostServices = [] }: Measured, policy: FlowPolicy): Allowance[] =>
  lostServices
    .map(serviceName)
    .filter((name) => serviceDrop(policy, { signal, name }, [exporter]) < 1)
    .map((component) => ({ of: "service", signal, component, drop: 1 }));

const allowancesFor = ({ exporter: component, signal, items, bytes }: Measured): Allowance[] => [
  ...(items < 0
    ? [{ of: "delivery", signal, component, drop: items > -1 ? Math.min(ALMOST_ALL, -items) : 1 } as const]
    : []),
  ...(Math.max(items, bytes) > 0 ? [{ of: "growth", signal, component, drop: Math.max(items, bytes) } as const] : []),
];

function describeEffect({ exporter, signal, items, bytes, lostServices }: Measured, { canaries }: Gated): string {
  const ids = [...new Set(canaries.flatMap(({ change }) => editedSelectors(change, signal, exporter)))];
  const amount = changeText(items) === "0%" ? `${changeText(bytes)} in size` : changeText(items);
  const cause = ids.length === 0 ? "" : ` behind ${shortList(ids.map(quoteName))}`;
  return `${lossText(lostServices, signal)}${signal} to ${quoteName(exporter)} change by ${amount}${cause}`;
}
