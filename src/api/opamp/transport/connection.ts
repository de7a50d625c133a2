/**
 * An agent's connection, independent of transport. Delivery, commands and liveness use only this interface. Over
 * WebSocket, messages are sent immediately. Over HTTP they wait for the agent's next poll, so offers are reread then.
 */
import type { Applicant } from "../../../domain/agents/host-agents.ts";
import { encodeServerToAgent } from "../../../protocol/codec.ts";
import type { ServerToAgent } from "../../../protocol/messages.ts";
import type { AuthenticatedClient } from "../admission/admission.ts";
import type { Credential } from "../admission/credentials.ts";
import type { AgentRecord } from "../../../store/agent/agents.ts";

export const CLOSE = {
  goingAway: 1001,
  malformed: 1007,
  policy: 1008,
  tryLater: 1013,
  replaced: 4001,
} as const;

/**
 * Maximum size of a decompressed message. The specification recommends 64 MiB, but 10,000 connections may each start a
 * message at once. Real messages have a few KiB, and a stored effective configuration at most 4 MiB.
 */
export const MAX_MESSAGE_BYTES = 16 * 1024 ** 2;

export abstract class Connection {
  abstract readonly transport: "websocket" | "http";
  readonly credential: Credential;
  readonly address: string;
  readonly serverAddress: string | null;
  /** The current agent. A connection can switch to another UID. */
  agent: Agent | undefined;
  /** The UID that the server assigned in place of `refusedUid`. */
  assignedUid: string | undefined;
  /** The UID that this connection presented and may not use. */
  refusedUid: string | undefined;
  /** The agent that the connection's host credential was last found to serve. */
  served: Applicant | undefined;
  /** Messages are ignored until this time, in monotonic milliseconds. */
  parkedUntilMs = 0;
  /** The server's capabilities have been sent. */
  greeted = false;
  /** Frames queued while an earlier one is handled. `working` is true during that time. */
  readonly waiting: Buffer[] = [];
  working = false;
  /** Monotonic milliseconds: last message, and last sign of life of any kind. */
  messageAtMs: number;
  aliveAtMs: number;
  /** The last offer sent on this connection. A reconnect resends it, but a sweep does not. */
  sent: { offer: string; tokenAtMs: number } | undefined;
  /** An offer may be waiting because the connection was not `ready`. */
  due = false;

  constructor({ credential, address, serverAddress }: AuthenticatedClient, nowMs: number) {
    this.credential = credential;
    this.address = address;
    this.serverAddress = serverAddress;
    this.messageAtMs = nowMs;
    this.aliveAtMs = nowMs;
  }

  abstract get open(): boolean;
  /**
   * True if messages go out immediately. Offers are sent only in this state, because a queued offer would miss a later
   * hold.
   */
  abstract get ready(): boolean;

  /** Returns false if the message cannot be delivered, in which case the connection is closing. */
  send(message: ServerToAgent): boolean {
    return this.sendFrame(encodeServerToAgent(message));
  }

  /** Responds to a message when the server has nothing to send. */
  abstract acknowledge(instanceUid: string): void;
  /** The same as `send` with an encoded message, header byte included. */
  abstract sendFrame(frame: Uint8Array): boolean;
  /** Pings the agent, if the transport supports it. */
  abstract ping(): void;
  /** Closes gracefully, with a close frame if the transport has one. */
  abstract close(code: number, reason: string): void;
  /** Terminates the connection immediately, without a close handshake. */
  abstract cut(): void;
}

export type Agent = {
  uid: string;
  /** The UID in wire format. */
  uidBytes: Buffer;
  /** Undefined until the agent has a row or has sent its description. */
  record: AgentRecord | undefined;
  /** True once the agent's row has been read or written. */
  hasRow: boolean;
  connection: Connection | undefined;
  /** The agent's last known sequence number. Undefined for an unknown agent. */
  lastSequence: bigint | undefined;
  /** The sequence number of the first message on the current connection. */
  firstSequence?: bigint;
  /** The state comes only from the row, which may be stale if its writer was killed. */
  byRow: boolean;
  /** Full state was asked for over this connection, and has not come yet. */
  askedFull: boolean;
  /** The other replica that has the agent's connection, according to the row. */
  connectedTo: string | undefined;
  /** The agent moved to another replica or was deleted, so this record must not be written. */
  gone: boolean;
  /** True if a heartbeat is buffered and not yet written to the row. */
  beats: boolean;
};
