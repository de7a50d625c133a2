/**
 * A rollout starts from a sample of its configurations, and a catch-up from none. So each distinct change is also
 * checked for stored state, merged series and closed endpoints before its first offer.
 */
import { setImmediate } from "node:timers/promises";
import { changeBetween, UNKNOWN_CHANGE, type FlowChange } from "../../domain/data-flow/gate/flow-change.ts";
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
type Restart = { host: string; running: string; offered: string };

/**
 * SQL for the hash of what collector `c` runs: a stored configuration, or else its effective one. Null if that is
 * unknown, or if a catch-up only takes a change back, which must not wait.
 */
export const runningOf = (target: string): string => `case when $2::int > 0 or (select true from rollouts ur
      cross join lateral (select * from targets where (fleet, n, host) = (ur.fleet, ur.n, c.uid) offset 0) ut
      where ur.fleet = $1 and ur.n > 0 and (ur.is_revert or ur.state <> 'succeeded')
        and (ur.is_revert and ut.from_config_hash = c.remote_config_hash
        or ut.to_config_hash = c.remote_config_hash and ur.state <> 'succeeded'
          and ${target}.to_config_hash in (ut.back_config_hash, ut.from_config_hash)) limit 1) is null
    then coalesce((select hash from configs where hash = case when c.remote_config_status = ${CONFIG_STATUS.failed}
        then c.applied_config_hash else c.remote_config_hash end),
      case when c.receives_data then sha256(c.effective_config) end) end`;

/** The distinct changes of these hosts that still need the check. Without the gate, only exporters' state holds a host. */
export async function findUncheckedRestarts(db: Db, row: RolloutRow, hosts: readonly string[]): Promise<Restart[]> {
  if (hosts.length === 0 || row.isRevert) return [];
  const { rows } = await db.query<Restart>(
    `select host, encode(running, 'hex') as running, encode(offered, 'hex') as offered
       from (select distinct on (2, 3) h.host, ${runningOf("t")} as running, t.to_config_hash as offered
           from unnest($3::uuid[]) h(host)
             cross join lateral (select to_config_hash from targets where (fleet, n, host) = ($1, $2, h.host) offset 0) t
             cross join lateral (select * from agents where uid = h.host offset 0) c
          where t.to_config_hash is not null offset 0) p
      where running <> offered
        and (select awaited is null or exists (${STILL_AWAITED})
          from checked_restarts where (fleet, n, running, offered) = ($1, $2, p.running, p.offered)) is not true
        and ($4 or (select position('storage'::bytea in body) + position('wal'::bytea in body) > 0
          from configs where hash = p.running) is not false)`,
    [row.fleet, row.n, hosts, hasStreams(row)],
  );
  return rows;
}

type Texts = Restart & { before: Buffer | null; sealed: Buffer | null; after: Buffer | null };

function adoptionOf(sealed: Buffer, after: Buffer, readEffective: EffectiveReader | undefined): FlowChange {
  try {
    const effective = readEffective?.(sealed);
    if (effective === undefined) return UNKNOWN_CHANGE;
    return { ...UNKNOWN_CHANGE, abandoned: abandonedByAdoption(effective, parseRendered(after.toString())) };
  } catch {
    // One host's malformed report must not fail the offers of all others.
    return UNKNOWN_CHANGE;
  }
}

function createChangeReader(readEffective: EffectiveReader | undefined): (it: Texts) => FlowChange {
  const known = new Map<string, FlowChange>();
  const topology = (body: Buffer) => topologyOf(parseRendered(body.toString()));
  return ({ before, sealed, after }) => {
    if (after === null) return UNKNOWN_CHANGE;
    if (before === null) return sealed === null ? UNKNOWN_CHANGE : adoptionOf(sealed, after, readEffective);
    const shape = shapeOfChange(before.toString(), after.toString());
    const change = known.get(shape) ?? changeBetween(topology(before), topology(after), true);
    known.set(shape, change);
    return change;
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
       from jsonb_to_recordset($1) x(host uuid, running text, offered text)
         cross join lateral (select (select body from configs where hash = decode(x.running, 'hex')) as before) b`,
    [jsonb(await findUncheckedRestarts(db, row, hosts))],
  );
  const [changeOf, changes] = [createChangeReader(readEffective), [] as FlowChange[]];
  for (const it of rows) {
    changes.push(changeOf(it));
    await setImmediate();
  }
  const gated = hasStreams(row) ? rows : [];
  const awaited = await awaitedBy(db, new Map(gated.map((it, at) => [changes[at] ?? UNKNOWN_CHANGE, it])));
  const checked = rows.map(({ running, offered, before }, at) => {
    const abandoned = changes[at]?.abandoned ?? [];
    const offsets = before === null && row.policy.dataFlow !== undefined ? offsetsOf(running, abandoned) : [];
    return {
      running,
      offered,
      queues: [...queuesOf([{ config: running, abandoned }]), ...offsets],
      awaited: awaited.get(changes[at] ?? UNKNOWN_CHANGE),
    };
  });
  const streams = streamsOf(hasStreams(row) ? [...new Set(changes)] : []);
  await db.query(
    `with checked as (insert into checked_restarts select $1, $2, decode(running, 'hex'), decode(offered, 'hex'), queues, awaited
           from jsonb_to_recordset($3) x(running text, offered text, queues jsonb, awaited jsonb)
         on conflict (fleet, n, running, offered) do update set awaited = excluded.awaited returning queues),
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
