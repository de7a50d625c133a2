/** Rollouts as the API shows them: list summaries and details. */
import type { z } from "zod";
import type { Rights } from "../../domain/access/rights.ts";
import type * as schemas from "../../domain/api-schemas/rollout.ts";
import { CONTROL_NAMES } from "../../domain/api-schemas/rollout.ts";
import { allowDown, type Share } from "../../domain/gitops/share.ts";
import { promotionWait, type Promotion } from "../../domain/promotion/promotion.ts";
import { controlButtons } from "../../domain/rollout/control-view.ts";
import { affectedHosts, type EffectFacts } from "../../domain/explain/describe-effect.ts";
import { advise, mayOf } from "../../domain/explain/advise-controls.ts";
import { countHosts, deriveStatus } from "../../domain/explain/rollout-status.ts";
import { describeForecast } from "../../domain/data-flow/gate/forecasts.ts";
import { isDelayedBy, withServerWait, type ServerWait } from "../../domain/explain/server-wait.ts";
import { groupCauses, type CauseGroup } from "../../domain/explain/explain-groups.ts";
import { isBaked, waveOutcome } from "../../domain/explain/wave-outcome.ts";
import { causeOfNoEvidence } from "../../domain/rollout/holds.ts";
import type { SignIn } from "../../domain/rollout/check-control.ts";
import { isFinalState } from "../../domain/rollout/phases.ts";
import { broughtBy, waitsForOf } from "../../domain/explain/state-cause.ts";
import { previewCounts, previewWaves, type MemberCounts } from "../../domain/rollout/waves.ts";
import { showWindow } from "../../domain/rollout/window/window-text.ts";
import type { Pool } from "../../store/database.ts";
import { readRolloutDelivery } from "../../store/delivery/rollout-delivery.ts";
import { readDrops } from "../../store/data-flow/accept-drops.ts";
import { readForecastResults } from "../../store/data-flow/forecasts.ts";
import { readWaveFlows } from "../../store/data-flow/wave-flow.ts";
import { readTroubles } from "../../store/rollout/host-watches.ts";
import { readSlots } from "../../store/rollout/slots.ts";
import { readWaveFacts, type WaveFacts } from "../../store/views/rollout-facts.ts";
import { readFromVersions, readOrigin } from "../../store/views/rollout-origin.ts";
import { readEnds, readWithoutRollbackTarget } from "../../store/views/rollout-groups.ts";
import { countUntouched } from "../../store/views/untouched-hosts.ts";
import type { RolloutDetail, RolloutSummary, WaveView } from "../../store/rollout/rollouts.ts";
import { readMembers } from "../../store/rollout/wave-hosts.ts";
import { readMeasured, readRolloutFreeze } from "../../store/rollout/window-gate.ts";
import { readServerWait } from "../../store/views/server-wait.ts";
import { findStalled, showStall } from "./show-stall.ts";
import { workflowIdOf } from "../../temporal/messages.ts";
import { showAnalysis } from "./show-analysis.ts";
import { keptText } from "../../domain/risks/kept-policies.ts";
import { showFreezes } from "./show-freezes.ts";
import { showUnresolved } from "./show-unresolved.ts";
import { showWindowTimes } from "./show-window.ts";
import { isPlainReason } from "../../domain/rollout/derive-state.ts";
import { showRolloutLoss } from "./show-queue-loss.ts";
import { showImpact } from "./show-services.ts";
import { signsOf } from "../../domain/problems/stopped-rollout.ts";
import { readStopped } from "../../store/problems/stopped-rollouts.ts";
import { showProblemsOf } from "./show-problems.ts";
import { approvalWarnings } from "../../domain/explain/approval-warnings.ts";

export type TemporalLinks = { uiUrl?: string; uiUpstream?: string; namespace: string };

/** A Temporal UI that this server serves itself is only for admins, so nobody else gets its address. */
export const linksFor = (links: TemporalLinks, { role }: Pick<Rights, "role">): TemporalLinks =>
  links.uiUpstream === undefined || role === "admin" ? links : { namespace: links.namespace };

type Summary = z.output<typeof schemas.rolloutSummary>;
type Detail = z.output<typeof schemas.rolloutDetail>;

type Context = Pick<ShownFor, "pool" | "temporalLinks" | "now">;

/** One after the other, so that a list with many stalled rollouts takes only one connection. */
export async function showSummaries(rollouts: readonly RolloutSummary[], at: Context): Promise<Summary[]> {
  const wait = await readServerWait(at.pool);
  const shown: Summary[] = [];
  const stalled = new Set(await findStalled(at.pool, rollouts));
  for (const it of rollouts)
    shown.push(stalled.has(it) ? await showSummary(it, at, wait) : showStored(it, at.temporalLinks, wait));
  return shown;
}

