/** The forecasts of a rollout, and what its hosts have measured. */
import { hash } from "node:crypto";
import { configurationKey } from "../../domain/forecast/configuration-key.ts";
import type { GitObject } from "../../domain/gitops/kinds.ts";
import type { Declaration } from "../../domain/gitops/kinds/data-flow.ts";
import { findObject } from "../../domain/gitops/snapshot.ts";
import type { FlowPolicy } from "../../domain/data-flow/gate/flow-policy.ts";
import {
  declaredForecasts,
  hasForecast,
  resultOf,
  type ForecastResult,
  type WaveCounts,
} from "../../domain/data-flow/gate/forecasts.ts";
import type { Db } from "../database.ts";
import { firstNumberOf, type RolloutName } from "../rollout/rollout-name.ts";

/** Records which configuration these objects give the fleet, so that only the forecasts for it count. */
export function withConfiguration(policy: FlowPolicy, objects: GitObject[], fleet: string): FlowPolicy {
  const configuration = hasForecast(policy, fleet) ? keyOfFleet(objects, fleet) : undefined;
  // A shared policy can have the forecasts of hundreds of fleets, and each rollout stores its policy.
  const declared = policy.declared?.filter((it) => it.forecast === undefined || it.fleet === fleet);
  return {
    ...policy,
    ...(declared !== undefined && { declared }),
    ...(configuration !== undefined && { configuration }),
  };
}

export function keyOfFleet(objects: GitObject[], name: string): string | undefined {
  const fleet = findObject({ objects }, "Fleet", name);
  return fleet && configurationKey(objects, fleet, (bytes) => hash("sha256", bytes, "buffer"));
}

/** The declarations of the fleet's latest successful rollout, or of the latest before rollout `n`. */
export async function readUsedDeclarations(db: Db, fleet: string, n: number | null = null): Promise<Declaration[]> {
  const { rows } = await db.query<{ used: Declaration[] | null }>(
    `select policy->'dataFlow'->'declared' as used from rollouts
      where fleet = $1 and n >= ${firstNumberOf("$1")} and coalesce(n < $2, true) and state = 'succeeded' and not is_revert order by n desc limit 1`,
    [fleet, n],
  );
  return rows[0]?.used ?? [];
}

/** Empty for a catch-up, and for a rollout without a forecast that counts. */
export async function readForecastResults(
  db: Db,
  { fleet, n, policy: { dataFlow } }: RolloutName & { policy: { dataFlow?: FlowPolicy } },
): Promise<ForecastResult[]> {
  if (dataFlow?.configuration === undefined || n === 0) return [];
  const forecasts = dataFlow.forecasts ?? declaredForecasts(dataFlow, fleet, await readUsedDeclarations(db, fleet, n));
  const counts = forecasts.length === 0 ? [] : await readForecastCounts(db, { fleet, n });
  return forecasts.map((it) => resultOf(it, counts));
}

const summed = (unit: "items" | "bytes"): string =>
  `jsonb_build_object('sent', sum((it.${unit}->>'sent')::float8), 'usual', sum((it.${unit}->>'usual')::float8))`;

export async function readForecastCounts(db: Db, { fleet, n }: RolloutName): Promise<WaveCounts[]> {
  const { rows } = await db.query<{ counts: WaveCounts }>(
    `select jsonb_strip_nulls(jsonb_build_object('wave', f.wave, 'exporter', it.exporter, 'signal', it.signal, 'hosts', count(*),
          'items', ${summed("items")}, 'bytes', case when count(it.bytes) = count(*) then ${summed("bytes")} end)) as counts
       from flow_checks f, jsonb_to_recordset(f.status->'forecasts') as it(exporter text, signal text, items jsonb, bytes jsonb)
      where f.fleet = $1 and f.n = $2 group by f.wave, it.exporter, it.signal`,
    [fleet, n],
  );
  return rows.map(({ counts }) => counts);
}
