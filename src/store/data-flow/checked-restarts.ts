/**
 * A rollout starts from a sample of its configurations, and a catch-up from none. So each distinct change is also
 * checked for stored state, queues in memory, merged series and closed endpoints before its first offer.
 */
import { setImmediate } from "node:timers/promises";
import { exemptionsOfAdoption, removedByAdoption, type Removed } from "../../domain/data-flow/gate/adoption.ts";
import { exemptionsOf } from "../../domain/data-flow/gate/await-queue.ts";
import {
  changeBetween,
  UNKNOWN_CHANGE,
  type Exemptions,
  type FlowChange,
} from "../../domain/data-flow/gate/flow-change.ts";
import { abandonedByAdoption, shapeOfChange } from "../../domain/data-flow/gate/restart-effects.ts";
import { offsetsOf, queuesOf } from "../../domain/data-flow/gate/stranded-queues.ts";
import { streamsOf } from "../../domain/data-flow/gate/touched-streams.ts";
import { topologyOf } from "../../domain/data-flow/topology.ts";
import { parseRendered } from "../../domain/fleet/parse-rendered.ts";
import { CONFIG_STATUS } from "../../domain/rollout/attempt/attempt-facts.ts";
import type { Db, Pool } from "../database.ts";
import { jsonb } from "../jsonb.ts";
import type { RolloutRow } from "../rollout/rollouts.ts";
import { redirectionOf } from "../../domain/flow-graph/closed-endpoints.ts";
import { structureReader } from "../flow-graph/structures.ts";
import { findAwaited, STILL_AWAITED, type AwaitedHost } from "./closed-endpoints.ts";
import { hasStreams } from "./flow-streams.ts";
import { readNetwork, type Network } from "./linked-hosts.ts";

/** Decrypts and parses an effective configuration. Undefined if it is unreadable. */
export type EffectiveReader = (sealed: Buffer) => unknown;
/** `hasMoved`: a catch-up replaces the configuration that another fleet has sent. */
type Restart = { host: string; running: string; offered: string; hasMoved: boolean };

/** SQL condition for a row `fh` of `flow_hosts`, as in the index `flow_hosts_queueing`. */
export const IS_QUEUEING = "(fh.stalled_since is not null or fh.behind_since is not null)";

/** SQL condition: a catch-up only takes a change back from collector `c`, which must not wait. */
export const takesBack = (target: string): string => `($2::int = 0 and (select true from rollouts ur
      cross join lateral (select * from targets where (fleet, n, host) = (ur.fleet, ur.n, c.uid) offset 0) ut
      where ur.fleet = $1 and ur.n > 0 and (ur.is_revert or ur.state <> 'succeeded')
        and (ur.is_revert and ut.from_config_hash = c.remote_config_hash
        or ut.to_config_hash = c.remote_config_hash and ur.state <> 'succeeded'
          and ${target}.to_config_hash in (ut.back_config_hash, ut.from_config_hash)) limit 1) is not null)`;

/**
 * SQL for the hash of what collector `c` runs: a stored configuration, or else its effective one. Null if that is
 * unknown, or with `takesBack`.
 */
export const runningOf = (target: string): string => `case when not ${takesBack(target)}
    then coalesce((select hash from configs where hash = case when c.remote_config_status = ${CONFIG_STATUS.failed}
        then c.applied_config_hash else c.remote_config_hash end),
      case when c.receives_data then sha256(c.effective_config) end) end`;

const HAS_MOVED = `$2 = 0 and (select a.fleet from attempts a where a.host = c.uid and (a.phase = 'succeeded') is true
  order by a.finished_at desc limit 1) <> $1`;

/**
 * The distinct changes of these hosts that still need the check. Without streams, only exporters' state and queues hold
 * a host, and the first configuration from its fleet. A new version alone matters only for a queue in memory.
 */
