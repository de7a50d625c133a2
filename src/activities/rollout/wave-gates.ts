/** Reads the verdict of each gate. Gates cover all hosts that the rollout has updated, also those of earlier waves. */
import { FLOW_TIMING } from "../../domain/data-flow/summary.ts";
import { checksOfWave } from "../../domain/rollout/analysis/checks.ts";
import { analysisVerdict } from "../../domain/rollout/analysis/progress.ts";
import type { WaveFacts } from "../../domain/rollout/decide-wave.ts";
import { strictest, type GateVerdict } from "../../domain/rollout/verdict.ts";
import { decideOnKept, decideOnRemovals, untestedOf } from "../../domain/data-flow/gate/carriers.ts";
import { decideFlowGate, decideOnDoubts } from "../../domain/data-flow/gate/wave-flow.ts";
import { decideOnQueues } from "../../domain/data-flow/gate/stranded-queues.ts";
import { decideOnEndpoints } from "../../domain/flow-graph/closed-endpoints.ts";
import { readClosedEndpoints } from "../../store/data-flow/closed-endpoints.ts";
import { readOpenHosts } from "../../store/data-flow/stranded-queues.ts";
import { decideOnOneWayHosts } from "../../domain/rollout/no-rollback.ts";
import { readOneWayHosts } from "../../store/admission/one-way-hosts.ts";
import type { Db } from "../../store/database.ts";
import { nextCheckMs } from "../../store/data-flow/flow-checks.ts";
import { readKept, readStreams } from "../../store/data-flow/flow-streams.ts";
import { hasOpenCheck, readDoubts, readGateFacts } from "../../store/data-flow/wave-flow.ts";
import type { RolloutRow, WaveRow } from "../../store/rollout/rollouts.ts";
import { checkUpdatedHosts } from "../../store/rollout/updated-hosts-check.ts";
import { readOpenLosses, readUnanswered } from "../../store/data-flow/flow-losses.ts";
import { decideOnLosses, decideOnUnanswered } from "../../domain/data-flow/gate/losses.ts";
import type { FlowCause } from "../../domain/rollout/holds.ts";
import { countByPhase } from "../../store/rollout/counts.ts";
import { decideOnServices } from "../../domain/data-flow/services/impact.ts";
import { readLosingHosts } from "../../store/data-flow/flow-services.ts";

export type GateContext = {
  row: RolloutRow;
  waves: readonly WaveRow[];
  /** The open wave that the gates must let end. Undefined between waves. */
  wave: WaveRow | undefined;
  /** How many connected hosts of the wave are still pending or in flight. */
  working: number;
  now: Date;
};

/** Runs at every check of a wave, so it writes nothing, and does not query for a gate that the policy lacks. A revert has no gates. */
export async function readGates(db: Db, context: GateContext): Promise<Pick<WaveFacts, "gates" | "updatedHosts">> {
  const { row, now } = context;
  if (row.isRevert) return { gates: {} };
  const flow = await readQueueGate(db, context, await readFlowGate(db, context));
  const closed = flow.is === "hold" || context.working === 0 ? [] : await readClosedEndpoints(db, row);
  return {
    gates: {
      data_flow: await readLossGate(db, context, decideOnEndpoints(closed, flow, now.getTime())),
      analysis: analysisGate(context),
      no_rollback: await readOneWayGate(db, context),
    },
    updatedHosts: await checkUpdatedHosts(db, row, now),
  };
}

/** Holds a rollout or a catch-up whatever its policy, once it is the turn of a host that could not be rolled back. */
export async function readOneWayGate(db: Db, { row, wave, working, now }: GateContext): Promise<GateVerdict> {
  if (working === 0) return { is: "pass" };
  return decideOnOneWayHosts(await readOneWayHosts(db, row, wave?.k ?? null), "no_rollback" in row.holds, now);
}

/** Abandoned queues hold a rollout or a catch-up whatever its policy, so that `resume` can give them up. */
export const readQueueGate = async (
  db: Db,
  { row, working, now }: Pick<GateContext, "row" | "working" | "now">,
  gate: GateVerdict,
): Promise<GateVerdict> => (working === 0 ? gate : decideOnQueues(await readOpenHosts(db, row), gate, now.getTime()));

