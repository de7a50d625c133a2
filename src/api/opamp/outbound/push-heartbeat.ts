/**
 * Sends `agents.heartbeatInterval`, if it is not the default, as a connection settings offer that contains only the
 * interval. This is safe for upstream supervisors: their client applies the interval first, then the supervisor
 * rejects the empty endpoint and returns without touching the connection or its health. No other connection setting is
 * ever offered.
 */
import { createHash } from "node:crypto";
import {
  AGENT_CAPABILITY,
  hasBit,
  OFFERS_CONNECTION_SETTINGS,
  SERVER_CAPABILITIES,
} from "../../../protocol/messages.ts";
import type { ServerToAgent } from "../../../protocol/messages.ts";
import type { Connection, Agent } from "../transport/connection.ts";

const DEFAULT_MS = 30_000;

const secondsOf = (intervalMs: number): number => Math.max(1, Math.round(intervalMs / 1_000));
const isPushed = (intervalMs: number): boolean => secondsOf(intervalMs) * 1_000 !== DEFAULT_MS;

/** The server announces connection settings only if it has a heartbeat interval to send. */
export const serverCapabilities = (intervalMs: number): bigint =>
  isPushed(intervalMs) ? SERVER_CAPABILITIES | OFFERS_CONNECTION_SETTINGS : SERVER_CAPABILITIES;

/** Sends the interval once per connection, in whole seconds and at least one. */
export function createHeartbeatPush(intervalMs: number): (agents: readonly Agent[]) => void {
  const told = new WeakSet<Connection>();
  const seconds = secondsOf(intervalMs);
  if (!isPushed(intervalMs)) return () => undefined;
  return (agents) => {
    for (const { uid, record, connection } of agents) {
      if (connection === undefined || record === undefined || told.has(connection)) continue;
      if (!hasBit(record.capabilities, AGENT_CAPABILITY.reportsHeartbeat)) continue;
      told.add(connection);
      connection.send(heartbeatMessage(uid, seconds));
    }
  };
}

const heartbeatMessage = (instanceUid: string, seconds: number): ServerToAgent => ({
  instanceUid,
  flags: 0n,
  capabilities: 0n,
  connectionSettings: {
    hash: createHash("sha256").update(`heartbeat ${seconds}`).digest(),
    opamp: { destinationEndpoint: "", heartbeatIntervalSeconds: BigInt(seconds) },
  },
});