export async function findUncheckedRestarts(db: Db, row: RolloutRow, hosts: readonly string[]): Promise<Restart[]> {
  if (hosts.length === 0 || row.isRevert) return [];
  const { rows } = await db.query<Restart>(
    `select host, encode(running, 'hex') as running, encode(offered, 'hex') as offered, has_moved as "hasMoved"
       from (select distinct on (2, 3) host, running, coalesce(offered, running) as offered, is_queueing, has_moved
           from (select h.host, ${runningOf("t")} as running, t.to_config_hash as offered, q.is_queueing, (${HAS_MOVED}) is true as has_moved
               from unnest($3::uuid[]) h(host)
                 cross join lateral (select to_config_hash from targets where (fleet, n, host) = ($1, $2, h.host) offset 0) t
                 cross join lateral (select * from agents where uid = h.host offset 0) c
                 cross join lateral (select (select ${IS_QUEUEING} from flow_hosts fh where fh.host = h.host) is true as is_queueing) q
              where t.to_config_hash is not null or q.is_queueing offset 0) x
          where running is not null order by 2, 3, is_queueing desc, has_moved desc offset 0) p
      where (running <> offered or is_queueing)
        and (select exempt is not null and (awaited is null or exists (${STILL_AWAITED}))
          from checked_restarts where (fleet, n, running, offered) = ($1, $2, p.running, p.offered)) is not true
        and ($4 or is_queueing or has_moved or (select position('storage'::bytea in body) + position('wal'::bytea in body) > 0
          from configs where hash = p.running) is not false)`,
    [row.fleet, row.n, hosts, hasStreams(row)],
  );
  return rows;
}

type Texts = Restart & { before: Buffer | null; sealed: Buffer | null; after: Buffer | null };
type Effects = { change: FlowChange; exempt: Exemptions; removed: Removed[] };
const UNKNOWN: Effects = { change: UNKNOWN_CHANGE, exempt: exemptionsOf([]), removed: [] };

function effectsOfAdoption({ sealed, after, running, offered }: Texts, readEffective?: EffectiveReader): Effects {
  try {
    const effective = sealed === null ? undefined : readEffective?.(sealed);
    const next = running === offered ? effective : after && parseRendered(after.toString());
    if (effective === undefined || next === null) return UNKNOWN;
    return {
      change: { ...UNKNOWN_CHANGE, abandoned: abandonedByAdoption(effective, next) },
      exempt: exemptionsOfAdoption(effective, next),
      removed: removedByAdoption(effective, next),
    };
  } catch {
    // One host's malformed report must not fail the offers of all others.
    return UNKNOWN;
  }
}

function effectsOfChange(texts: readonly string[], hasMoved: boolean): Effects {
  const [before, after] = texts.map((it) => parseRendered(it));
  const change = changeBetween(topologyOf(before), topologyOf(after), true);
  return { change, exempt: exemptionsOf([change]), removed: hasMoved ? removedByAdoption(before, after) : [] };
}

function createEffectsReader(readEffective: EffectiveReader | undefined): (it: Texts) => Effects {
  const known = new Map<string, Effects>();
  return (it) => {
    if (it.before === null) return effectsOfAdoption(it, readEffective);
    if (it.after === null) return UNKNOWN;
    const texts = [it.before.toString(), it.after.toString()] as const;
    const shape = `${it.hasMoved} ${shapeOfChange(...texts)}`;
    const effects = known.get(shape) ?? effectsOfChange(texts, it.hasMoved);
    known.set(shape, effects);
    return effects;
  };
}

/** `changes` has one host for each. Most changes keep their endpoints, and so need nothing of other fleets. */
async function awaitedBy(pool: Pool, changes: Map<FlowChange, Restart>): Promise<Map<FlowChange, AwaitedHost[]>> {
  const found = new Map<FlowChange, AwaitedHost[]>();
  let network: Network | undefined;
  for (const [change, { host, running, offered }] of changes) {
    if (!change.outputs.some((it) => it.isChanged)) continue;
    const structureOf = await structureReader(pool);
    const structure = await structureOf(offered);
    const redirection = redirectionOf(await structureOf(running), structure);
    if (redirection.added.length === 0) continue;
    network ??= await readNetwork(pool, "desired");
    const { fleet, hostName = "" } = network.hosts.find((it) => it.host === host) ?? {};
    const from = network.fleets.find(({ name }) => name === fleet);
    const awaited = from === undefined ? [] : await findAwaited(network, { ...from, structure, hostName }, redirection);
    if (awaited.length > 0) found.set(change, awaited);
  }
  return found;
}

