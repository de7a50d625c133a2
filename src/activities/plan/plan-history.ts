/** Reads the state that a plan inherits from earlier rollouts, including those under a fleet's former name. */
import { isFinalState } from "../../domain/rollout/phases.ts";
import type { Bake, NewestRollout, PlanInput } from "../../domain/rollout/plan/plan-input.ts";
import {
  CHANGE_WITHOUT_HOSTS,
  inheritedPauseOf,
  mergeStops,
  stopCauseOf,
  stopsOfHosts,
  type Stop,
} from "../../domain/rollout/plan/stops.ts";
import type { Db } from "../../store/database.ts";
import { readBakingHosts, readEarlier, readNewest, type EarlierRollout } from "../../store/plan/plan-history.ts";
import { readFleetRows } from "../../store/plan/plan-read.ts";
import { readChanges, readStops } from "../../store/rollout/rollout-change.ts";
import { splitBaseline, type FleetRow } from "../../store/rollout/rollouts.ts";
import type { RolloutName } from "../../store/rollout/rollout-name.ts";
import { readOpenLosses } from "../../store/data-flow/flow-losses.ts";
import type { Loss } from "../../domain/data-flow/gate/losses.ts";
import { readAbandoned } from "../../store/data-flow/wave-flow.ts";

export type AskedFleet = {
  row: FleetRow;
  /** The fleet's hosts, grouped by the fleet that they were last in. */
  formerFleets: ReadonlyMap<string | null, readonly string[]>;
  isSeen: boolean;
};
export type FleetHistory = Pick<PlanInput, "active" | "newest" | "stops" | "bakes" | "pause" | "awaits"> & {
  /** The fleet's row, including the state that it inherits from its predecessors. */
  row: FleetRow;
  isRenamed: boolean;
  /** The deleted fleet that this one replaces in this commit, if any. */
  replaces: FleetRow | null;
  /** The fleets whose freezes this one inherits: its predecessors, and deleted fleets that its hosts were in. */
  freezesFrom: string[];
};

export async function readFleetHistories(
  db: Db,
  asked: readonly AskedFleet[],
  inGit: ReadonlySet<string>,
): Promise<Map<string, FleetHistory>> {
  const others = await readFleetRows(
    db,
    asked.flatMap(({ row, formerFleets }) =>
      [...formerFleets.keys()].flatMap((name) => (name === null || name === row.name ? [] : name)),
    ),
  );
  const rows = [...asked.map(({ row }) => row), ...others.values()];
  const numbers = await readNewest(
    db,
    rows.map(({ name }) => name),
  );
  const lastOf = (row: FleetRow): RolloutName[] => lastRollouts(row, numbers.get(row.name)?.n);
  const older = [...numbers].flatMap(([fleet, { open }]) => (open === null ? [] : { fleet, n: open }));
  const earlier = await readEarlier(db, [
    ...new Map([...older, ...rows.flatMap(lastOf)].map((one) => [`${one.fleet}/${one.n}`, one])).values(),
  ]);
  const readLast = (row: FleetRow): EarlierRollout[] =>
    lastOf(row).flatMap(({ fleet, n }) => earlier.get(`${fleet}/${n}`) ?? []);
  const histories = new Map<string, FleetHistory>();
  for (const one of asked) {
    const { formerFleets, isSeen } = one;
    const from = sourcesOf(one).flatMap((name) => others.get(name) ?? []);
    const replaces = from.find(({ name }) => !inGit.has(name)) ?? null;
    const received = await readReceived(db, one, from, others, readLast);
    const row = {
      ...one.row,
      ...(from.length > 0 && { predecessors: from.flatMap(lastOf), baseline: baselineAfter(one.row, from) }),
      ...(replaces && takenFrom(replaces)),
      receivedStops: mergeStops(received),
    };
    const last = readLast(row);
    const mayChange =
      !isSeen ||
      row.changeKey !== row.plannedKey ||
      row.baseline?.hasUnprovenChange === true ||
      received.length > 0 ||
      last.some(({ isDeserted, wantedKey }) => isDeserted && wantedKey === row.changeKey);
    const ofHosts = last.flatMap(({ earlierStops }) => earlierStops.filter(({ hosts }) => hosts !== undefined));
    const { stops, bakes } = mayChange ? await readUnfinished(db, last) : { stops: ofHosts, bakes: [] };
    const deleted = [...formerFleets.keys()].flatMap((name) => (name === null || inGit.has(name) ? [] : name));
    histories.set(row.name, {
      ...summarize(row, earlier.get(`${row.name}/${numbers.get(row.name)?.open ?? 0}`), last, inGit),
      row,
      replaces,
      bakes,
      isRenamed: from.length > 0,
      freezesFrom: [...new Set([...from.map(({ name }) => name), ...deleted])],
      stops: mergeStops([...stops, ...row.receivedStops.map((stop) => ({ ...stop, isReceived: true }))]),
    });
  }
  return histories;
}

