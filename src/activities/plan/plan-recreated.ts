/** Gives a new fleet a fresh row to plan with, if a deleted fleet has left one under its name. */
import { findRenames, identifyFleet, isTakenBack, type Identity } from "../../domain/fleet/recreation.ts";
import { findObject, type Objects } from "../../domain/gitops/snapshot.ts";
import { stopsOfHosts } from "../../domain/rollout/plan/stops.ts";
import type { Db } from "../../store/database.ts";
import { readSnapshotOf } from "../../store/fleet/desired-state.ts";
import { readFleetRows, type HostHistory } from "../../store/plan/plan-read.ts";
import { readFormerHosts, readReturned, readUnseen } from "../../store/plan/recreated-fleets.ts";
import { NEW_FLEET, readFleet, snapshotIdOf, type FleetRow } from "../../store/rollout/rollouts.ts";
import { readOwnStops } from "./plan-history.ts";
import type { FleetWork } from "./plan-render.ts";

/** A preview has no `generation`. */
export type PlannedSnapshot = {
  commit: string;
  head: Objects;
  generation?: number;
  /** The result of `readRenamed`. */
  renamed: ReadonlyMap<string, string>;
};

/** Maps each name that passes straight to a new fleet to the new name of the fleet that had it. */
export async function readRenamed(
  db: Db,
  works: readonly FleetWork[],
  { commit, head }: Pick<PlannedSnapshot, "commit" | "head">,
  readSnapshot: (db: Db, id: string) => Promise<Objects | undefined>,
): Promise<Map<string, string>> {
  const hostsOf = new Map(works.map(({ fleet, hosts }) => [fleet.name, hosts]));
  const unseen = await readUnseen(db, [...hostsOf.keys()], commit);
  const renamed = new Map<string, string>();
  for (const [id, rows] of Map.groupBy(unseen, ({ seenCommit }) => seenCommit)) {
    const seen = await readSnapshot(db, id);
    for (const [name, heir] of seen === undefined ? [] : findRenames(seen, head)) {
      if (!rows.some((row) => row.name === name)) continue;
      // After a failed plan, the renamed fleet may be done already, and not among `works`.
      const hasHosts = (hostsOf.get(heir) ?? []).length > 0;
      if (!hasHosts && !Object.hasOwn((await readFleet(db, heir)).formerNames, name)) continue;
      const former = new Set(await readFormerHosts(db, name));
      if (hostsOf.get(name)?.some(({ agent }) => former.has(agent.uid)) === false) renamed.set(name, heir);
    }
  }
  return renamed;
}

/** Returns only the rows of recreated fleets. Writes nothing. */
export async function readRecreated(
  db: Db,
  fleets: readonly { row: FleetRow; work: FleetWork }[],
  historyOf: (uid: string) => HostHistory,
  { commit, head, generation, renamed }: PlannedSnapshot,
): Promise<Map<string, FleetRow>> {
  const unseen = fleets.flatMap(({ row }) => (row.seenCommit === null || row.seenCommit === commit ? [] : row.name));
  const returned = await readReturned(db, unseen, generation);
  const rows = new Map<string, FleetRow>();
  for (const { row, work } of fleets) {
    const { name, firstN, nextN } = row;
    if (!(returned.has(name) || renamed.has(name) || firstN > 1) || !unseen.includes(name)) continue;
    const names = work.hosts.flatMap(({ agent }) =>
      agent.live === false ? [] : (historyOf(agent.uid).formerFleet ?? []),
    );
    const homes = [...(await readFleetRows(db, [...new Set(names)])).values()];
    const isReplaced = renamed.has(name) || isTakenBack(row, homes, head);
    const identity = isReplaced ? "new" : returned.has(name) ? await readIdentity(db, row, head, homes) : "same";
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
  homes: readonly FleetRow[],
): Promise<Identity> {
  const earlier: Objects[] = [];
  for (const id of new Set([seenCommit, baseline && snapshotIdOf(baseline)])) {
    const snapshot = id === null ? undefined : await readSnapshotOf(db, id);
    if (snapshot !== undefined) earlier.push(snapshot);
  }
  const hasFormerHost = homes.some(
    (home) =>
      home.name === name ||
      (Object.hasOwn(home.formerNames, name) && findObject(head, "Fleet", home.name) === undefined),
  );
  return identifyFleet({ name, head, earlier, hasFormerHost });
}
