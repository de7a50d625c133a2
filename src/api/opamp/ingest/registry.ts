/**
 * The agents that this process has in memory: those connected here and those with unwritten changes. A connecting
 * agent is first loaded from the database, in batches, so that it need not resend its full state after a server
 * restart or a move to another replica.
 */
import { uidToBytes } from "../../../protocol/uid.ts";
import { loadAgents, type AgentRecord } from "../../../store/agent/agents.ts";
import type { Pool } from "../../../store/database.ts";
import { createBatchedLookup } from "../admission/batched-lookup.ts";
import type { Agent } from "../transport/connection.ts";

export type Registry = {
  get(uid: string): Agent | undefined;
  /** Reads the agent's row, if it has one. The same UID gives the same agent until it is forgotten. */
  load(uid: string): Promise<Agent>;
  forget(agent: Agent): void;
  all(): Iterable<Agent>;
};

const GATHER_MS = 40;

/** `replica` is this process's ID in the agents' rows. */
export function createRegistry(pool: Pool, replica: string): Registry {
  const agents = new Map<string, Agent>();
  const asked = new Map<string, Promise<Agent>>();
  const rows = createBatchedLookup({
    query: (uids) => loadAgents(pool, uids, replica),
    keepMs: 0,
    gatherMs: GATHER_MS,
    nowMs: () => performance.now(),
  });

  const read = async (uid: string): Promise<Agent> => {
    const record = await rows.ask(uid);
    const connectedTo = otherReplicaOf(record, replica);
    const agent: Agent = {
      uid,
      uidBytes: Buffer.from(uidToBytes(uid)),
      record,
      hasRow: record !== undefined,
      connection: undefined,
      lastSequence: record?.sequenceNum,
      byRow: record !== undefined && connectedTo === undefined,
      askedFull: false,
      connectedTo,
      gone: false,
      beats: false,
    };
    agents.set(uid, agent);
    return agent;
  };
  return {
    get: (uid) => agents.get(uid),
    load(uid) {
      const known = agents.get(uid);
      if (known !== undefined) return Promise.resolve(known);
      const pending = asked.get(uid) ?? read(uid).finally(() => asked.delete(uid));
      asked.set(uid, pending);
      return pending;
    },
    forget(agent) {
      if (agents.get(agent.uid) === agent) agents.delete(agent.uid);
    },
    all: () => agents.values(),
  };
}

const otherReplicaOf = (record: AgentRecord | undefined, replica: string): string | undefined =>
  record?.connected === true && record.replica !== replica ? (record.replica ?? undefined) : undefined;