async function showSummary(
  it: RolloutSummary,
  { pool, temporalLinks, now }: Context,
  wait: ServerWait | undefined,
): Promise<Summary> {
  const stored = showStored(it, temporalLinks, wait);
  return stored.waitCode === undefined ? { ...stored, ...(await showStall(pool, it, now)) } : stored;
}

function showStored(it: RolloutSummary, links: TemporalLinks, wait: ServerWait | undefined): Summary {
  const workflowId = workflowIdOf(it);
  return {
    fleet: it.fleet,
    n: it.n,
    kind: it.kind,
    commit: it.commit,
    distribution: it.distribution,
    version: it.version,
    rev: it.rev,
    ...deriveStatus(it),
    since: it.stateAt.toISOString(),
    reason: it.reason,
    isReasonPlain: isPlainReason(it.reason, it.waveName),
    by: broughtBy(it),
    waitsFor: waitsFor(it),
    next: it.next && { what: it.next.what, at: it.next.at?.toISOString() ?? null },
    holds: showHolds(it),
    ending: it.ending,
    endedBy: it.endedBy,
    chosen:
      it.chosenBy === null
        ? null
        : { by: it.chosenBy, reason: it.chosenReason ?? "", at: (it.chosenAt ?? it.createdAt).toISOString() },
    run: it.run,
    wave: it.wave,
    waveName: it.waveName,
    waveCount: it.waveCount,
    total: it.total,
    counts: it.counts,
    back: it.back,
    regressed: it.regressed,
    unconfirmed: it.unconfirmed,
    notRolledBack: it.notRolledBack,
    createdAt: it.createdAt.toISOString(),
    startedAt: it.startedAt?.toISOString() ?? null,
    finishedAt: it.finishedAt?.toISOString() ?? null,
    workflowId,
    temporalUrl: temporalUrl(workflowId, links),
    ...showServerWait(it, wait),
  };
}

function showHolds({ holds, regressed }: RolloutSummary): Summary["holds"] {
  const partOf = causeOfNoEvidence(holds, regressed);
  return partOf === undefined || holds.no_evidence === undefined
    ? holds
    : { ...holds, no_evidence: { ...holds.no_evidence, partOf } };
}

function showServerWait(
  it: RolloutSummary,
  wait: ServerWait | undefined,
): Partial<Pick<Summary, "reason" | "isReasonPlain" | "waitsFor" | "waitCode">> {
  if (wait === undefined || !isDelayedBy(wait, it.state)) return {};
  if (wait === "restore_check" && it.counts.pending + it.counts.offered === 0) return {};
  return { reason: withServerWait(it.reason, wait), isReasonPlain: false, waitsFor: "server", waitCode: wait };
}

function waitsFor({ state, next, holds }: RolloutSummary): Summary["waitsFor"] {
  // The next step has no time only during a freeze without an end, which a user must lift.
  if (state === "waiting_window" && next?.at === null) return "person";
  return (state === "paused" ? promotionWait(holds)?.waitsFor : undefined) ?? waitsForOf(state);
}

/** Null if no Temporal UI is configured. */
const temporalUrl = (workflowId: string, { uiUrl, namespace }: TemporalLinks): string | null =>
  uiUrl === undefined
    ? null
    : `${uiUrl}/namespaces/${encodeURIComponent(namespace)}/workflows/${encodeURIComponent(workflowId)}`;

/** `principal`: the controls are checked as if that user sent them. */
export type ShownFor = { pool: Pool; temporalLinks: TemporalLinks; now: Date; principal: string; signIn: SignIn };

export async function showDetail(it: RolloutDetail, viewer: ShownFor): Promise<Detail> {
  const detail = await readDetail(it, viewer);
  const warnings = approvalWarnings(detail);
  return warnings === undefined ? detail : { ...detail, approvalWarnings: warnings };
}

