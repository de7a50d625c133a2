/** The statements that write one batch of the write buffer, and the notification that names its hosts. */
import { AGENT_SCOPES, type AgentChange, type AgentScope } from "../../../domain/agents/agent-change.ts";
import {
  addConnectionEvents,
  existingAgents,
  lockLinks,
  notifyAgentChanges,
  relink,
  writeAgents,
  writeStatuses,
  type ConnectionEvent,
  type LinkChange,
} from "../../../store/agent/agents.ts";
import type { SealedReport } from "../../../store/agent/agent-config.ts";
import { correctIdentities, readIdentities } from "../../../store/agent/collector-identity.ts";
import type { Db } from "../../../store/database.ts";
import type { StoredFile } from "../effective-config/effective-config.ts";
import type { Agent } from "../transport/connection.ts";

/** `isWhole`: more than health and package status changed. `files`: a reported configuration, not yet masked. */
export type Pending = { scope: AgentScope; isWhole: boolean; files: readonly StoredFile[] | undefined };
export type Batch = ReadonlyMap<Agent, Pending>;
type Entry = [Agent, Pending];

/** Rows per statement. */
export const MAX_ROWS = 1_000;

/**
 * Writes only health and package status. Returns the agents that need a full write, because their row is gone or
 * belongs to another replica. Skips agents with newer changes (`hasMore`), because their sequence number must not be
 * written before those changes.
 */
export async function writeStatusBatch(
  tx: Db,
  batch: Batch,
  hasMore: (agent: Agent) => boolean,
  replica: string,
  now: Date,
): Promise<Entry[]> {
  const tried: Entry[] = [];
  const done = new Set<string>();
  for (const part of partsOf(Array.from(batch))) {
    const current = part.filter(([agent]) => !agent.gone && !hasMore(agent));
    tried.push(...current);
    const records = current.flatMap(([{ record }]) => record ?? []);
    for (const uid of await writeStatuses(tx, records, replica, now)) done.add(uid);
  }
  const written = tried.filter(([{ uid }]) => done.has(uid));
  // A collector's actual version may come from its updater's package status.
  const installers = written.filter(([{ record }, { scope }]) => record?.kind === "updater" && scope !== "step");
  await correctIdentities(tx, installers.map(hostOf), new Map());
  await notifyAgentChanges(tx, changesOf(written));
  // A row that is inserted again needs its link too.
  return tried.flatMap(([agent, it]): Entry[] => (done.has(agent.uid) ? [] : [[agent, { ...it, scope: "identity" }]]));
}

/** Writes whole rows and connection events, and returns the links that changed. */
export async function writeWholeBatch(
  tx: Db,
  batch: Batch,
  { events, reports }: { events: readonly ConnectionEvent[]; reports: ReadonlyMap<string, SealedReport> },
  replica: string,
  now: Date,
): Promise<LinkChange[]> {
  const renamed = Array.from(batch).flatMap(([{ uid }, { scope }]) => (scope === "identity" ? [uid] : []));
  if (renamed.length > 0) await lockLinks(tx);
  const written = await withoutDeleted(tx, batch);
  const identities = await readIdentities(tx, renamed);
  for (const part of partsOf(written)) {
    const writes = part.flatMap(([{ uid, record }]) => (record ? [{ record, report: reports.get(uid) }] : []));
    await writeAgents(tx, writes, replica, now);
  }
  const links = renamed.length === 0 ? [] : await relink(tx, renamed);
  await correctIdentities(tx, written.map(hostOf), identities);
  await addConnectionEvents(tx, events);
  await notifyAgentChanges(tx, changesOf(written));
  return links;
}

/** A disconnect must not recreate a deleted row. A report does. */
async function withoutDeleted(tx: Db, batch: Batch): Promise<Entry[]> {
  const offline = Array.from(batch.keys()).flatMap((it) => (it.hasRow && it.connection === undefined ? [it.uid] : []));
  const deleted = new Set(offline);
  if (offline.length > 0) for (const uid of await existingAgents(tx, offline)) deleted.delete(uid);
  return Array.from(batch).filter(([{ uid, record }]) => record !== undefined && !deleted.has(uid));
}

/** Splits entries into chunks in UID order. Every transaction locks agents in that order, to avoid deadlocks. */
function partsOf(entries: readonly Entry[]): Entry[][] {
  const ordered = entries.toSorted(([a], [b]) => (a.uid < b.uid ? -1 : 1));
  return Array.from({ length: Math.ceil(ordered.length / MAX_ROWS) }, (_, i) =>
    ordered.slice(i * MAX_ROWS, (i + 1) * MAX_ROWS),
  );
}

const hostOf = ([{ uid, record }]: Entry): string => record?.collectorUid ?? uid;

const changesOf = (entries: readonly Entry[]): AgentChange[] =>
  AGENT_SCOPES.map((scope) => ({
    scope,
    hosts: [...new Set(entries.filter(([, it]) => it.scope === scope).map(hostOf))],
  }));
