/**
 * Liveness checks. Pings detect half-open sockets. An agent that stops sending its promised heartbeats is
 * disconnected, and so is one whose credential is no longer valid. Silent agents are marked offline, whichever replica
 * they were connected to, and are eventually deleted.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { AGENT_CAPABILITY, hasBit } from "../../../protocol/messages.ts";
import { markSilent, notifyAgentChanges, readOldestContact } from "../../../store/agent/agents.ts";
import type { Pool } from "../../../store/database.ts";
import { CLOSE, MAX_MESSAGE_BYTES, type Connection } from "../transport/connection.ts";
import type { Credentials } from "../admission/credentials.ts";
import type { WriteBuffer } from "./write-buffer.ts";
import { WebSocketConnection } from "../transport/websocket-connection.ts";

export type Liveness = {
  /** Records activity other than a message, such as a pong. */
  alive(connection: Connection): void;
  /** Closes connections whose credential is no longer valid. Also runs every two seconds. */
  cutEnded(): Promise<void>;
  stop(): Promise<void>;
};
type Deps = {
  pool: Pool;
  connections: ReadonlySet<Connection>;
  credentials: Pick<Credentials, "ended">;
  fold: WriteBuffer;
  now: () => Date;
  offlineAfterMs: number;
  /** The longest delay that a lost notification causes. Default: 10 s. */
  sweepMs?: number | undefined;
  /** Memory limit for the incomplete messages of all connections. Default: 16 times the maximum message size. */
  maxPartialBytes?: number | undefined;
  /** Time limit for receiving one message. The default of one minute needs 2 Mbit/s for the largest. */
  maxPartialMs?: number | undefined;
  /** Called when a connection is closed because its incomplete message exceeded the time or memory limit. */
  onPartialCut: (connection: Connection, isLate: boolean) => void;
  sweepOffers: () => Promise<void>;
  forgetAway: () => Promise<void>;
  forgetWatched: () => Promise<void>;
  onError: (error: unknown) => void;
};

const SWEEP_MS = 10_000;
/** The longest time to notice an expired credential, or a revocation whose notification was lost. */
const CREDENTIALS_MS = 2_000;
/** Each connection is pinged every third sweep, a third of them at a time. */
const PING_EVERY = 3;
const PINGS_AT_ONCE = 100;
const LONGEST_PAUSE_MS = 100;
const MAX_PARTIAL_MS = 60_000;
const MAX_PARTIAL_BYTES = 16 * MAX_MESSAGE_BYTES;

export function createLiveness(deps: Deps): Liveness {
  const { fold, now, offlineAfterMs, onError, sweepMs = SWEEP_MS } = deps;
  const ending = new AbortController();
  let round = 0;
  let oldest: Date | null = null;
  const markOffline = async (): Promise<void> => {
    const before = new Date(now().getTime() - offlineAfterMs);
    // No agent can be overdue before the one that was silent longest at the last scan.
    if (oldest === null || oldest < before) oldest = await readOldestContact(deps.pool);
    if (oldest === null || oldest >= before) return;
    const silent = await markSilent(deps.pool, before, now());
    await notifyAgentChanges(deps.pool, [{ scope: "status", hosts: silent }]);
  };
  const cutEnded = (): Promise<void> => endConnections(deps);
  const sweep = async (): Promise<void> => {
    const due = cutSilent(deps).filter((_, at) => at % PING_EVERY === round % PING_EVERY);
    round++;
    const steps = await Promise.allSettled([
      pingGradually(due, sweepMs / 2, ending.signal),
      markOffline(),
      deps.sweepOffers(),
      deps.forgetAway(),
      deps.forgetWatched(),
    ]);
    for (const step of steps) if (step.status === "rejected") onError(step.reason);
  };
  const sweeps = every(sweepMs, sweep, onError);
  const checks = every(
    Math.min(CREDENTIALS_MS, sweepMs),
    async () => {
      cutPartial(deps);
      await cutEnded();
    },
    onError,
  );
  return {
    cutEnded,
    alive(connection) {
      connection.aliveAtMs = performance.now();
      const { agent } = connection;
      const record = agent?.record;
      if (record === undefined || agent === undefined) return;
      if (hasBit(record.capabilities, AGENT_CAPABILITY.reportsHeartbeat)) return;
      record.lastSeenAt = now();
      fold.heard(agent);
    },
    async stop() {
      ending.abort();
      await Promise.all([sweeps.stop(), checks.stop()]);
    },
  };
}

