/** Runs a recording through the updater's reporter and the gate, as the canary of a rollout with the starter policy. */
import { readFileSync } from "node:fs";
import { parse } from "yaml";
import { RULES } from "../../src/domain/data-flow/rules/table.ts";
import { trafficKeys } from "../../src/domain/data-flow/streams.ts";
import type { FlowSample } from "../../src/domain/data-flow/summary.ts";
import { topologyOf } from "../../src/domain/data-flow/topology.ts";
import { dataFlow, gateOf } from "../../src/domain/gitops/kinds/data-flow.ts";
import { rolloutPolicySpec } from "../../src/domain/gitops/kinds/rollout-policy.ts";
import type { GateVerdict } from "../../src/domain/rollout/verdict.ts";
import { baselineOf, NO_BASELINE } from "../../src/domain/data-flow/gate/baseline.ts";
import {
  carriersOf,
  decideOnKept,
  decideOnRemovals,
  hostsToKeep,
  trafficOf,
  type StreamState,
  type Traffic,
  type UnchangedHost,
} from "../../src/domain/data-flow/gate/carriers.ts";
import { checkHost } from "../../src/domain/data-flow/gate/check-host.ts";
import { lookbackMs, watchEveryMs } from "../../src/domain/data-flow/gate/timing.ts";
import { changeBetween, type FlowChange } from "../../src/domain/data-flow/gate/flow-change.ts";
import { startCheck, type FlowCheck, isSettled, isUndecided } from "../../src/domain/data-flow/gate/flow-check.ts";
import {
  declaredAllowances,
  freezeFlowPolicy,
  reportEveryMs,
  type FlowPolicy,
} from "../../src/domain/data-flow/gate/flow-policy.ts";
import { decideOnQueues, queuesOf, undrainedOf } from "../../src/domain/data-flow/gate/stranded-queues.ts";
import { encodeReport } from "../../src/domain/data-flow/wire.ts";
import { streamsOf } from "../../src/domain/data-flow/gate/touched-streams.ts";
import { valueAt } from "../../src/domain/value-at.ts";
import { createFollower } from "./follow-services.ts";
import { LinkedHosts } from "./linked-hosts.ts";
import type { Recording } from "./recording.ts";
import { ReplayedHost } from "./replayed-host.ts";
import { durationMs } from "../../src/domain/gitops/duration.ts";
import {
  openStreams,
  selectedSignals,
  serviceStreams,
  withServices,
} from "../../src/domain/data-flow/gate/service-streams.ts";
import { serviceKey } from "../../src/domain/data-flow/services/result.ts";

const STARTER_FILE = new URL("../../examples/starter/policies/careful.yaml", import.meta.url);
const STARTER_SPEC = rolloutPolicySpec.parse(valueAt(parse(readFileSync(STARTER_FILE, "utf8")), ["spec"]));
const STARTER = gateOf(STARTER_SPEC);
const HEALTH_WAIT_MS = durationMs(STARTER_SPEC.healthWait);
export const STARTER_BAKE_MS = durationMs(STARTER_SPEC.waves[0]?.bake ?? "0s");
const STEP_MS = 500;

/**
 * The outcome is `held` if the gate held the rollout at any time. `isStopped` is false if that hold was lifted again.
 * `stopMs` is the time of the first hold or revert.
 */
export type Verdict = {
  outcome: "passed" | "no evidence" | "held" | "reverted";
  isStopped: boolean;
  stopMs: number | null;
  says: string;
  /** The row of the rule table that decided, or the hold that needs no rule. Empty without a stop. */
  rule: string;
};
type Stop = Pick<Verdict, "says" | "rule"> & { stopMs: number };

const held = (stop: Stop): Verdict => ({ outcome: "held", isStopped: true, ...stop });
export const nameOf = ({ rule, test }: { rule: string; test: string }): string => `${rule}.${test}`;
const stopOf = ({ says, findings = [] }: FlowCheck, stopMs: number): Stop => ({
  stopMs,
  says,
  rule: findings.map(nameOf)[0] ?? "",
});

/** What a replay needs. `isUpgrade`: the change is a new version. `bakeMs`: the wave ends this long after the host's first verdict. */
export type Scene = Pick<
  Recording,
  "before" | "after" | "startedMs" | "endMs" | "canary" | "controls" | "busy" | "next" | "dataFlow"
