/** Provides the agents' live state, as opposed to their rows, for detecting an unannounced restore. */
import { BRAND } from "../../../domain/brand.ts";
import type { UpdateAttempt } from "../../../domain/updater/health-report.ts";
import { normalizeVersion } from "../../../domain/updater/version.ts";
import { AGENT_CAPABILITY, hasBit, SERVER_FLAG } from "../../../protocol/messages.ts";
import type { Returned } from "../../../store/restore-check/compare-agents.ts";
import type { Connection } from "../transport/connection.ts";
import type { Registry } from "./registry.ts";

/**
 * Returns the state of the connected agents that have reported since `since`, and requests a full report from the
 * others.
 */
export type CurrentStates = (uids: readonly string[], since: Date) => Returned[];

/** The limit of full-state requests per call, so that a large fleet does not respond all at once. */
const MAX_REQUESTS = 500;

export function createCurrentStates(registry: Registry): CurrentStates {
  const asked = new WeakMap<Connection, Date>();
  return (uids, since) => {
    let requests = 0;
    return uids.flatMap((uid): Returned[] => {
      const { record, connection, askedFull, firstSequence = 0n } = registry.get(uid) ?? {};
      if (record === undefined || connection === undefined || askedFull === true) return [];
      if (record.lastSeenAt < since) {
        // The connection may be dead: restoring a VM snapshot with its memory revives connections closed long ago.
        const ask = { instanceUid: uid, flags: SERVER_FLAG.reportFullState, capabilities: 0n };
        if (asked.get(connection) !== since && requests++ < MAX_REQUESTS && connection.send(ask))
          asked.set(connection, since);
        return [];
      }
      const image = record.attributes[BRAND.attributes.imageCollectorVersion];
      const state = {
        sequence: Number(firstSequence),
        healthy: record.healthy,
        startNanos: record.startTimeNanos.toString(),
        config: record.remoteConfigHash?.toString("hex") ?? null,
        attempt: record.updateAttempt as UpdateAttempt | null,
      };
      const imageVersion = normalizeVersion(typeof image === "string" ? image : "") ?? "";
      const sendsHeartbeats = hasBit(record.capabilities, AGENT_CAPABILITY.reportsHeartbeat);
      return [{ uid, hostName: record.hostName, state, imageVersion, sendsHeartbeats }];
    });
  };
}