/** Returns the connections that stay. */
function cutSilent({ connections, offlineAfterMs }: Deps): Connection[] {
  const nowMs = performance.now();
  return [...connections].filter((connection) => {
    const record = connection.agent?.record;
    // An agent without heartbeats may be silent while it answers pings. An unidentified one must send a message soon.
    const promised = record === undefined || hasBit(record.capabilities, AGENT_CAPABILITY.reportsHeartbeat);
    const isSilent = nowMs - (promised ? connection.messageAtMs : connection.aliveAtMs) > offlineAfterMs;
    if (isSilent) connection.cut();
    return !isSilent;
  });
}

/** Thousands of pings at once, and their pongs, would keep requests waiting. */
async function pingGradually(due: readonly Connection[], withinMs: number, ending: AbortSignal): Promise<void> {
  for (let at = 0; at < due.length && !ending.aborted; at += PINGS_AT_ONCE) {
    if (at > 0) await sleep(Math.min(LONGEST_PAUSE_MS, (withinMs * PINGS_AT_ONCE) / due.length));
    for (const connection of due.slice(at, at + PINGS_AT_ONCE)) connection.ping();
  }
}

/** Runs a task periodically, without overlap. */
function every(
  ms: number,
  work: () => Promise<void>,
  onError: (error: unknown) => void,
): { stop: () => Promise<void> } {
  let running: Promise<void> = Promise.resolve();
  let isRunning = false;
  const timer = setInterval(() => {
    if (isRunning) return;
    isRunning = true;
    running = work()
      .catch(onError)
      .finally(() => (isRunning = false));
  }, ms);
  timer.unref();
  return {
    async stop() {
      clearInterval(timer);
      await running;
    },
  };
}

async function endConnections({ connections, credentials, now }: Deps): Promise<void> {
  if (connections.size === 0) return;
  const hasEnded = await credentials.ended(Array.from(connections, ({ credential }) => credential));
  const nowMs = now().getTime();
  for (const connection of connections) {
    const { endsAtMs } = connection.credential;
    if (hasEnded(connection.credential) || (endsAtMs !== undefined && endsAtMs <= nowMs))
      connection.close(CLOSE.policy, "the credential is no longer valid");
  }
}

/**
 * Closes connections that take too long to finish a message. Above the total memory limit, those that buffer the most
 * are closed first, so agents that send complete messages are never affected.
 */
function cutPartial({ connections, onPartialCut, ...deps }: Deps): void {
  const { maxPartialBytes: maxBytes = MAX_PARTIAL_BYTES, maxPartialMs: maxMs = MAX_PARTIAL_MS } = deps;
  const nowMs = performance.now();
  const partial: { connection: Connection; bytes: number; isLate: boolean }[] = [];
  let sum = 0;
  for (const connection of connections) {
    const held = connection instanceof WebSocketConnection ? connection.partial() : undefined;
    if (held === undefined) continue;
    partial.push({ connection, bytes: held.bytes, isLate: nowMs - held.sinceMs > maxMs });
    sum += held.bytes;
  }
  for (const { connection, bytes, isLate } of partial.toSorted((a, b) => b.bytes - a.bytes)) {
    if (sum <= maxBytes && !isLate) continue;
    onPartialCut(connection, isLate);
    connection.cut();
    sum -= bytes;
  }
}
