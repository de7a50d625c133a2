/** Signals the rollouts whose gates have something to check. Their own workflows then do the checks (watch-gates.ts). */
import { WorkflowNotFoundError } from "@temporalio/client";
import type { Pool } from "../../store/database.ts";
import { readLateMeasurements } from "../../store/rollout/analysis.ts";
import { readGateWatchers } from "../../store/rollout/gate-watchers.ts";
import { findOutdatedWatches } from "../../store/rollout/host-watches.ts";
import { unwatchedRollouts } from "../../store/rollout/open-rollouts.ts";
import type { RolloutName } from "../../store/rollout/rollout-name.ts";
import { checkGates, WORKFLOW_IDS } from "../../temporal/messages.ts";
import { excuseOutage } from "../rollout/excuse-outage.ts";
import type { RolloutDeps } from "../rollout/rollout-deps.ts";
import { timingsOf } from "../rollout/timings.ts";
import type { Round } from "../rounds.ts";
import { forEachAlone, type Sweep } from "./sweep.ts";

/** In intervals of `fingerprintMs`: how long a workflow may take to start its checks before it is signaled again. */
const REPEAT_ROUNDS = 3;

const idOf = ({ fleet, n }: RolloutName): string => WORKFLOW_IDS.rollout(fleet, n);

export function createGateWaker(deps: RolloutDeps): Sweep {
  const { pool, client } = deps;
  const { fingerprintMs, longestWaitMs: repeatMs = REPEAT_ROUNDS * fingerprintMs } = timingsOf(deps);
  const signaledMs = new Map<string, number>();
  const signal = async (id: string, atMs: number): Promise<void> => {
    try {
      await client.workflow.getHandle(id).signal(checkGates);
    } catch (error) {
      if (!(error instanceof WorkflowNotFoundError)) throw error;
    }
    signaledMs.set(id, atMs);
  };
  const find = async (round: Round): Promise<string[]> => {
    const old = [...signaledMs].filter(([, ms]) => Math.abs(round.at.getTime() - ms) >= repeatMs).map(([id]) => id);
    // A run that continues as new drops the signal, and the hosts that caused it are not notified again.
    const sleepers = await findSleepers(pool, old.length > 0 ? { ...round, hosts: undefined } : round);
    for (const id of old) if (!sleepers.includes(id)) signaledMs.delete(id);
    return sleepers.filter((id) => !signaledMs.has(id) || old.includes(id));
  };
  return {
    hasWork: async (round) => {
      await excuseOutage(deps);
      return (await find(round)).length > 0;
    },
    run: async (round) => forEachAlone(await find(round), round.beat, (id) => signal(id, round.at.getTime())),
  };
}

async function findSleepers(pool: Pool, { at, hosts }: Round): Promise<string[]> {
  const due = [
    ...(hosts?.length === 0 ? [] : await findOutdatedWatches(pool, at, hosts)),
    ...(await unwatchedRollouts(pool, at)),
    ...(await readLateMeasurements(pool)).filter(({ dueMs }) => dueMs <= at.getTime()),
  ];
  if (due.length === 0) return [];
  const awake = new Set((await readGateWatchers(pool)).map(idOf));
  return [...new Set(due.map(idOf))].filter((id) => !awake.has(id));
}
