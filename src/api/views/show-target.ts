/** One target as the API shows it: its phase, what it waits for or why it ended, and all its attempts. */
import type { z } from "zod";
import { isFailureClass } from "../../domain/brand.ts";
import type { attempt, target, targetDetail } from "../../domain/api-schemas/rollout.ts";
import { withRefusal } from "../../domain/explain/explain-refused-target.ts";
import type { Explained, ExplainRollout } from "../../domain/explain/explain-situation.ts";
import { explainTarget } from "../../domain/explain/explain-target.ts";
import type { Admission } from "../../domain/rollout/admission/admit.ts";
import { readAdmissions } from "../../store/admission/admitted-hosts.ts";
import type { Db } from "../../store/database.ts";
import { adviseControls, mayOf } from "../../domain/explain/advise-controls.ts";
import type { AttemptView, RolloutDetail, TargetView, RolloutRow } from "../../store/rollout/rollouts.ts";
import type { TargetOffer } from "../../store/views/target-offers.ts";
import { readRolloutFreeze } from "../../store/rollout/window-gate.ts";

/** The rollout fields needed to explain a target. */
export const explainedRollout = (it: RolloutDetail): ExplainRollout => ({
  fleet: it.fleet,
  n: it.n,
  kind: it.kind,
  state: it.state,
  reason: it.reason,
  next: it.next && { what: it.next.what, atMs: it.next.at?.getTime() ?? null },
  holds: it.holds,
  ending: it.ending,
  wave: it.wave,
  waves: it.waves,
  healthWaitMs: it.policy.healthWaitMs,
  may: mayOf(it.control),
  advised: adviseControls(it.control),
  artifacts: it.artifacts,
});

/** Like `explainedRollout`, with the active freeze. */
export const readExplainedRollout = async (db: Db, it: RolloutDetail, now: Date): Promise<ExplainRollout> => ({
  ...explainedRollout(it),
  frozen: await readRolloutFreeze(db, it, now),
});

type ShownTarget = TargetView & { admission?: Admission | undefined };

/** Adds the rollout engine's admission decision to each pending or offered target. It explains why the host waits. */
export async function withAdmissions(
  db: Db,
  rollout: RolloutRow,
  targets: readonly TargetView[],
  now: Date,
): Promise<ShownTarget[]> {
  const waiting = targets.flatMap((it) => (["pending", "offered"].includes(currentOf(it).phase) ? it.host : []));
  const admissions = await readAdmissions(db, rollout, waiting, now);
  return targets.map((it) => ({ ...it, admission: admissions.get(it.host) }));
}

/** Explains the target's latest attempt in sentences for users. */
export function explainRow(it: ShownTarget, rollout: ExplainRollout, now: Date): Explained {
  const current = currentOf(it);
  const stepBack = current.offeredAt === null ? null : (current.stepBack ?? null);
  const explained = explainTarget({
    admission: it.admission,
    target: { ...it, ...stepBack },
    attempt: {
      ...current,
      sinceMs: current.since.getTime(),
      deadlineMs: current.deadlineAt?.getTime() ?? null,
      notBeforeMs: current.notBefore?.getTime() ?? null,
      healthFromMs: current.healthFrom?.getTime() ?? null,
      failureClass: isFailureClass(current.failureClass) ? current.failureClass : null,
    },
    rollout,
    host:
      it.lastSeenAt === null
        ? null
        : {
            connected: it.connected,
            lastSeenMs: it.lastSeenAt.getTime(),
            version: it.version,
            healthy: it.healthy,
            isArtifactLost: it.isArtifactLost,
          },
    nowMs: now.getTime(),
  });
  return stepBack === null
    ? explained
    : {
        ...explained,
        what: `the host first returns to ${stepBack.toVersion ?? ""}, so that this change stays reversible: ${explained.what}`,
      };
}

export function currentOf({ host, attempts }: TargetView): AttemptView {
  const current = attempts.at(-1);
  if (current === undefined) throw new Error(`target ${host} has no attempt`);
  return current;
}

export const showNext = (next: Explained["next"]) =>
  next && { what: next.what, at: next.atMs === null ? null : new Date(next.atMs).toISOString() };

export function showTarget(it: ShownTarget, rollout: ExplainRollout, now: Date): z.output<typeof target> {
  const current = currentOf(it);
  const { what, next, waitsFor, todo } = withRefusal(explainRow(it, rollout, now), {
    ...it,
    failureClass: current.failureClass,
    mayRetry: rollout.may("retry"),
  });
  return {
    host: it.host,
    hostName: it.hostName,
    ord: it.ord,
    wave: it.wave,
    fromVersion: it.fromVersion,
    toVersion: it.toVersion,
    fromConfig: it.fromConfig,
    toConfig: it.toConfig,
    wayBack: it.wayBack,
    connected: it.connected,
    runs: it.version,
    phase: current.phase,
    since: current.since.toISOString(),
    why: what,
    next: showNext(next),
    waitsFor,
    todo,
    ...(it.flow != null && { dataFlow: it.flow }),
    ...(it.admission?.is === "waits" && { waitCode: it.admission.code }),
    attempts: it.attempts.map(showAttempt),
  };
}

export const showTargetDetail = (
  it: ShownTarget,
  offers: readonly TargetOffer[],
  rollout: ExplainRollout,
  now: Date,
): z.output<typeof targetDetail> => ({
  ...showTarget(it, rollout, now),
  offers: offers.map((offer) => ({
    ...offer,
    openedAt: offer.openedAt.toISOString(),
    sentAt: offer.sentAt?.toISOString() ?? null,
    closedAt: offer.closedAt?.toISOString() ?? null,
  })),
});

const showAttempt = (it: AttemptView): z.output<typeof attempt> => ({
  attempt: it.attempt,
  direction: it.direction,
  wave: it.wave,
  phase: it.phase,
  since: it.since.toISOString(),
  deadlineAt: it.deadlineAt?.toISOString() ?? null,
  notBefore: it.notBefore?.toISOString() ?? null,
  offeredAt: it.offeredAt?.toISOString() ?? null,
  finishedAt: it.finishedAt?.toISOString() ?? null,
  failureClass: isFailureClass(it.failureClass) ? it.failureClass : null,
  code: it.code,
  error: it.error,
  steps: it.steps,
});