async function readDetail(
  it: RolloutDetail,
  { pool, temporalLinks, now, principal, signIn }: ShownFor,
): Promise<Detail> {
  const [ends, noWayBack, byWave, window, slots, from, origin, frozen] = await Promise.all([
    readEnds(pool, it.fleet, it.n),
    // A catch-up has no rollback.
    it.kind === "catch_up" ? [] : readWithoutRollbackTarget(pool, it.fleet, it.n),
    readWaveFacts(pool, it, now),
    readWindow(pool, it, now),
    readSlots(pool, it),
    readFromVersions(pool, it.fleet, it.n),
    readOrigin(pool, it.commit),
    readRolloutFreeze(pool, it, now),
  ]);
  const expected = await expectedSizes(pool, it, byWave, now);
  const [flows, { allowances, hosts }] = [await readWaveFlows(pool, it), await readDrops(pool, it)];
  const untouched = await countUntouched(pool, it);
  const facts = { ...effectFacts(it, byWave, expected), untouched, drops: { allowances, hosts: hosts.length } };
  const buttons = controlButtons(it.control, facts, principal, signIn);
  const groups = groupCauses(ends, mayOf(it.control));
  return {
    ...(await showSummary(it, { pool, temporalLinks, now }, await readServerWait(pool))),
    policy: it.policy.name,
    ...(it.policy.kept !== undefined && it.kind === "change" && { keptGates: keptText(it.policy.kept) }),
    healthWaitMs: it.policy.healthWaitMs,
    onThreshold: it.policy.onThreshold,
    ...(it.finishedAt === null &&
      it.ending === null && { updatedOffline: (await readTroubles(pool, it))?.offline ?? 0 }),
    ...(await showAdvice(pool, it, groups, now)),
    ...(await showRolloutLoss(pool, it)),
    ...(await showFlowGate(pool, it)),
    ...(await showImpact(pool, it, allowances, flows)),
    window,
    ...(it.windowSkip !== null && { windowSkip: it.windowSkip }),
    promotion: it.promotion && showPromotion(it.promotion),
    freezes: showFreezes(frozen?.freezes ?? [], now),
    ...sumFacts(byWave),
    allowed: allowedOf(
      it.policy.threshold.rollout,
      Math.min(it.size, it.total - it.counts.cancelled - total(byWave, "offline")),
    ),
    maxConcurrent: slots.cap,
    from,
    origin,
    inFlight: affectedHosts(facts).inFlight,
    inFlightUntil: latest(byWave, "inFlightUntil")?.toISOString() ?? null,
    waves: it.waves.map((wave) => {
      const dataFlow = flows.get(wave.k);
      return {
        ...showWave(wave, it, byWave, expected.get(wave.k) ?? 0),
        ...showAnalysis(wave, it),
        ...(dataFlow && { dataFlow }),
      };
    }),
    controls: CONTROL_NAMES.flatMap((name) => buttons.filter((button) => button.name === name)),
    groups,
    ...(await showUnresolved(pool, it)),
    noWayBack,
  };
}

/**
 * A running rollout with more updated hosts omits `delivery`, which reads a row per host. Clients poll every second.
 */
const MAX_LIVE_HOSTS = 1_000;

async function readDelivery(pool: Pool, it: RolloutDetail): ReturnType<typeof readRolloutDelivery> {
  const { kind, state, counts } = it;
  const isBusy = (state === "running" || state === "rolling_back") && counts.succeeded > MAX_LIVE_HOSTS;
  return kind === "catch_up" || counts.succeeded === 0 || isBusy ? undefined : await readRolloutDelivery(pool, it);
}

async function showAdvice(
  pool: Pool,
  it: RolloutDetail,
  groups: readonly CauseGroup[],
  now: Date,
): Promise<Pick<Detail, "delivery" | "problems" | "advice">> {
  const delivery = await readDelivery(pool, it);
  const stopped = await readStopped(pool, it, { groups, delivery });
  return {
    ...(delivery && { delivery }),
    ...(await showProblemsOf(pool, stopped, now)),
    advice: advise(it.control, signsOf(stopped)),
  };
}

async function showFlowGate(pool: Pool, it: RolloutDetail): Promise<Pick<Detail, "checksDataFlow" | "forecasts">> {
  const forecasts = (await readForecastResults(pool, it)).map((one) => ({
    ...one,
    message: describeForecast(one, it.finishedAt !== null),
  }));
  return { checksDataFlow: it.policy.dataFlow !== undefined, ...(forecasts.length > 0 && { forecasts }) };
}

const showPromotion = ({ leader, status, reason, untilMs, override }: Promotion): Detail["promotion"] => ({
  leader,
  status,
  reason,
  until: untilMs === null ? null : new Date(untilMs).toISOString(),
  override,
});

