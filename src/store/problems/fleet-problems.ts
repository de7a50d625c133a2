/** The problems of the hosts and rollouts in some fleets. */
import { mayOf } from "../../domain/explain/advise-controls.ts";
import { isWithin, type FleetLimit } from "../../domain/fleet/fleet-patterns.ts";
import { problemsOfFleets } from "../../domain/problems/list.ts";
import type { Problem } from "../../domain/problems/problem.ts";
import { awaitsOutage, type StoppedRollout } from "../../domain/problems/stopped-rollout.ts";
import type { Sizes } from "../../domain/problems/of-hosts.ts";
import type { Db, Pool } from "../database.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";
import { readOpenIncidents, type OpenIncident } from "../delivery/incidents.ts";
import { getRollout, readFleets } from "../rollout/rollouts.ts";
import { waitingRollouts } from "../views/overview.ts";
import { readSymptoms } from "./read-symptoms.ts";
import { needsUser, readStopped } from "./stopped-rollouts.ts";
import { readFleetSizes, type FleetSize } from "./troubled-hosts.ts";

export async function readFleetProblems(
  pool: Pool,
  visible: FleetLimit,
  now: Date,
): Promise<{ problems: Problem[]; sizes: FleetSize[] }> {
  const [symptoms, sizes, rollouts, incidents] = await Promise.all([
    readSymptoms(pool, visible, now),
    readFleetSizes(pool, visible, now),
    readStoppedRollouts(pool, visible),
    readIncidents(pool, visible),
  ]);
  return { sizes, problems: problemsOfFleets({ symptoms, rollouts, incidents, sizes: totalsOf(sizes) }) };
}

/** Two at a time, so that this process and PostgreSQL work side by side, and many held rollouts take few connections. */
async function readStoppedRollouts(pool: Pool, visible: FleetLimit): Promise<StoppedRollout[]> {
  const blocking = (await readFleets(pool)).flatMap(({ name: fleet, held }) =>
    held?.n == null || !isWithin(visible, fleet) ? [] : { fleet, n: held.n },
  );
  const names = new Map(
    [...(await waitingRollouts(pool, visible)), ...blocking].map((it) => [`${it.fleet}/${it.n}`, it]),
  );
  const [all, half] = [[...names.values()], Math.ceil(names.size / 2)];
  return (await Promise.all([readInTurn(pool, all.slice(0, half)), readInTurn(pool, all.slice(half))])).flat();
}

async function readInTurn(pool: Pool, names: readonly RolloutName[]): Promise<StoppedRollout[]> {
  const stopped: StoppedRollout[] = [];
  for (const { fleet, n } of names) {
    const it = await getRollout(pool, fleet, n);
    const read = it && (await readStopped(pool, it));
    if (read !== undefined && (await needsUser(pool, read))) stopped.push(read);
  }
  return stopped;
}

async function readIncidents(db: Db, visible: FleetLimit): Promise<OpenIncident[]> {
  const incidents = (await readOpenIncidents(db)).filter(({ fleet }) => isWithin(visible, fleet));
  for (const it of incidents) {
    const origin = it.rollout === null ? undefined : await getRollout(db, it.fleet, it.rollout);
    if (origin === undefined || !mayOf(origin.control)("rollback")) it.rollout = null;
  }
  return incidents;
}

/** The entries that name one rollout. Clients poll this, so it reads other hosts only for an outage or an incident. */
export async function readRolloutProblems(db: Db, it: StoppedRollout, now: Date): Promise<Problem[]> {
  const rollouts = (await needsUser(db, it)) ? [it] : [];
  const incidents = await readIncidents(db, [it.fleet]);
  const isWide = awaitsOutage(it) || incidents.some(({ rollout }) => rollout === it.n);
  const symptoms = await readSymptoms(db, [it.fleet], now, isWide ? undefined : it.hosts.map(({ uid }) => uid));
  const sizes = totalsOf(isWide ? await readFleetSizes(db, [it.fleet], now) : []);
  return problemsOfFleets({ symptoms, rollouts, incidents, sizes }).filter(({ rollout }) => rollout?.n === it.n);
}

export const totalsOf = (sizes: readonly FleetSize[]): Sizes => new Map(sizes.map((it) => [it.fleet, it.total]));
