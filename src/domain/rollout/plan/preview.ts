/**
 * The plan as users read it before a merge: waves with counts, times, approvals, and the hosts that cannot be updated
 * or rolled back. The planner itself produces it, so the two cannot differ.
 */
import type { CarrierKind } from "../../executor/executors.ts";
import { lengthText } from "../../explain/explain-time.ts";
import { keptText } from "../../risks/kept-policies.ts";
import { compareVersions } from "../../updater/version.ts";
import { describeHolds } from "../blockers.ts";
import type { FlowPreview } from "../../data-flow/gate/preview-flow.ts";
import { capOf } from "../offer-queues.ts";
import { NOTHING_MEASURED } from "./estimate-host.ts";
import { analysisMs, checksOf } from "../analysis/checks.ts";
import { estimateWaves } from "./estimate.ts";
import { isHeld, withoutHold, type Attribution, type Holds } from "../holds.ts";
import { refuseOffer, type OfferHost, type Refusal } from "../attempt/check-offer.ts";
import { isBlockedChange, planFleet, type FleetPlan, type LeftOut, type PlanTarget } from "./plan.ts";
import type { PlanInput } from "./plan-input.ts";
import { withoutDeparted } from "./plan-target.ts";
import { passGates, revertPolicy, type Approval, type FrozenPolicy } from "../policy.ts";
import { assignWaves, type Member, type WaveRule } from "../waves.ts";
import { showWindow, type WindowShown } from "../window/window-text.ts";

export type PreviewHost = OfferHost & {
  connected: boolean;
  /** The state of the desired version's artifact for this platform. Null if it has not been fetched yet. */
  artifactState: string | null;
};
export type PreviewInput = {
  plan: PlanInput;
  policy: FrozenPolicy;
  distribution: string | null;
  version: string | null;
  /** The facts that decide whether a host can get an offer. Undefined if its agent has just been removed. */
  hostOf: (uid: string) => PreviewHost | undefined;
  /** Why the fleet's change is blocked. */
  held: { n: number | null; because: string } | null;
  /** Who revoked the desired release, and why. Null if it is not revoked. */
  revoked: Attribution | null;
  /** The active rollout is updating or reverting some host. */
  hasHostsInFlight: boolean;
  /** The kind of executor that installs the version. Default: the updater. */
  carrier?: CarrierKind;
  /** The preview of the fleet that this one follows. */
  leader?: Pick<FleetPreview, "version" | "endsMs"> | undefined;
  /** For each host, the streams that it would test. */
  tests?: ReadonlyMap<string, readonly string[]>;
  nowMs: number;
};
export type PreviewWave = {
  k: number;
  name: string;
  approval: Approval;
  bakeMs: number;
  size: number;
  /** How many of the wave's hosts are offline now. */
  offline: number;
  startsMs: number | null;
  endsMs: number | null;
  hosts: string[];
};
export type Outcome = "rollout" | "supersedes" | "waits" | "held" | "nothing";
export type FleetPreview = {
  fleet: string;
  version: string | null;
  policy: string;
  outcome: Outcome;
  because: string;
  /** Null if that depends on the state in which an active rollout leaves its hosts. */
  startsRollout: boolean | null;
  isRevert?: boolean;
  targets: PlanTarget[];
  up: number;
  down: number;
  configs: number;
  waves: PreviewWave[];
  maxConcurrent: number;
  startsMs: number | null;
  endsMs: number | null;
  /** The maintenance window that is open, or else the next one. Null if the policy has none. */
  window: WindowShown | null;
  /** The fleet that this one follows. Null if the rollout does not wait for promotion. */
  follows: { fleet: string; soakMs: number } | null;
  withoutWayBack: PlanTarget[];
  /** Absent if there are no data flow warnings. */
  dataFlow?: FlowPreview;
  refused: (Refusal & { host: string; hostName: string })[];
  leftOut: LeftOut[];
  joiners: number;
  catchUp: number;
  held: { n: number | null; because: string } | null;
  /** Set if the desired release is revoked, in which case the rollout starts held. */
  revoked: Attribution | null;
};

