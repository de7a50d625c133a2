/**
 * The fast path for messages without changes: a heartbeat, or a health report that differs from the previous one in
 * timestamps at most. An updater may add a flow report, which is decoded later. It sends the smallest possible response.
 */
import { FLOW_LIMITS } from "../../../domain/data-flow/wire.ts";
import { isSameButTimes } from "../../../protocol/health-bytes.ts";
import { scanAgentToServer } from "../../../protocol/scan.ts";
import { uidToBytes } from "../../../protocol/uid.ts";
import type { AgentRecord } from "../../../store/agent/agents.ts";
import type { Connection, Agent } from "../transport/connection.ts";
import type { WriteBuffer } from "./write-buffer.ts";

/** The smallest response, which contains only the agent's UID. */
export const fastPathReply = (uid: string): Buffer => Buffer.concat([Buffer.of(0, 0x0a, 16), uidToBytes(uid)]);

/** True when the message was handled and answered here. */
export function tryFastPath(
  connection: Connection,
  data: Buffer,
  deps: { fold: WriteBuffer; now: () => Date; onFlowFrame: (agent: Agent, frame: Buffer) => void },
): boolean {
  const { agent } = connection;
  const record = agent?.record;
  if (agent?.connection !== connection || record === undefined || !record.connected) return false;
  if (!connection.greeted || agent.askedFull || agent.lastSequence === undefined) return false;
  const scan = scanAgentToServer(data);
  if (scan === undefined || !scan.plainButCustom || scan.uidAt < 0) return false;
  if (!scan.plain && (record.kind !== "updater" || data.length > FLOW_LIMITS.reportChars)) return false;
  if (agent.uidBytes.compare(data, scan.uidAt, scan.uidAt + 16) !== 0) return false;
  if (scan.sequenceNum === undefined || BigInt(scan.sequenceNum) !== agent.lastSequence + 1n) return false;
  if (scan.capabilities === undefined || BigInt(scan.capabilities) !== record.capabilities) return false;
  const health = scan.healthAt < 0 ? "same" : compareHealth(record, data, scan.healthAt, scan.healthEnd);
  if (health === "other") return false;
  agent.lastSequence += 1n;
  record.sequenceNum = agent.lastSequence;
  record.lastSeenAt = deps.now();
  if (health === "times") data.copy(record.health ?? data, 0, scan.healthAt, scan.healthEnd);
  deps.fold.heard(agent, { health: health === "times" });
  if (!scan.plain) deps.onFlowFrame(agent, data);
  connection.acknowledge(agent.uid);
  return true;
}

/** Timestamps matter during an update, so then only identical bytes count as unchanged. */
function compareHealth(
  { health, updateAttempt }: AgentRecord,
  data: Buffer,
  at: number,
  end: number,
): "same" | "times" | "other" {
  if (health === null) return "other";
  if (health.compare(data, at, end) === 0) return "same";
  return updateAttempt === null && isSameButTimes(health, data.subarray(at, end)) ? "times" : "other";
}
