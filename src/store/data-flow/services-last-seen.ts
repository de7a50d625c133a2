/** Follows the services of all hosts of a rollout, while its change may drop a sender that moves. */
import type { FlowChange } from "../../domain/data-flow/gate/flow-change.ts";
import { selectedSignals } from "../../domain/data-flow/gate/service-streams.ts";
import {
  noteHabits,
  noteSightings,
  pastsToRead,
  updateEveryMs,
  type LastSeen,
} from "../../domain/data-flow/services/last-seen.ts";
import { FLOW_TIMING } from "../../domain/data-flow/summary.ts";
import type { Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";
import { readFlowSamples, readLastSamples } from "./flow-reports.ts";

/** A minute of fast reports. */
const MAX_SAMPLES = 13;
/** A report is stored a moment after its time. */
const OVERLAP_MS = 5_000;

/** Undefined if the changes treat all services alike. Reads every host when it is due, so do not call this under a lock. */
export async function updateLastSeen(
  db: Db,
  { fleet, n }: RolloutName,
  changes: readonly FlowChange[],
  nowMs: number,
): Promise<LastSeen | undefined> {
  const signals = selectedSignals(changes);
  if (n === 0 || signals.length === 0) return undefined;
  const { rows } = await db.query<{ services: LastSeen; dueAt: Date }>(
    `select services, due_at as "dueAt" from services_last_seen where fleet = $1 and n = $2`,
    [fleet, n],
  );
  const [known] = rows;
  if (known !== undefined && nowMs < known.dueAt.getTime()) return known.services;
  const targets = await db.query<{ host: string }>("select host from targets where fleet = $1 and n = $2", [fleet, n]);
  const hosts = targets.rows.map(({ host }) => host);
  const everyMs = updateEveryMs(hosts.length);
  const sinceMs = known ? known.dueAt.getTime() - everyMs - OVERLAP_MS : nowMs - FLOW_TIMING.staleAfterMs;
  const latest = await readLastSamples(db, hosts, sinceMs, MAX_SAMPLES);
  const sighted = noteSightings(known?.services ?? {}, latest, signals, nowMs);
  const services = noteHabits(sighted, await readFlowSamples(db, pastsToRead(sighted, nowMs), 0), nowMs);
  await db.query(
    `with earlier as (delete from services_last_seen where fleet = $1 and n < $2)
     insert into services_last_seen values ($1, $2, $3, $4)
     on conflict (fleet, n) do update set due_at = excluded.due_at, services = excluded.services`,
    [fleet, n, new Date(nowMs + everyMs), jsonb(services)],
  );
  return services;
}
