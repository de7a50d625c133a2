/** The services of a fleet, and what a user must know of a rollout's services before deciding on it. */
import type { z } from "zod";
import type { rolloutDetail } from "../../domain/api-schemas/rollout.ts";
import { MAX_SHOWN_SERVICES, type fleetServices } from "../../domain/api-schemas/services.ts";
import type { Allowance } from "../../domain/data-flow/gate/flow-policy.ts";
import { describeImpact, serviceRows } from "../../domain/data-flow/services/impact.ts";
import { serviceRates } from "../../domain/data-flow/services/rates.ts";
import { servicesIn } from "../../domain/data-flow/services/result.ts";
import type { FlowSample } from "../../domain/data-flow/summary.ts";
import { readServiceResults } from "../../store/data-flow/flow-services.ts";
import { readCommonRates } from "../../store/data-flow/service-rates.ts";
import type { Db } from "../../store/database.ts";
import type { RolloutDetail } from "../../store/rollout/rollouts.ts";
import { readNewTraps } from "../../store/views/rollout-traps.ts";
import type { WaveFlow } from "../../domain/data-flow/gate/wave-flow.ts";

const limited = <T>(rows: readonly T[]): { total: number; items: T[] } => ({
  total: rows.length,
  items: rows.slice(0, MAX_SHOWN_SERVICES),
});

export function showFleetServices(samples: readonly FlowSample[]): { services?: z.output<typeof fleetServices> } {
  const counting = samples.filter((it) => it.services !== undefined);
  return counting.length === 0 ? {} : { services: { hosts: counting.length, ...limited(serviceRates(counting)) } };
}

type Shown = Pick<z.output<typeof rolloutDetail>, "services" | "warnings">;

/** `drops`: what `resume` would accept. */
export async function showImpact(
  db: Db,
  it: RolloutDetail,
  drops: readonly Allowance[],
  flows: ReadonlyMap<number, WaveFlow>,
): Promise<Shown> {
  const hasLoss = [...flows.values()].some(({ counts }) => counts.regressed > 0);
  const isOpen = it.ending === null && it.finishedAt === null;
  const isAsked = hasLoss || (isOpen && (it.control.waiting !== null || it.holds.data_flow !== undefined));
  const isCounted = it.policy.dataFlow !== undefined && (isAsked || it.kind === "change");
  const { hosts, checked, findings, isReverted } = isCounted
    ? await readServiceResults(db, it)
    : { hosts: [], checked: 0, findings: [], isReverted: false };
  // The common rates lack a reverted host, which is the one that a user decides on.
  const rows = serviceRows(hosts.flat(), hosts.length > 1 && !isReverted ? await readCommonRates(db, it) : []);
  if (!isAsked && rows.length === 0) return {};
  const message = describeImpact(rows, { counted: hosts.length, checked, findings }, servicesIn(drops));
  const warnings = isAsked ? await readNewTraps(db, it) : [];
  return {
    services: { message, lost: servicesIn(drops), hosts: hosts.length, ...limited(rows) },
    ...(warnings.length > 0 && { warnings }),
  };
}
