/** Adds to a preview the current traffic of the hosts whose configuration would change. */
import type { PreviewedFleet } from "../../domain/diagnostics/previewed-fleet.ts";
import { hostTraffic, slotsFor, sumTraffic, TRAFFIC_MS, withHistory } from "../../domain/forecast/live-traffic.ts";
import type { ExporterTraffic } from "../../domain/api-schemas/plan.ts";
import type { Db } from "../../store/database.ts";
import { readPeriods } from "../../store/delivery/history.ts";
import { readWatched } from "../../store/delivery/settle-minutes.ts";
import { readFleetPast, readSpreadSamples } from "../../store/data-flow/preview-traffic.ts";

/** Samples in one query. Decoding more at once would block the process. */
const BATCH = 2_000;

export async function addTraffic(db: Db, fleets: readonly PreviewedFleet[], now: Date): Promise<void> {
  const changing = ({ targets }: PreviewedFleet) =>
    targets.flatMap(({ host, toConfig }) => (toConfig === null ? [] : host));
  const slots = slotsFor(fleets.flatMap(changing).length);
  const step = Math.ceil(BATCH / (slots.length + 1));
  const nowMs = now.getTime();
  for (const fleet of fleets) {
    const hosts = changing(fleet);
    if (hosts.length === 0) continue;
    let traffic: ExporterTraffic[] = [];
    for (let at = 0; at < hosts.length; at += step) {
      const samples = await readSpreadSamples(db, hosts.slice(at, at + step), slots, nowMs - TRAFFIC_MS);
      traffic = sumTraffic([...traffic, ...samples.flatMap((it) => hostTraffic(it, nowMs))]);
    }
    fleet.traffic = traffic.length === 0 ? [] : await overDay(db, fleet.fleet, hosts, traffic, nowMs);
  }
}

/**
 * Adds the fleet's traffic history since its last rollout. History is kept per fleet, so it is used only if `hosts` is
 * the entire fleet and no change is in progress.
 */
async function overDay(
  db: Db,
  fleet: string,
  hosts: readonly string[],
  traffic: ExporterTraffic[],
  nowMs: number,
): Promise<ExporterTraffic[]> {
  const past = await readFleetPast(db, fleet, hosts);
  if (past === undefined || past.isChanging || past.members !== hosts.length || past.among !== hosts.length)
    return traffic;
  const periods = await readPeriods(db, fleet, Math.max(past.changedMs ?? 0, nowMs - TRAFFIC_MS), nowMs);
  return withHistory(traffic, periods, (await readWatched(db, [fleet])).get(fleet)?.streams ?? []);
}