> & {
  isUpgrade?: boolean;
  bakeMs?: number;
};

function policyOf(recording: Scene): FlowPolicy {
  const policy = freezeFlowPolicy(dataFlow.parse({ ...STARTER, ...recording.dataFlow }));
  return { ...policy, allowances: [...policy.allowances, ...declaredAllowances(policy, "", [])] };
}

/** What the server knows when the rollout starts. */
export function beforeChange(recording: Scene, phase = 0) {
  const policy = policyOf(recording);
  const canary = new ReplayedHost(recording.canary, phase);
  const others = recording.controls.map((it) => new ReplayedHost(it, phase));
  for (const host of [canary, ...others]) host.advance(0);
  const change = changeBetween(topologyOf(recording.before), topologyOf(recording.after), recording.isUpgrade !== true);
  const services = serviceStreams(
    selectedSignals([change]),
    [canary, ...others].flatMap(({ samples }) => samples.slice(-1)),
  );
  const before = trafficOf([...streamsOf([change]), ...services], asUnchanged([canary, ...others]), EPOCH_MS);
  return { policy, canary, others, change, before };
}

/** `phase`: the updaters start that many readings later, which shifts their reports within the minute. */
export function replay(recording: Scene, phase = 0, rules = RULES): Verdict {
  const { policy, canary, others, change, before } = beforeChange(recording, phase);
  const removal = awaitQueues(canary, change, policy, decideOnRemovals(before.streams, policy));
  if (removal.is === "hold") return held({ stopMs: 0, says: removal.reason, rule: "before any restart" });
  const linked = new LinkedHosts(recording, change, others, phase);
  const { check, hold } = checkCanary(recording, { canary, others, linked, policy, rules });
  if (check.state === "regressed") return { ...held(stopOf(check, hold?.stopMs ?? 0)), outcome: "reverted" };
  if (hold !== undefined && isHeld(check)) return held(hold);
  const last = holdForLastHost(untestedAfter(before, check, policy), others, recording.endMs);
  if (last.is === "hold") return held({ stopMs: recording.endMs, says: last.reason, rule: "last delivering host" });
  const { busy, ...rest } = recording;
  // A selector has forced an idle canary, so the next wave begins with a host that has the traffic.
  if (busy !== undefined && hold === undefined && untestedAfter(before, check, policy).length > 0) {
    const next = replay({ ...rest, canary: busy, startedMs: busy.startedMs }, phase, rules);
    return { ...next, stopMs: next.stopMs === null ? null : recording.endMs + next.stopMs };
  }
  if (hold !== undefined) return { ...held(hold), isStopped: false };
  const outcome = check.state === "no_evidence" || check.state === "checking" ? "no evidence" : "passed";
  return { outcome, isStopped: false, stopMs: null, says: check.says, rule: "" };
}

function awaitQueues(
  { samples }: ReplayedHost,
  change: FlowChange,
  gate: FlowPolicy,
  otherwise: GateVerdict,
): GateVerdict {
  const last = samples.at(-1);
  if (last === undefined) return otherwise;
  const queues = undrainedOf({
    config: "",
    latest: { report: encodeReport(last), atMs: last.atMs },
    rollouts: [{ queues: queuesOf([{ config: "", abandoned: change.abandoned ?? [] }]), gate, resumed: [] }],
  });
  return decideOnQueues([{ name: "canary", queues }], otherwise, 0);
}

/** Added to the recorded times, which are around 0, because 0 means "never" in a host's `active`. */
const EPOCH_MS = 1e12;
const asUnchanged = (hosts: readonly ReplayedHost[]): UnchangedHost[] =>
  hosts.map(({ samples }, at) => {
    const own = samples.map((it) => ({ ...it, atMs: EPOCH_MS + it.atMs }));
    const active = Object.fromEntries(own.flatMap((it) => trafficKeys(it).map((key) => [key, it.atMs / 1000])));
    return withServices({ host: `host ${at}`, active }, own.at(-1));
  });

function untestedAfter(
  { streams }: Traffic,
  { delivered = [], services = [] }: FlowCheck,
  policy: FlowPolicy,
): StreamState[] {
  const states = new Map(services.map((it) => [serviceKey(it), it.state]));
  const marked = streams.map((it): StreamState => (states.get(it.key) === "moved" ? { ...it, hasMoved: true } : it));
  return openStreams(marked, policy).filter(
    ({ key }) => !delivered.includes(key) && !["delivered", "ended"].includes(states.get(key) ?? ""),
  );
}