/** Records what the changes of these hosts abandon or merge. Parsing is slow, so do not call this under a lock. */
export async function checkRestarts(
  db: Pool,
  row: RolloutRow,
  hosts: readonly string[],
  readEffective: EffectiveReader | undefined,
): Promise<void> {
  const { rows } = await db.query<Texts>(
    `select x.*, b.before, (select body from configs where hash = decode(x.offered, 'hex')) as after,
        (select effective_config from agents where uid = x.host and b.before is null) as sealed
       from jsonb_to_recordset($1) x(host uuid, running text, offered text, "hasMoved" boolean)
         cross join lateral (select (select body from configs where hash = decode(x.running, 'hex')) as before) b`,
    [jsonb(await findUncheckedRestarts(db, row, hosts))],
  );
  const [effectsOf, effects] = [createEffectsReader(readEffective), [] as Effects[]];
  for (const it of rows) {
    effects.push(effectsOf(it));
    await setImmediate();
  }
  const changes = effects.map(({ change }) => change);
  const gated = hasStreams(row) ? rows : [];
  const awaited = await awaitedBy(db, new Map(gated.map((it, at) => [changes[at] ?? UNKNOWN_CHANGE, it])));
  const checked = rows.map(({ running, offered, before }, at) => {
    const { change, exempt, removed } = effects[at] ?? UNKNOWN;
    const [abandoned, isGated] = [change.abandoned ?? [], row.policy.dataFlow !== undefined];
    const offsets = before === null && isGated ? offsetsOf(running, abandoned) : [];
    return {
      running,
      offered,
      queues: [...queuesOf([{ config: running, abandoned }]), ...offsets],
      awaited: awaited.get(change),
      exempt,
      removed: isGated && removed.length > 0 ? removed : undefined,
    };
  });
  const streams = streamsOf(hasStreams(row) ? [...new Set(changes)] : []);
  await db.query(
    `with checked as (insert into checked_restarts (fleet, n, running, offered, queues, awaited, exempt, removed)
         select $1, $2, decode(running, 'hex'), decode(offered, 'hex'), queues, awaited, exempt, removed
           from jsonb_to_recordset($3) x(running text, offered text, queues jsonb, awaited jsonb, exempt jsonb, removed jsonb)
         on conflict (fleet, n, running, offered) do update set awaited = excluded.awaited, exempt = excluded.exempt,
           removed = excluded.removed returning queues),
       marked as (insert into queue_exemptions as q (fleet, n, redirected, persistent, stranded)
         select $1, $2, '{}', '{}', '[]' where exists (select from checked where queues <> '[]')
         on conflict (fleet, n) do update set stranded = '[]' where q.stranded is null)
     insert into flow_streams as s (fleet, n, key, stream, hosts) select $1, $2, it->>'key', it, 1 from jsonb_array_elements($4) it
     on conflict (fleet, n, key) do update set stream = excluded.stream || s.stream, hosts = greatest(s.hosts, 1)
       where excluded.stream || s.stream <> s.stream`,
    [
      row.fleet,
      row.n,
      jsonb(checked),
      jsonb(streams.filter((it) => (it.side === "in" ? it.abandons : (it.merges ?? it.splits)) !== undefined)),
    ],
  );
}

/** What this configuration removes from the rollout's adopted hosts. */
export async function readRemoved(db: Db, { fleet, n }: RolloutRow, offered: string): Promise<Removed[]> {
  const { rows } = await db.query<{ it: Removed }>(
    `select distinct on (it->'what', it->'signal', it->'id') it from checked_restarts, jsonb_array_elements(removed) it
      where fleet = $1 and n = $2 and removed is not null and offered = decode($3, 'hex')`,
    [fleet, n, offered],
  );
  return rows.map(({ it }) => it);
}
