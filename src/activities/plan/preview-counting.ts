/** What `plan` says about counting by service: the hosts that start to count, and those that do not count. */
import type { FleetEffect } from "../../domain/api-schemas/plan.ts";
import { COUNTING_EFFECTS } from "../../domain/collector/counting.ts";
import type { PreviewedFleet } from "../../domain/diagnostics/previewed-fleet.ts";
import { countsServices, keptConfigs, whyUncounted } from "../../domain/fleet/count-services.ts";
import { plural } from "../../domain/plural.ts";
import { readUncounted } from "../../store/agent/counting-facts.ts";
import type { Db } from "../../store/database.ts";
import { isCounted, type Configs } from "../../store/plan/baseline-states.ts";
import type { FleetWork } from "./plan-render.ts";

const NO_PLACE =
  "no pipeline has an exporter, references or keys with :: supply parts of the configuration's structure, " +
  "or it uses the names or the port of the counting";
const WAITS = "counting joins the next change of the configuration or version";

export async function addCounting(
  db: Db,
  fleets: readonly PreviewedFleet[],
  work: readonly FleetWork[],
  configs: Configs,
): Promise<void> {
  const byName = new Map(work.map((one) => [one.fleet.name, one]));
  for (const it of fleets) {
    const one = byName.get(it.fleet);
    if (one === undefined || !countsServices(one.fleet)) continue;
    const effects = [...(await joiningEffects(db, it, configs)), ...uncountedEffects(one, configs)];
    if (effects.length > 0) it.effects = [...(it.effects ?? []), ...effects];
  }
}

async function joiningEffects(db: Db, { targets }: PreviewedFleet, configs: Configs): Promise<FleetEffect[]> {
  const earlier = targets.flatMap(({ fromConfig, toConfig }) =>
    isCounted(configs, toConfig) ? (fromConfig ?? []) : [],
  );
  const uncounted = await readUncounted(db, [...new Set(earlier)]);
  const hosts = earlier.filter((it) => uncounted.has(it)).length;
  const message = `this rollout adds counting by service on ${plural(hosts, "host")}, so the gate checks services from the next change on`;
  return hosts === 0 ? [] : [{ code: COUNTING_EFFECTS.added, message, hosts: 0 }];
}

function uncountedEffects({ fleet, hosts }: FleetWork, configs: Configs): FleetEffect[] {
  const reasons = hosts.flatMap(({ agent, want }) => {
    if (want.config === null || isCounted(configs, want.config)) return [];
    const version = want.version ?? agent.version;
    const isKept = keptConfigs(fleet, agent, version).includes(want.config);
    return whyUncounted(fleet, agent, version) ?? (isKept ? WAITS : NO_PLACE);
  });
  return Array.from(
    Map.groupBy(reasons, (it) => it),
    ([reason, same]) => ({
      code: COUNTING_EFFECTS.missing,
      message: `the gate checks only totals, not services, on ${same.length} of ${plural(hosts.length, "host")}: ${reason}`,
      hosts: 0, // it also concerns hosts whose configuration stays
    }),
  );
}