/** The rollouts that the fleet's next one follows. `n` is the newest under its name. */
const lastRollouts = ({ name, predecessors, firstN }: FleetRow, n = 0): RolloutName[] =>
  predecessors.length > 0 || n < firstN ? predecessors : [{ fleet: name, n }];

/** The stops that the fleet's rollouts pass on. */
export async function readOwnStops(db: Db, row: FleetRow): Promise<readonly Stop[]> {
  const last = await readEarlier(db, lastRollouts(row, row.nextN - 1));
  return (await readUnfinished(db, [...last.values()])).stops;
}

/**
 * The stops that a fleet inherits from its predecessors (`from`), and those that individual hosts bring from `others`.
 */
async function readReceived(
  db: Db,
  { row, formerFleets }: AskedFleet,
  from: readonly FleetRow[],
  others: ReadonlyMap<string, FleetRow>,
  readLast: (row: FleetRow) => EarlierRollout[],
): Promise<Stop[]> {
  const received = [row, ...from].flatMap(({ receivedStops }) => receivedStops);
  // Predecessors will replace the fleet's own newest rollout in its history, so keep that rollout's stops.
  if (from.length > 0) received.push(...(await readUnfinished(db, readLast(row))).stops);
  for (const [name, hosts] of formerFleets) {
    const left = name === row.name ? undefined : others.get(name ?? "");
    if (left === undefined || from.includes(left)) continue;
    received.push(...stopsOfHosts([...(await readUnfinished(db, readLast(left))).stops, ...left.receivedStops], hosts));
  }
  return received;
}

/**
 * A fleet that is split off inherits the baseline of its source fleet. It does not exist in that commit, so its hosts
 * count as newcomers, and a new host gets the source fleet's last known good state.
 */
function baselineAfter({ name, seenCommit, baseline }: FleetRow, [source]: readonly FleetRow[]): FleetRow["baseline"] {
  return seenCommit === null && source?.baseline ? splitBaseline(source.baseline, name) : baseline;
}

const takenFrom = ({ name, firstN, nextN, baseline, plannedKey, formerNames }: FleetRow): Partial<FleetRow> => ({
  baseline,
  plannedKey,
  formerNames: nextN > firstN ? { ...formerNames, [name]: nextN - 1 } : { [name]: 0, ...formerNames },
});

/** If a commit gave this fleet all its hosts from other fleets, returns those fleets, the largest contributor first. */
function sourcesOf({ row, formerFleets, isSeen }: AskedFleet): string[] {
  if (isSeen || formerFleets.has(row.name)) return [];
  return [...formerFleets].toSorted(([, a], [, b]) => b.length - a.length).flatMap(([name]) => name ?? []);
}

