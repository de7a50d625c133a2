/**
 * Operator commands to one agent, as a row plus a notification. Whichever replica has the agent's connection runs the
 * command. Commands are not queued: one that times out is never run later.
 */
import type { AgentKind } from "../../domain/agents/classify.ts";
import { agentKind } from "./agent-kind.ts";
import { resyncConfig, type ResyncFacts } from "../../domain/agents/resync.ts";
import { CHANNELS } from "../../domain/channels.ts";
import type { FullDisk } from "../../domain/diagnostics/wire.ts";
import { fullDiskOf } from "../diagnostics/full-disks.ts";
import { notify, type Db } from "../database.ts";
import { readHostBlockers } from "./host-blockers.ts";
import { isAwaitingRestoreCheck } from "../restore-check/outage.ts";

export type CommandKind = "restart" | "resync";
export type CommandAnswer = "sent" | "not_connected" | "not_supported";

export type CommandTarget = {
  uid: string;
  hostName: string;
  kind: AgentKind;
  connected: boolean;
  capabilities: bigint;
  /** The phase of the host's current attempt, or null. */
  phase: string | null;
  offer: string | null;
  fullDisk: FullDisk | null;
  /** The components that the collector lacks for the configuration that a resync would send. */
  missing: string[] | null;
};

type Resync = Pick<TakenCommand, "config" | "body"> & Pick<CommandTarget, "missing">;
const NO_RESYNC: Resync = { config: null, body: null, missing: null };

async function readResync(db: Db, uid: string, now: Date): Promise<Resync> {
  if (await isAwaitingRestoreCheck(db, uid)) return NO_RESYNC;
  const facts = await db.query<ResyncFacts>(
    `select case when coalesce(w.version = a.version, true) then encode(w.config_hash, 'hex') end as desired,
        (w.config_hash in (a.sent_config_hash, a.remote_config_hash, a.applied_config_hash, a.failed_config_hash)
          or exists (select from offers o where o.recipient = a.uid and o.config_hash = w.config_hash and o.sent_at is not null)) is true as "wasSent",
        encode(coalesce(a.sent_config_hash, a.remote_config_hash), 'hex') as "lastSent", encode(a.applied_config_hash, 'hex') as "lastApplied"
       from agents a left join wanted w on w.host = a.uid where a.uid = $1`,
    [uid],
  );
  if (facts.rows[0] === undefined) return NO_RESYNC;
  const { rows } = await db.query<Resync>(
    `select c.hash as config, c.body, missing_components(c.hash, a.credential, a.components_hash) as missing
       from agents a, configs c where a.uid = $1 and c.hash = decode($2, 'hex')`,
    [uid, resyncConfig(facts.rows[0], await readHostBlockers(db, uid, now))],
  );
  return rows[0] ?? NO_RESYNC;
}

/** Locks the agent until the transaction ends. */
export async function lockCommandTarget(tx: Db, uid: string, now = new Date()): Promise<CommandTarget | undefined> {
  const { rows } = await tx.query<Omit<CommandTarget, "missing">>(
    `select a.uid, a.host_name as "hostName", ${agentKind("a")} as kind, a.connected, a.capabilities,
        ${fullDiskOf("a.uid")} as "fullDisk",
        (select p.phase from attempts p where p.host = h.host and p.finished_at is null and p.phase <> 'pending' limit 1) as phase,
        (select o.kind from offers o where o.host = h.host and o.closed_at is null limit 1) as offer
       from agents a
         cross join lateral (select case when a.kind = 'updater' then a.collector_uid else a.uid end as host) h
      where a.uid = $1 for update of a`,
    [uid],
  );
  return rows[0] && { ...rows[0], missing: (await readResync(tx, uid, now)).missing };
}

