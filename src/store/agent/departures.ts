/** Records which hosts of ephemeral fleets have left, have returned or can be forgotten. */
import { GOODBYE } from "../../domain/agents/connection-history.ts";
import type { Absence } from "../../domain/fleet/ephemeral.ts";
import { REFUSAL } from "../auth/refusal.ts";
import type { Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";

/** SQL: the collector with this UID has left. */
export const hasDeparted = (host: string): string => `${host} in (select host from departures)`;
/** SQL: the collector with this UID has neither left nor been deleted. */
export const isPresent = (host: string): string =>
  `((select uid from agents where uid = ${host}) is not null and not ${hasDeparted(host)})`;

const IS_CONNECTED = `(c.connected or (select bool_or(u.link = 'linked' and u.connected) from agents u where u.collector_uid = c.uid) is true)`;

/** SQL: the updater of the collector with this UID announced its disconnect. */
export const hasSaidGoodbye = (
  host: string,
): string => `(select e.detail = '${GOODBYE}' from agents up join agent_connections e using (uid)
  where up.collector_uid = ${host} and up.link = 'linked' order by e.at desc limit 1) is true`;

/** SQL: the collector with this UID announced its disconnect. */
export const hasCollectorSaidGoodbye = (host: string): string =>
  `(select e.detail = '${GOODBYE}' from agent_connections e where e.uid = ${host} order by e.at desc limit 1) is true`;

/** When the host left, and when it will be forgotten. Undefined if it has not left. */
export async function readDeparture(db: Db, host: string): Promise<{ at: Date; forgetAt: Date | null } | undefined> {
  const { rows } = await db.query<{ at: Date; forgetAt: Date | null }>(
    `select d.at, d.at + f.forget_after_ms * interval '1 ms' as "forgetAt" from ${DEPARTED} where d.host = $1 and not c.connected`,
    [host],
  );
  return rows[0];
}

export async function readDeparted(db: Db): Promise<Set<string>> {
  const { rows } = await db.query<{ host: string }>("select host from departures");
  return new Set(rows.map(({ host }) => host));
}

export async function writeForgetAfter(tx: Db, fleets: readonly { fleet: string; ms: number | null }[]): Promise<void> {
  await tx.query(
    `update fleets f set forget_after_ms = x.ms from jsonb_to_recordset($1) as x(fleet text, ms bigint)
      where f.name = x.fleet and f.forget_after_ms is distinct from x.ms`,
    [jsonb(fleets)],
  );
}

/** Undefined if no fleet is ephemeral and no departure is recorded. */
export async function isAnyAgentConnected(db: Db): Promise<boolean | undefined> {
  const { rows } = await db.query<{ any: boolean }>(
    `select exists (select from agents where connected) as any
      where exists (select from fleets where forget_after_ms is not null) or exists (select from departures)`,
  );
  return rows[0]?.any;
}

export type FleetHost = { fleet: string; host: string };

/**
 * Ephemeral hosts that are offline and not known to have left. Excludes hosts that may be offline for another reason:
 * an executor job may have stopped the collector, or the server may be refusing its credential.
 */
export async function readAbsences(db: Db): Promise<(FleetHost & Absence)[]> {
  const { rows } = await db.query<FleetHost & Absence>(
    `select (select fleet from wanted where host = c.uid), c.uid as host,
        extract(epoch from greatest(c.changed_at, u.changed_at))::float8 * 1000 as "sinceMs",
        ${hasSaidGoodbye("c.uid")} as "hasUpdaterSaidGoodbye"
       from agents c left join lateral (select changed_at from agents where collector_uid = c.uid and link = 'linked'
           order by last_seen_at desc limit 1) u on true
      where not c.connected and c.kind <> 'updater' and not ${hasDeparted("c.uid")}
        and (select f.forget_after_ms is not null and not ${IS_CONNECTED} from wanted w join fleets f on f.name = w.fleet where w.host = c.uid)
        and (select ${REFUSAL} is null from agents a where a.uid = c.uid)
        and (select job from offers where host = c.uid and closed_at is null) is null`,
  );
  return rows;
}

/** Records the departure of each host that is still offline. Returns the newly recorded hosts. */
export async function recordDepartures(tx: Db, hosts: readonly string[], now: Date): Promise<string[]> {
  const { rows } = await tx.query<{ host: string }>(
    `insert into departures (host, at) select c.uid, $2 from agents c where c.uid = any($1::uuid[]) and not ${IS_CONNECTED}
       for key share of c skip locked on conflict do nothing returning host`,
    [hosts, now],
  );
  return rows.map(({ host }) => host);
}

const DEPARTED =
  "departures d join agents c on c.uid = d.host left join wanted w on w.host = d.host left join fleets f on f.name = w.fleet";

/** Departed hosts that have reconnected, or whose fleet is no longer ephemeral. */
export async function readReturned(db: Db): Promise<{ fleet: string | null; host: string }[]> {
  const { rows } = await db.query<{ fleet: string | null; host: string }>(
    `select w.fleet, d.host from ${DEPARTED} where ${IS_CONNECTED} or w.fleet is not null and f.forget_after_ms is null`,
  );
  return rows;
}

export async function clearDepartures(tx: Db, hosts: readonly string[]): Promise<void> {
  await tx.query("delete from departures where host = any($1::uuid[])", [hosts]);
}

/** Departed hosts that are due to be forgotten. A host whose fleet was removed from Git is due immediately. */
export async function readExpired(db: Db, now: Date, limit: number): Promise<string[]> {
  const { rows } = await db.query<{ host: string }>(
    `select d.host from ${DEPARTED}
      where (w.fleet is null or d.at + f.forget_after_ms * interval '1 ms' <= $1) and not ${IS_CONNECTED} order by d.at limit $2`,
    [now, limit],
  );
  return rows.map(({ host }) => host);
}

export const hasDepartures = async (db: Db): Promise<boolean> =>
  (await db.query("select from departures limit 1")).rowCount === 1;