function summarize(
  row: FleetRow,
  own: EarlierRollout | undefined,
  last: readonly EarlierRollout[],
  inGit: ReadonlySet<string>,
): Pick<FleetHistory, "active" | "newest" | "pause" | "awaits"> {
  const ending = last.find(
    ({ fleet, state, isNameReused }) => !isFinalState(state) && (isNameReused || !inGit.has(fleet)),
  );
  const replaced = last.find(({ wantedKey }) => wantedKey === row.plannedKey);
  return {
    active: activeOf(row, own),
    newest: last[0] === undefined ? null : { ...last[0], config: configOf(last[0]) },
    pause: replaced === undefined ? null : inheritedPauseOf(replaced),
    awaits: ending === undefined ? null : `${ending.fleet}/${ending.n}`,
  };
}

/** No change queues behind the rollout of an earlier fleet of the same name, or waits for its rollback. */
function activeOf({ firstN }: FleetRow, open: EarlierRollout | undefined): FleetHistory["active"] {
  if (open === undefined || isFinalState(open.state)) return null;
  if (open.n >= firstN) return open;
  return open.ending === null ? { ...open, onNewChange: "supersede" } : null;
}

function configOf(rollout: EarlierRollout): NonNullable<NewestRollout["config"]> {
  if (rollout.holds.promotion !== undefined) return "stopped";
  if (rollout.earlierStops.some(({ isCarried, configs }) => isCarried === true && configs.length > 0)) return "stopped";
  if (!rollout.changesConfig) return "unchanged";
  return stopCauseOf(rollout) === null && rollout.state !== "failed" ? "changed" : "stopped";
}

/** The stops that a rollout carried, and the losses that none of its hosts has refuted. */
async function readEarlierStops(db: Db, rollout: EarlierRollout): Promise<Stop[]> {
  const { earlierStops, hasLosses } = rollout;
  const open =
    hasLosses || earlierStops.some(({ losses }) => losses !== undefined)
      ? await readOpenLosses(db, rollout, "all")
      : [];
  const isOpen = (loss: Loss): boolean => open.some(({ stream }) => stream === loss.stream);
  const kept = earlierStops.filter(({ isCarried, losses }) => isCarried !== true || (losses?.some(isOpen) ?? true));
  const losses = hasLosses ? await readOpenLosses(db, rollout, "own") : [];
  if (losses[0] === undefined) return kept;
  const cause = { kind: "data_flow", by: "system", at: losses[0].at, reason: losses[0].says } as const;
  return [...kept, ...(await readStops(db, rollout, cause)).map((stop) => ({ ...stop, losses }))];
}

/** The stops and the interrupted bakes that these rollouts pass on. */
async function readUnfinished(
  db: Db,
  last: readonly EarlierRollout[],
): Promise<Required<Pick<PlanInput, "stops" | "bakes">>> {
  const stops: Stop[] = [];
  const bakes: Bake[] = [];
  for (const rollout of last) {
    const { bakeUntil, inheritedBakeUntil } = rollout;
    stops.push(...(await readEarlierStops(db, rollout)));
    const cause = stopCauseOf(rollout);
    const warning = cause?.kind === "abort" ? await readAbandoned(db, rollout) : undefined;
    if (cause !== null && rollout.hasTargets) stops.push(...(await readStops(db, rollout, { ...cause, warning })));
    else if (cause !== null && rollout.ending !== null)
      stops.push({ ...cause, ...CHANGE_WITHOUT_HOSTS, rollout: `${rollout.fleet}/${rollout.n}` });
    if (bakeUntil === null && inheritedBakeUntil === null) continue;
    const { own, inherited } = await readBakingHosts(db, rollout);
    if (inheritedBakeUntil !== null)
      bakes.push({ until: inheritedBakeUntil.toISOString(), of: null, hosts: new Set(inherited) });
    if (bakeUntil !== null)
      for (const of of await readChanges(db, rollout))
        bakes.push({ until: bakeUntil.toISOString(), of, hosts: new Set(own) });
  }
  return { stops, bakes };
}