function showWave(
  wave: WaveView,
  { approvals, policy, ending, kind, isEphemeral }: RolloutDetail,
  byWave: readonly WaveFacts[],
  expected: number,
): Detail["waves"][number] {
  const facts = sumFacts(byWave.filter((one) => one.wave === wave.k));
  const size =
    wave.startedAt === null
      ? (wave.size ?? expected)
      : Math.min(wave.size ?? expected, sumOf(wave) - wave.counts.cancelled - facts.offline);
  // The stored wave is cancelled only when the rollout has ended, which a rollback can take hours to do.
  const state = ending !== null && wave.state === "waiting_approval" ? "cancelled" : wave.state;
  const until = state === "waiting_approval" && wave.askedAt !== null ? policy.approvalTimeoutMs : null;
  const outcome = waveOutcome(wave, ending);
  const baked = wave.bakeMs > 0 ? isBaked(wave) : undefined;
  return {
    k: wave.k,
    name: wave.name,
    approval: wave.approval,
    approvals: approvals[String(wave.k)] ?? [],
    bakeMs: wave.bakeMs,
    state,
    ...(outcome !== undefined && { outcome }),
    ...(baked !== undefined && { isBaked: baked }),
    // Hosts keep joining a catch-up's only wave, and ephemeral hosts leave theirs.
    size:
      (kind === "catch_up" || (isEphemeral && wave.startedAt !== null)) && wave.size !== null ? sumOf(wave) : wave.size,
    expected,
    askedAt: wave.askedAt?.toISOString() ?? null,
    approvalUntil: until === null ? null : new Date((wave.askedAt?.getTime() ?? 0) + until).toISOString(),
    bakeUntil: wave.bakeUntil?.toISOString() ?? null,
    startedAt: wave.startedAt?.toISOString() ?? null,
    finishedAt: wave.finishedAt?.toISOString() ?? null,
    hosts: countHosts(wave),
    counts: wave.counts,
    back: wave.back,
    regressed: wave.regressed,
    unconfirmed: wave.unconfirmed,
    ...facts,
    allowed: allowedOf(policy.threshold.wave, size),
  };
}

const allowedOf = (share: Share | null, size: number): number | null =>
  share === null ? null : allowDown(share, size);

type Numbers = Pick<WaveFacts, "offline" | "failures" | "counted">;
const sumFacts = (all: readonly WaveFacts[]): Numbers => ({
  offline: total(all, "offline"),
  failures: total(all, "failures"),
  counted: total(all, "counted"),
});
const total = (all: readonly WaveFacts[], key: keyof Numbers | keyof MemberCounts | "noWayBack"): number =>
  all.reduce((sum, one) => sum + one[key], 0);
const latest = (all: readonly WaveFacts[], key: "inFlightUntil" | "retryFrom"): Date | undefined =>
  all.flatMap((one) => one[key] ?? []).toSorted((a, b) => b.getTime() - a.getTime())[0];

function effectFacts(
  it: RolloutDetail,
  byWave: readonly WaveFacts[],
  expected: ReadonlyMap<number, number>,
): EffectFacts {
  const wave = it.waves.find(({ name }) => name === it.control.waiting?.name);
  return {
    counts: it.counts,
    holds: it.holds,
    waiting: wave === undefined ? null : { name: wave.name, expected: expected.get(wave.k) ?? 0 },
    unsuccessful: it.control.unsuccessful,
    retryFrom: latest(byWave, "retryFrom")?.toISOString() ?? null,
    updated: it.control.updated,
    noWayBack: total(byWave, "noWayBack"),
    back: it.back,
    regressed: it.regressed,
  };
}

/** The size of each wave. For a wave that has not started, an estimate that includes hosts that cannot be updated. */
async function expectedSizes(
  pool: Pool,
  it: RolloutDetail,
  byWave: readonly WaveFacts[],
  now: Date,
): Promise<Map<number, number>> {
  const sizes = new Map(it.waves.map((wave) => [wave.k, sumOf(wave)]));
  const open = it.waves.filter(({ state }) => state === "pending" || state === "waiting_approval");
  if (isFinalState(it.state) || open.length === 0) return sizes;
  const last = it.waves.at(-1)?.k;
  const rules = open.map(({ k, upTo, selects }) => ({ k, upTo, selects, last: k === last }));
  const counts = {
    taken: total(byWave, "taken"),
    free: total(byWave, "free"),
    freeJoined: total(byWave, "freeJoined"),
  };
  const taken = rules.some(
    ({ selects, last }) => selects || (!last && (it.isEphemeral || total(byWave, "offline") > 0)),
  )
    ? previewWaves(rules, await readMembers(pool, it, now))
    : previewCounts(rules, counts);
  // A wave that restarts after a retry already has some of its targets.
  for (const [at, { k }] of open.entries()) sizes.set(k, (sizes.get(k) ?? 0) + (taken[at] ?? 0));
  return sizes;
}

const sumOf = ({ counts }: WaveView): number => Object.values(counts).reduce((sum, count) => sum + count, 0);

/** Null if the rollout has finished, or an operator skipped its window. */
async function readWindow(pool: Pool, it: RolloutDetail, now: Date): Promise<Detail["window"]> {
  if (isFinalState(it.state) || it.windowSkip !== null) return null;
  return showWindowTimes(showWindow(it.policy, await readMeasured(pool, it), now.getTime()));
}