/** Stores a command for the replica that has the agent's connection. Returns its ID. */
export async function addCommand(
  tx: Db,
  it: { uid: string; kind: CommandKind; by: string },
  now: Date,
): Promise<string> {
  await tx.query("delete from agent_commands where uid = $1 and requested_at < $2", [
    it.uid,
    new Date(now.getTime() - KEPT_MS),
  ]);
  const { rows } = await tx.query<{ id: string }>(
    "insert into agent_commands (uid, kind, requested_by, requested_at) values ($1, $2, $3, $4) returning id",
    [it.uid, it.kind, it.by, now],
  );
  await notify(tx, CHANNELS.commands, it.uid);
  return rows[0]?.id ?? "";
}
const KEPT_MS = 24 * 3_600_000;

export type TakenCommand = { id: string; uid: string; kind: CommandKind; config: Buffer | null; body: Buffer | null };

/** Locks these agents' pending, unexpired commands. A resync includes the configuration to send. */
export async function lockCommands(tx: Db, uids: readonly string[], since: Date, now: Date): Promise<TakenCommand[]> {
  const { rows } = await tx.query<Pick<TakenCommand, "id" | "uid" | "kind">>(
    `select id, uid, kind from agent_commands where answer is null and uid = any($1::uuid[]) and requested_at > $2
      order by requested_at for update skip locked`,
    [uids, since],
  );
  const taken: TakenCommand[] = [];
  for (const row of rows)
    taken.push({ ...row, ...(row.kind === "resync" ? await readResync(tx, row.uid, now) : NO_RESYNC) });
  return taken;
}

export type Answered = { id: string; answer: CommandAnswer; config: Buffer | null };

/** Stores the results. `tellAnswered` notifies the waiting callers after the commands were sent. */
export async function answerCommands(db: Db, answers: readonly Answered[], now: Date): Promise<void> {
  if (answers.length === 0) return;
  await db.query(
    `update agent_commands c set answer = x.answer, sent_config = x.config, answered_at = $4
       from unnest($1::uuid[], $2::text[], $3::bytea[]) as x(id, answer, config) where c.id = x.id`,
    [answers.map((one) => one.id), answers.map((one) => one.answer), answers.map((one) => one.config), now],
  );
}

export const tellAnswered = (db: Db, id: string): Promise<unknown> => notify(db, CHANNELS.commands, id);

export const readCommandAnswer = async (
  db: Db,
  id: string,
): Promise<{ answer: CommandAnswer | null; config: string | null } | undefined> =>
  (
    await db.query<{ answer: CommandAnswer | null; config: string | null }>(
      `select answer, encode(sent_config, 'hex') as config from agent_commands where id = $1`,
      [id],
    )
  ).rows[0];

/** Cancels the command so that it cannot run later. False if it was just answered. */
export async function giveUpCommand(db: Db, id: string, now: Date): Promise<boolean> {
  const { rowCount } = await db.query(
    "update agent_commands set answer = 'not_connected', answered_at = $2 where id = $1 and answer is null",
    [id, now],
  );
  return rowCount === 1;
}

export type FailedResync = { uid: string; config: Buffer; body: Buffer };

/**
 * Locks the agents in `uids` that rejected a resynced configuration, previously ran another one from Myriarch, and have
 * no open offer. Returns that previous configuration, so that the caller can revert to it.
 */
export async function lockFailedResyncs(tx: Db, uids: readonly string[]): Promise<FailedResync[]> {
  if (uids.length === 0) return [];
  const { rows } = await tx.query<FailedResync>(
    `select a.uid, c.hash as config, c.body from agents a join configs c on c.hash = a.applied_config_hash
      where a.uid = any($1::uuid[]) and a.sent_config_by = 'resync' and a.remote_config_status = 3
        and a.remote_config_hash = a.sent_config_hash and a.applied_config_hash <> a.sent_config_hash
        and not exists (select from offers o where o.host = a.uid and o.closed_at is null)
      order by a.uid for update of a`,
    [uids],
  );
  return rows;
}