/** Evaluates the gates between waves, to check that the ended waves still pass. */
export async function readStanding(
  db: Db,
  row: RolloutRow,
  waves: readonly WaveRow[],
  now: Date,
): Promise<GateVerdict> {
  const { gates, updatedHosts = { is: "pass" } } = await readGates(db, {
    row,
    waves,
    wave: undefined,
    working: 0,
    now,
  });
  return strictest([...Object.values(gates), updatedHosts]);
}

/**
 * A loss is decided when a wave's checks are over, whatever the policy or an override of another hold says. Once it holds
 * the rollout, a host that joins does not lift the hold.
 */
async function readLossGate(db: Db, { row, wave, working }: GateContext, checks: GateVerdict): Promise<GateVerdict> {
  const isHeld = row.holds.data_flow?.flow === "loss";
  const isDue =
    wave !== undefined &&
    working === 0 &&
    (checks.is === "pass" || (checks.is === "hold" && isLackOfEvidence(checks.flow)));
  if (!isHeld && !isDue) return checks;
  const losses = await readOpenLosses(db, row, "all");
  if (losses.length === 0) return checks;
  // Without an updated host, nothing can become the good state yet.
  const { succeeded } = await countByPhase(db, { ...row, k: null, direction: "forward" });
  return isHeld || succeeded !== undefined ? decideOnLosses(losses) : checks;
}

const isLackOfEvidence = (cause: FlowCause | undefined): boolean => cause === "no_evidence" || cause === "untested";

async function readFlowGate(db: Db, { row, wave, working, now }: GateContext): Promise<GateVerdict> {
  const policy = row.policy.dataFlow;
  if (policy === undefined) return { is: "pass" };
  const doubts = await readDoubts(db, row);
  const unanswered = policy.returnAfterMs === undefined ? undefined : await readUnanswered(db, row);
  // The threshold's hold names a reverted host already, and its resume needs the services' names too.
  const losing = (await readLosingHosts(db, row)).find(
    (it) => !it.isRegressed || (!it.isReverting && row.holds.threshold === undefined),
  );
  const standing = strictest([
    decideOnUnanswered(unanswered),
    decideOnServices(losing),
    ...doubts.map((it) => decideOnDoubts(it, row.policy.threshold)),
  ]);
  if (standing.is === "hold") return standing;
  if (working > 0) {
    const streams = await readStreams(db, row);
    const kept = streams.some((it) => !it.isTested) ? await readKept(db, row) : [];
    return strictest([decideOnRemovals(streams, policy), decideOnKept(kept, working), standing]);
  }
  // No worker has run the checks lately, so their verdicts are out of date.
  if (((await nextCheckMs(db, row)) ?? Infinity) < now.getTime() - FLOW_TIMING.restEveryMs)
    return { is: "wait", untilMs: null };
  if (wave === undefined) return standing;
  if (await hasOpenCheck(db, { ...row, k: wave.k })) return { is: "wait", untilMs: null };
  if (wave.waivedGates.includes("data_flow")) return standing;
  const { k, state, bakeUntil } = wave;
  // The hosts are counted before the bake and at its end.
  if (state === "baking" && bakeUntil !== null && now < bakeUntil && row.holds.data_flow === undefined) return standing;
  const streams = await readStreams(db, row);
  // No other canary could test a stream that no host carries.
  const untested = streams.some((it) => it.isTested) ? [] : untestedOf(streams.filter(({ hosts }) => hosts > 0));
  const facts = { ...(await readGateFacts(db, { ...row, k, bakeUntil })), untested };
  return strictest([standing, decideFlowGate(facts, policy)]);
}

function analysisGate({ row, waves, wave, now }: GateContext): GateVerdict {
  return strictest(
    waves.map((it): GateVerdict => {
      if (it.analysis !== null)
        return it === wave || it.state === "ended" ? analysisVerdict(it.analysis, now.getTime()) : { is: "pass" };
      return it === wave && checksOfWave(row.policy, waves, it.k).length > 0
        ? { is: "wait", untilMs: null }
        : { is: "pass" };
    }),
  );
}
