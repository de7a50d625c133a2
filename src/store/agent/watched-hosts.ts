/** Finds the earlier rows of restarted watched collectors, and deletes the rows that are left over. */
import {
  CONTAINER_NAME,
  POD_ATTRIBUTE,
  type Leftover,
  type Namesake,
  type Succession,
} from "../../domain/watch/succession.ts";
import { readPredecessors } from "../auth/agent-tokens.ts";
import type { Db } from "../database.ts";
import { isListening } from "../listen.ts";
import { agentKind, isWatched } from "./agent-kind.ts";
import { text } from "./agents.ts";

const identity = (a: string): string => `'uid', ${a}.uid, 'serviceName', ${a}.service_name, 'version', ${a}.version,
  'namespace', coalesce(${a}.attributes->>'k8s.namespace.name', ''), 'credential', ${a}.credential,
  'hostCredential', ${a}.host_credential, 'inputs', ${a}.watched_inputs`;

const MAX_NAMESAKES = 50;
const MAX_ROWS = 1_000;

/**
 * For each agent, the watched hosts with the same host name, keyed by the agent's index in `agents`. Skips agents that
 * already have their own row with that name.
 */
export async function readNamesakes(
  db: Db,
  agents: readonly { uid: string; hostName: string }[],
): Promise<Map<number, Namesake[]>> {
  const { rows } = await db.query<{ at: number; namesakes: Namesake[] }>(
    `select k.n::int - 1 as at, jsonb_agg(jsonb_build_object(${identity("a")},
          'isConnected', a.connected and ${isListening("a.replica")},
          'firstSeenMs', floor(extract(epoch from a.first_seen_at) * 1000),
          'lastSeenMs', floor(extract(epoch from a.last_seen_at) * 1000))) as namesakes
       from unnest((select $1::uuid[]), (select $2::text[])) with ordinality as k(uid, name, n)
         cross join lateral (select * from agents m where lower(m.host_name) = lower(k.name) and m.uid <> k.uid and ${isWatched("m")}
           order by m.connected, m.last_seen_at desc limit ${MAX_NAMESAKES}) a
      where (select host_name from agents where uid = k.uid) is distinct from k.name group by k.n`,
    [agents.map(({ uid }) => uid), agents.map(({ hostName }) => text(hostName))],
  );
  return new Map(rows.map(({ at, namesakes }) => [at, namesakes]));
}

export async function readSuccessions(db: Db): Promise<Succession[]> {
  const { rows } = await db.query<Succession>(
    `select jsonb_build_object(${identity("e")}) as earlier,
        jsonb_build_object(${identity("l")}, 'kind', ${agentKind("l")}) as later,
        exists (select from agent_connections x join agent_connections y using (event, detail)
          where x.uid = e.uid and y.uid = l.uid and event = 'connected') as "sharesAddress",
        (extract(epoch from l.first_seen_at
          - greatest(e.last_seen_at, (select max(at) from agent_connections where uid = e.uid))) * 1000)::float8 as "gapMs"
       from agents e cross join lateral (select * from agents m
           where lower(m.host_name) = lower(e.host_name) and m.uid <> e.uid and m.watched_since is null
             and m.first_seen_at >= e.last_seen_at
             and (m.kind = 'collector' or m.watched)
           order by m.first_seen_at limit ${MAX_NAMESAKES}) l
      where ${isWatched("e")} and not e.connected and e.host_name <> ''
      order by e.first_seen_at, l.first_seen_at limit ${MAX_ROWS}`,
  );
  const predecessorsOf = await readPredecessors(
    db,
    rows.map(({ later }) => later.credential),
  );
  for (const { later } of rows) later.succeeds = predecessorsOf(later.credential);
  return rows;
}

const connectedAt = (a: string): string =>
  `(select max(at) from agent_connections where uid = ${a}.uid and event = 'connected')`;

/** Pairs of an offline watched host and a watched namesake that has been connected since before `since`. */
export async function readLeftovers(db: Db, since: Date): Promise<Leftover[]> {
  const { rows } = await db.query<Leftover>(
    `select jsonb_build_object(${identity("e")}) as offline, jsonb_build_object(${identity("r")}) as running,
        coalesce(extract(epoch from (select max(at) from agent_connections where uid = e.uid) - ${connectedAt("e")}) * 1000, 0)::float8 as "connectedMs"
       from agents e cross join lateral (select * from agents m
           where lower(m.host_name) = lower(e.host_name) and ${isWatched("m")} and m.connected and ${connectedAt("m")} < $1
           limit ${MAX_NAMESAKES}) r
      where ${isWatched("e")} and not e.connected and e.host_name <> '' limit ${MAX_ROWS}`,
    [since],
  );
  return rows;
}

/** Deletes those of these watched hosts that are offline, and returns their UIDs. */
export async function deleteWatched(db: Db, uids: readonly string[]): Promise<string[]> {
  const { rows } = await db.query<{ uid: string }>(
    `delete from agents where uid in (select uid from agents a
        where uid = any($1::uuid[]) and ${isWatched("a")} and not connected for update skip locked) returning uid`,
    [uids],
  );
  return rows.map(({ uid }) => uid);
}

/**
 * Moves the history of an offline watched host to its successor, and deletes it. Returns false if either row is locked
 * or no longer qualifies.
 */
export async function mergeWatched(tx: Db, from: string, to: string): Promise<boolean> {
  const { rowCount } = await tx.query(
    `select from agents a where (uid = $1 and ${isWatched("a")} and not connected) or (uid = $2 and watched_since is null)
      order by uid for update skip locked`,
    [from, to],
  );
  if (rowCount !== 2) return false;
  await tx.query("update agent_connections set uid = $2 where uid = $1", [from, to]);
  await tx.query(
    `with earlier as (delete from agents where uid = $1 returning least(first_seen_at, watched_since) as since)
     update agents set watched_since = (select since from earlier) where uid = $2`,
    [from, to],
  );
  return true;
}

/** Deletes watched hosts that went offline before these times, and returns their UIDs. */
export async function forgetWatched(db: Db, before: { container: Date; machine: Date }): Promise<string[]> {
  const { rows } = await db.query<{ uid: string }>(
    `delete from agents where uid in (select uid from agents a
        where ${isWatched("a")} and not connected and changed_at < $1 and (changed_at < $2 or attributes ? $3 or host_name ~ $4)
        limit ${MAX_ROWS} for update skip locked) returning uid`,
    [before.container, before.machine, POD_ATTRIBUTE, CONTAINER_NAME],
  );
  return rows.map(({ uid }) => uid);
}