export function previewFleet(asked: PreviewInput): FleetPreview {
  const now = planFleet(asked.plan);
  const { outcome, because, follows, startsRollout = outcome === "rollout" } = evaluateOutcome(asked, now);
  const { targets: all = [], holds = {}, isRevert = false } = follows.action.do === "create" ? follows.action : {};
  const targets = withoutDeparted(all, asked.plan.hosts);
  const input = isRevert ? { ...asked, policy: revertPolicy(asked.policy) } : asked;
  const refused = targets.flatMap((target) => {
    const why = whyNotOffered(input, target);
    return why === undefined ? [] : [{ host: target.host, hostName: target.hostName, ...why }];
  });
  const cap = capOf(
    input.policy.maxConcurrent,
    input.plan.hosts.filter(({ isConnected = true }) => isConnected).length,
  );
  const leader = holds.promotion === undefined ? null : (input.plan.follows ?? null);
  const promotedMs = leader === null ? 0 : (input.leader?.endsMs ?? -Infinity) + leader.soakMs;
  const waves = wavesOf(
    { ...input, nowMs: Math.max(input.nowMs, promotedMs) },
    targets,
    new Set(refused.map(({ host }) => host)),
    cap,
  );
  // A host that has the change already is a target only to be watched.
  const runs = new Map(input.plan.hosts.map(({ uid, is }) => [uid, is]));
  const moves = targets.filter(({ host, toVersion }) => toVersion !== null && toVersion !== runs.get(host)?.version);
  const down = moves.filter(isDown).length;
  const kept = input.policy.kept === undefined || targets.length === 0 ? [] : [keptText(input.policy.kept)];
  return {
    fleet: input.plan.fleet,
    ...(isRevert && { isRevert }),
    version: input.version,
    policy: input.policy.name,
    outcome,
    startsRollout,
    because: [because, ...describeWaits(input, holds, moves.length > 0), ...kept].join("; "),
    targets,
    up: moves.length - down,
    down,
    configs: targets.filter(({ host, toConfig }) => toConfig !== null && toConfig !== runs.get(host)?.config).length,
    waves,
    maxConcurrent: cap,
    // It is unknown when a revoked release will be allowed again, so its waves have no times either.
    startsMs: waves.find(({ size }) => size > 0)?.startsMs ?? null,
    endsMs: waves.findLast(({ size }) => size > 0)?.endsMs ?? null,
    window: showWindow(input.policy, NOTHING_MEASURED, input.nowMs),
    follows: leader && { fleet: leader.fleet, soakMs: leader.soakMs },
    withoutWayBack: targets.filter(({ wayBack }) => wayBack !== "yes"),
    refused,
    leftOut: withoutDeparted(follows.leftOut, asked.plan.hosts).filter(({ code }) => code !== "awaiting_first_host"),
    joiners: now.joiners.length,
    catchUp: follows.catchUp.length + follows.followers,
    held: outcome !== "held" ? null : follows.hold === null ? input.held : { n: null, because: follows.hold },
    revoked: moves.length > 0 ? input.revoked : null,
  };
}

function describeWaits(
  { plan: { follows }, leader, version }: PreviewInput,
  holds: Holds,
  movesVersion: boolean,
): string[] {
  const others = withoutHold(holds, "promotion");
  const paused = isHeld(others) ? [`the rollout starts paused (${describeHolds(others)})`] : [];
  if (holds.promotion === undefined || follows == null) return paused;
  const { fleet, soakMs } = follows;
  const differs = movesVersion && leader !== undefined && leader.version !== version;
  return [
    ...paused,
    `it waits until fleet ${fleet} has finished its rollouts and stayed healthy for ${lengthText(soakMs)}`,
    ...(differs ? [`${fleet} is not set to ${version ?? ""}, so it must have soaked that version before`] : []),
  ];
}

const isDown = ({ fromVersion, toVersion }: PlanTarget): boolean =>
  fromVersion !== null && toVersion !== null && compareVersions(toVersion, fromVersion) < 0;

/**
 * Returns what happens now, and the plan that follows. An active rollout must end first, so that plan cannot know how
 * far it gets.
 */
