/** Gives a new fleet a fresh row to plan with, if a deleted fleet has left one under its name. */
import { identifyFleet, type Identity } from "../../domain/fleet/recreation.ts";
import type { Objects } from "../../domain/gitops/snapshot.ts";
import { stopsOfHosts } from "../../domain/rollout/plan/stops.ts";
import type { Db } from "../../store/database.ts";
import { readSnapshotOf } from "../../store/fleet/desired-state.ts";
import { readFleetRows, type HostHistory } from "../../store/plan/plan-read.ts";
import { readFormerHosts, readReturned } from "../../store/plan/recreated-fleets.ts";
import { NEW_FLEET, snapshotIdOf, type FleetRow } from "../../store/rollout/rollouts.ts";
import { readOwnStops } from "./plan-history.ts";
import type { FleetWork } from "./plan-render.ts";

/** A preview has no `generation`. */
export type PlannedSnapshot = { commit: string; head: Objects; generation?: number };

/** Returns only the rows of recreated fleets. Writes nothing. */
export async function readRecreated(
  db: Db,
  fleets: readonly { row: FleetRow; work: FleetWork }[],
  historyOf: (uid: string) => HostHistory,
  { commit, head, generation }: PlannedSnapshot,
): Promise<Map<string, FleetRow>> {
  const unseen = fleets.flatMap(({ row }) => (row.seenCommit === null || row.seenCommit === commit ? [] : row.name));
  const returned = await readReturned(db, unseen, generation);
  const rows = new Map<string, FleetRow>();
  for (const { row, work } of fleets.filter((it) => returned.has(it.row.name))) {
    const { name, nextN } = row;
    const homes = work.hosts.flatMap(({ agent }) =>
      agent.live === false ? [] : (historyOf(agent.uid).formerFleet ?? []),
    );
    const identity = await readIdentity(db, row, head, [...new Set(homes)]);
    if (identity === "same") continue;
    const own = await readOwnStops(db, row);
    const kept = identity === "new_in_place" ? own : stopsOfHosts(own, await readFormerHosts(db, name));
    // A received stop may be that of the very commit that creates the fleet.
    rows.set(name, { ...NEW_FLEET, name, nextN, firstN: nextN, receivedStops: [...kept, ...row.receivedStops] });
  }
  return rows;
}

/** `homes`: the last fleets of its connected hosts. */
async function readIdentity(
  db: Db,
  { name, seenCommit, baseline }: FleetRow,
  head: Objects,
  homes: string[],
): Promise<Identity> {
  const earlier: Objects[] = [];
  for (const id of new Set([seenCommit, baseline && snapshotIdOf(baseline)])) {
    const snapshot = id === null ? undefined : await readSnapshotOf(db, id);
    if (snapshot !== undefined) earlier.push(snapshot);
  }
  const hasFormerHost = [...(await readFleetRows(db, homes)).values()].some(
    (home) => home.name === name || Object.hasOwn(home.formerNames, name),
  );
  return identifyFleet({ name, head, earlier, hasFormerHost });
}