/**
 * Evaluates the gate for a next wave with all remaining hosts. It can hold only for a stream that the canary has not
 * delivered and that at most one other host carries.
 */
function holdForLastHost(
  untested: readonly StreamState[],
  others: readonly ReplayedHost[],
  nowMs: number,
): GateVerdict {
  const hosts = asUnchanged(others);
  const streams = untested.map((it) => ({ ...it, carriers: carriersOf(it, hosts, EPOCH_MS + nowMs) }));
  const kept = hostsToKeep(
    { streams, hasChanged: true, unchanged: hosts.length },
    hosts.map(({ host }) => host),
  );
  const lone = streams.flatMap((it) => {
    const host = kept.get(it.key);
    return host === undefined || it.carriers.length > 1 ? [] : { ...it, host, hostName: host };
  });
  return decideOnKept(lone, 0);
}

const isHeld = ({ state }: FlowCheck): boolean => state === "backend" || state === "unconfirmed";

type Rollout = {
  canary: ReplayedHost;
  others: ReplayedHost[];
  linked: LinkedHosts;
  policy: FlowPolicy;
  rules: typeof RULES;
};

/** Runs until the end of the recording, or the canary's revert. `hold` describes the first hold or revert. */
function checkCanary(
  { startedMs, endMs, bakeMs = Infinity }: Scene,
  { canary, others, linked, policy, rules }: Rollout,
): { check: FlowCheck; hold: Stop | undefined } {
  const [{ change }, watched] = [linked, [...others, ...linked.readers]];
  const baseline = linked.addBaselines(baselineOf(canary.samples, 0) ?? NO_BASELINE, canary.samples);
  let check = startCheck(baseline, undefined);
  const comparisonHosts = others.flatMap((host) => {
    const own = baselineOf(host.samples, 0);
    return own === undefined ? [] : { host, baseline: own };
  });
  const forMs = lookbackMs(policy, baseline, change);
  const fixed = { baseline, change, policy, offeredMs: 0, changedMs: startedMs, isWaived: false };
  let hold: Stop | undefined;
  canary.reporter.noteChange(0);
  const followServices = createFollower([canary, ...others], selectedSignals([change]));
  let bakedMs = Infinity;
  for (let nowMs = startedMs; nowMs <= endMs && check.state !== "regressed";) {
    // A held rollout would have changed no further host.
    if (isHeld(check) && others.some(({ changedMs }) => changedMs > 0 && changedMs <= nowMs)) break;
    for (const host of [canary, ...watched]) host.advance(nowMs);
    const recent = ({ samples }: ReplayedHost): FlowSample[] => samples.filter(({ atMs }) => atMs > nowMs - forMs);
    const all = comparisonHosts.map((it) => ({
      ...it,
      isChanged: it.host.changedMs <= nowMs,
      samples: recent(it.host),
    }));
    const compared = all.filter(({ isChanged }) => !isChanged || all.every((it) => it.isChanged));
    const facts = { ...fixed, check, nowMs, samples: recent(canary), comparisonHosts: compared };
    const lastSeen = baseline.services && followServices(nowMs);
    const checked = checkHost({ ...linked.addReports(facts, recent), lastSeen }, rules);
    ({ check } = checked);
    if (isHeld(check) || check.state === "regressed") hold ??= stopOf(check, nowMs);
    if (check.state !== "checking") bakedMs = Math.min(bakedMs, Math.max(nowMs, startedMs + HEALTH_WAIT_MS) + bakeMs);
    // A hold that has lasted for another whole bake does not lift by chance any more.
    // A wave does not end while its only host has no verdict.
    if (!isUndecided(check.state) && nowMs >= (isSettled(check.state) ? bakedMs : bakedMs + bakeMs)) break;
    if (checked.isWatched) canary.watch(nowMs, watchEveryMs(policy, forMs));
    if (checked.isWatched) for (const host of watched) host.watch(nowMs, reportEveryMs(policy));
    nowMs = Math.max(checked.nextMs, nowMs + STEP_MS);
  }
  return { check, hold };
}
