/** The data that restarts have lost from the exporters' queues, for a rollout and for a host. */
import type { z } from "zod";
import type { queueLoss } from "../../domain/api-schemas/delivery.ts";
import { summarizeLosses, type LossSummary } from "../../domain/flow-graph/queue-loss.ts";
import { listText } from "../../domain/plural.ts";
import { readHostLosses, readRolloutLosses } from "../../store/data-flow/queue-losses.ts";
import type { Db } from "../../store/database.ts";
import type { RolloutName } from "../../store/rollout/rollout-name.ts";

type Shown = { queueLoss?: z.output<typeof queueLoss> };

function show(summary: LossSummary | undefined): Shown {
  if (summary === undefined) return {};
  const { atMs, ...it } = summary;
  return { queueLoss: { ...it, at: new Date(atMs).toISOString() } };
}

export const showRolloutLoss = async (db: Db, rollout: RolloutName): Promise<Shown> =>
  show(summarizeLosses(await readRolloutLosses(db, rollout)));

export async function showHostLoss(db: Db, host: string): Promise<Shown> {
  const losses = await readHostLosses(db, host);
  return show(summarizeLosses(losses, ` of ${listText([...new Set(losses.map(({ fleet, n }) => `${fleet}/${n}`))])}`));
}
