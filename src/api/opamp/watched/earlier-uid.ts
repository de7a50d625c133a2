/** Finds the instance UID that a restarted watched collector had before, so that it can continue its row. */
import { setTimeout as pause } from "node:timers/promises";
import { candidatesFor, type Namesake, type Newcomer } from "../../../domain/watch/succession.ts";
import { AGENT_CAPABILITY, hasBit, SERVER_FLAG, type AgentToServer } from "../../../protocol/messages.ts";
import { readNamesakes } from "../../../store/agent/watched-hosts.ts";
import type { Pool } from "../../../store/database.ts";
import { createBatchedLookup } from "../admission/batched-lookup.ts";
import { reportedFiles, type MaskConfig } from "../effective-config/mask-config.ts";
import { applyDescription, blankRecord } from "../ingest/apply-report.ts";
import type { Registry } from "../ingest/registry.ts";
import type { Connection } from "../transport/connection.ts";
import { mergeSuccessions } from "./forget-watched.ts";

/**
 * Returns undefined if the sender is not a watched host, already has a row, or matches no offline host. `flags`: the
 * message cannot identify its sender, so drop it and answer with these flags.
 */
export type FindEarlierUid = (
  connection: Connection,
  message: AgentToServer,
) => Promise<{ uid: string } | { flags: bigint } | undefined>;
type Deps = { pool: Pool; registry: Registry; maskConfig: MaskConfig; now: () => Date };

/** Time for a dead connection to fail its ping, and for another replica to write a disconnect. */
const SETTLE_MS = 750;
/**
 * How long an assigned UID is reserved. It still looks offline until the collector's next message, and must not be
 * assigned twice.
 */
const RESERVED_MS = 5_000;
/** Time for the row of a new agent to be written. */
const WRITTEN_MS = 750;
/** A collector connects while it starts, so its first message may lack its configuration. */
const CONFIG_WAIT = { asks: 4, everyMs: 250, forgetMs: 10_000 };
const GATHER_MS = 40;
const UID_CHARS = 36;

export function createFindEarlierUid({ pool, registry, maskConfig, now }: Deps): FindEarlierUid {
  /** When each UID was handed out. A later message from it ends the reservation. */
  const reserved = new Map<string, number>();
  const namesakes = createBatchedLookup<Namesake[]>({
    keepMs: 0,
    gatherMs: GATHER_MS,
    nowMs: () => performance.now(),
    async query(keys) {
      const agents = keys.map((key) => ({ uid: key.slice(0, UID_CHARS), hostName: key.slice(UID_CHARS) }));
      const found = await readNamesakes(pool, agents);
      return new Map(keys.map((key, i) => [key, found.get(i) ?? []]));
    },
  });
  const isOffline = ({ uid, isConnected, lastSeenMs }: Namesake): boolean => {
    const agent = registry.get(uid);
    // Prefer the in-memory state, which is more current than the row.
    const isHeld =
      agent === undefined ? isConnected : agent.connection !== undefined || agent.connectedTo !== undefined;
    return !isHeld && (agent?.record?.lastSeenAt.getTime() ?? lastSeenMs) >= (reserved.get(uid) ?? 0);
  };
  const mergeSoon = createMergeSoon(pool);
  /** How often each new agent was asked for its configuration. */
  const asked = new Map<string, number>();
  return async (connection, message) => {
    const { instanceUid, agentDescription, effectiveConfig, capabilities } = message;
    const asks = asked.get(instanceUid) ?? 0;
    if (asks > 0 && agentDescription === undefined) return { flags: 0n };
    asked.delete(instanceUid);
    const described = newcomerOf(connection, message, now());
    // A row of another host does not count: a copied `instance_uid` gives many hosts the same UID at each start.
    if (described === undefined || registry.get(instanceUid)?.record?.hostName === described.hostName) return undefined;
    const read = async (): Promise<Namesake[]> => (await namesakes.ask(instanceUid + described.hostName)) ?? [];
    const all = await read();
    if (all.length === 0) return undefined;
    const files = reportedFiles(effectiveConfig);
    if (
      files.length === 0 &&
      hasBit(capabilities, AGENT_CAPABILITY.reportsEffectiveConfig) &&
      asks < CONFIG_WAIT.asks
    ) {
      await pause(CONFIG_WAIT.everyMs);
      asked.set(instanceUid, asks + 1);
      setTimeout(() => asked.delete(instanceUid), CONFIG_WAIT.forgetMs).unref();
      return { flags: SERVER_FLAG.reportFullState };
    }
    const { inputs } = maskConfig(files, { attributes: described.attributes });
    const newcomer: Newcomer = { ...described, inputs };
    let candidates = candidatesFor(newcomer, all);
    if (candidates.length > 0 && !candidates.some(isOffline)) {
      for (const { uid } of candidates) registry.get(uid)?.connection?.ping();
      await pause(SETTLE_MS);
      candidates = candidatesFor(newcomer, await read());
    }
    const uid = candidates.find(isOffline)?.uid;
    if (uid === undefined) {
      mergeSoon();
      return undefined;
    }
    reserved.set(uid, now().getTime());
    setTimeout(() => reserved.delete(uid), RESERVED_MS).unref();
    return { uid };
  };
}

/**
 * Merges rows before the next sweep does, so that a collector with a new snippet is not listed twice until then. The
 * sweep repeats a failed merge, and logs the error.
 */
function createMergeSoon(pool: Pool): () => void {
  let timer: NodeJS.Timeout | undefined;
  return () => {
    clearTimeout(timer);
    timer = setTimeout(() => void mergeSuccessions(pool).catch(() => undefined), WRITTEN_MS).unref();
  };
}

function newcomerOf(
  { credential }: Connection,
  { instanceUid, agentDescription, capabilities }: AgentToServer,
  now: Date,
): (Omit<Newcomer, "inputs"> & { hostName: string; attributes: Record<string, unknown> }) | undefined {
  if (agentDescription === undefined) return undefined;
  const record = { ...blankRecord(instanceUid, credential, now), capabilities };
  applyDescription(record, agentDescription, credential.watchOnly === true);
  const { kind, hostName, serviceName, version, attributes } = record;
  if (kind !== "watched" || hostName === "") return undefined;
  const namespace = attributes["k8s.namespace.name"];
  return {
    hostName,
    attributes,
    serviceName,
    version,
    namespace: typeof namespace === "string" ? namespace : "",
    credential: credential.name,
    hostCredential: credential.own?.host ?? null,
    succeeds: credential.succeeds,
  };
}