function evaluateOutcome(
  { plan, held, hasHostsInFlight }: PreviewInput,
  now: FleetPlan,
): { outcome: Outcome; because: string; follows: FleetPlan; startsRollout?: boolean | null } {
  const { action } = now;
  if (action.do === "create")
    return { outcome: "rollout", because: "the commit changes the desired state", follows: now };
  const isNew = now.changeKey !== plan.state.plannedKey;
  const first = plan.active?.n ?? plan.awaits ?? null;
  if (first !== null && isNew) {
    const after = planFleet({
      ...plan,
      active: null,
      awaits: null,
      hosts: plan.hosts.map((host) => ({ ...host, isTarget: false, openIn: "none" })),
    });
    const isSuperseded = action.do === "supersede";
    const mayOffer = !isSuperseded && (plan.active?.ending ?? "rollback") === "rollback";
    const startsRollout = startsAfter(plan, after, mayOffer || hasHostsInFlight);
    const ends = `rollout ${first} ${isSuperseded ? "stops making offers" : "must end first"}`;
    const because = `${ends}, then ${describeSequel(after, startsRollout)}`;
    return { outcome: isSuperseded ? "supersedes" : "waits", because, follows: after, startsRollout };
  }
  const because = action.do === "nothing" ? action.because : "";
  if (now.hold !== null) return { outcome: "held", because, follows: now };
  if (!isNew && isBlockedChange(plan.newest, now.changeKey))
    return { outcome: "held", because: held?.because ?? because, follows: now };
  return { outcome: "nothing", because, follows: now };
}

/** While hosts still change, the next report can give a revert its first target, or take away its last one. */
function startsAfter({ hosts }: PlanInput, { action, hold }: FleetPlan, mayHostsChange: boolean): boolean | null {
  if (!mayHostsChange || hold !== null) return action.do === "create";
  if (action.do !== "create") return null;
  const open = new Set(hosts.flatMap(({ uid, openIn }) => (openIn === "none" ? [] : uid)));
  return action.isRevert && action.targets.every(({ host }) => open.has(host)) ? null : true;
}

function describeSequel({ hold }: FleetPlan, startsRollout: boolean | null): string {
  if (hold !== null) return `the change is blocked: ${hold}`;
  if (startsRollout === null) return "a rollout starts only if hosts are left with another state";
  return startsRollout ? "this change starts" : "no host needs a rollout";
}

function whyNotOffered(
  { hostOf, distribution, carrier = "updater" }: PreviewInput,
  target: PlanTarget,
): Refusal | undefined {
  const host = hostOf(target.host);
  if (host === undefined) return undefined;
  const refusal = refuseOffer(host, { version: target.toVersion, config: target.toConfig }, distribution, carrier);
  if (refusal !== undefined || target.toVersion === null || host.artifactState !== "failed") return refusal;
  return {
    code: "artifact_incomplete",
    message: `the archive of ${target.toVersion} for this platform is unavailable`,
  };
}

function wavesOf(
  { policy, plan, hostOf, revoked, tests, nowMs }: PreviewInput,
  targets: readonly PlanTarget[],
  out: ReadonlySet<string>,
  cap: number,
): PreviewWave[] {
  if (targets.length === 0) return [];
  const rules = policy.waves.map(({ upTo, selector }, k): WaveRule => ({
    k,
    upTo,
    selects: selector !== null,
    last: k === policy.waves.length - 1,
  }));
  const members = targets.map(({ host, matches }, ord): Member => ({
    host,
    ord,
    matches,
    joined: false,
    tests: tests?.get(host),
    isOffline: hostOf(host)?.connected === false,
    state: out.has(host) ? "out" : "free",
  }));
  const picked = assignWaves(rules, members);
  const sizes = policy.waves.map((wave, k) => ({ ...wave, size: picked[k]?.length ?? 0 }));
  for (const [k, wave] of sizes.entries()) {
    const next = sizes[k + 1];
    if (wave.size === 0 && next !== undefined) Object.assign(next, passGates(wave, next));
  }
  const domains = new Map(plan.hosts.map(({ uid, failureDomain }) => [uid, failureDomain]));
  const timed = sizes.map(({ size, bakeMs }, k) => {
    const checks = checksOf(policy.waves, k, (earlier) => sizes[earlier]?.size === 0);
    // Each failure domain takes whole batches.
    const groups = [...Map.groupBy(picked[k] ?? [], (host) => domains.get(host)).values()];
    const slots = groups.reduce((sum, { length }) => sum + Math.ceil(length / cap) * cap, 0);
    return {
      size: groups.length > 1 && policy.spacingMs === 0 ? slots : size,
      bakeMs: Math.max(bakeMs, analysisMs(checks)),
    };
  });
  const times = revoked === null ? estimateWaves(policy, timed, cap, nowMs) : [];
  return sizes.map(({ name, approval, bakeMs }, k) => {
    const hosts = picked[k] ?? [];
    const offline = hosts.filter((host) => hostOf(host)?.connected === false).length;
    const { startsMs = null, endsMs = null } = times[k] ?? {};
    return { k, name, approval, bakeMs, size: hosts.length, offline, startsMs, endsMs, hosts };
  });
}
