/**
 * Handles each agent message: identify the agent, authorize it, check for gaps, buffer the changes and respond once.
 * Most messages contain no changes and take the fast path at the top.
 */
import { GOODBYE } from "../../../domain/agents/connection-history.ts";
import { needsFullState } from "../../../domain/agents/identity.ts";
import { decodeAgentToServer, Malformed } from "../../../protocol/codec.ts";
import { SERVER_ERROR, SERVER_FLAG } from "../../../protocol/messages.ts";
import type { AgentToServer } from "../../../protocol/messages.ts";
import { scanAgentToServer } from "../../../protocol/scan.ts";
import { applyReport, blankRecord } from "./apply-report.ts";
import { CLOSE, MAX_MESSAGE_BYTES, type Connection, type Agent } from "../transport/connection.ts";
import { tryFastPath } from "./fast-path.ts";
import type { WriteBuffer } from "./write-buffer.ts";
import type { StoredFile } from "../effective-config/effective-config.ts";
import { reportedFiles } from "../effective-config/mask-config.ts";
import type { ConnectionIdentity } from "../admission/connection-identity.ts";

export type Receive = {
  /** Takes one frame of a connection. Frames of one connection are handled in their order. */
  frame: (connection: Connection, data: Buffer, isBinary: boolean) => void;
  /** Takes one decoded message, with its raw bytes in `data`. Resolves when it was handled and answered. */
  message: (connection: Connection, message: AgentToServer, data: Buffer) => Promise<void>;
  closed: (connection: Connection, detail: string) => void;
};
type Deps = {
  who: ConnectionIdentity;
  fold: WriteBuffer;
  /** Sent once per connection. */
  capabilities: bigint;
  now: () => Date;
  /** Called at an agent's first message on a connection, when its open offer can be sent. */
  onAttached: (agent: Agent) => void;
  /** Called after the message was applied to the agent's record. */
  onReport: (agent: Agent, message: AgentToServer) => void;
  /** Called for a fast-path frame that has a custom message. */
  onFlowFrame: (agent: Agent, frame: Buffer) => void;
  /** Called when a message is rejected. The connection is then closed. */
  onRefused: (connection: Connection, code: "malformed_message" | "too_many_messages", because: string) => void;
  onError: (error: unknown) => void;
  /** Counts messages: those that took the fast path, and all others. */
  handled: { plain: number; full: number };
};

/** Frames of one connection that may wait while its row is read. */
const MAX_WAITING = 64;
const MAX_WAITING_BYTES = 2 * MAX_MESSAGE_BYTES;
const MAX_EFFECTIVE_CONFIG_CHARS = 4 * 1024 ** 2;
/** What storing one file costs besides its name and text. */
const FILE_OVERHEAD_CHARS = 300;

export function createReceive(deps: Deps): Receive {
  return {
    frame(connection, data, isBinary) {
      connection.messageAtMs = connection.aliveAtMs = performance.now();
      if (!isBinary) return reject(connection, "only binary messages are accepted", deps);
      if (!connection.working && connection.waiting.length === 0 && isDonePlainly(connection, data, deps)) return;
      if (isFull(connection, data)) {
        deps.onRefused(connection, "too_many_messages", "the message queue of the connection is full");
        return connection.close(CLOSE.policy, "too many messages at once");
      }
      connection.waiting.push(data);
      if (!connection.working) void work(connection, deps);
    },
    message: (connection, message, data) => handle(connection, message, data, deps),
    closed(connection, detail) {
      const { agent } = connection;
      connection.waiting.length = 0;
      if (agent !== undefined) deps.who.detach(connection, agent, detail);
    },
  };
}

/** Tries the fast path. An exception closes only this connection, and never crashes the process. */
function isDonePlainly(connection: Connection, data: Buffer, deps: Deps): boolean {
  try {
    const isDone = tryFastPath(connection, data, deps);
    if (isDone) deps.handled.plain++;
    return isDone;
  } catch (error) {
    deps.onError(error);
    connection.close(CLOSE.tryLater, "try again later");
    return true;
  }
}

const isFull = ({ waiting }: Connection, data: Buffer): boolean =>
  waiting.length >= MAX_WAITING || waiting.reduce((sum, frame) => sum + frame.length, data.length) > MAX_WAITING_BYTES;

async function work(connection: Connection, deps: Deps): Promise<void> {
  connection.working = true;
  try {
    for (let data = connection.waiting.shift(); data !== undefined; data = connection.waiting.shift())
      await handle(connection, decodeAgentToServer(data, MAX_MESSAGE_BYTES), data, deps);
  } catch (error) {
    connection.waiting.length = 0;
    if (error instanceof Malformed) reject(connection, error.message, deps);
    else {
      deps.onError(error);
      connection.close(CLOSE.tryLater, "try again later");
    }
  } finally {
    connection.working = false;
  }
}

/** Tells the peer not to resend the message, then closes the connection. */
function reject(connection: Connection, rule: string, deps: Deps): void {
  deps.onRefused(connection, "malformed_message", rule);
  const errorResponse = { type: SERVER_ERROR.badRequest, errorMessage: rule };
  connection.send({ instanceUid: connection.agent?.uid ?? "", flags: 0n, capabilities: 0n, errorResponse });
  connection.close(CLOSE.malformed, "malformed message");
}

async function handle(connection: Connection, message: AgentToServer, data: Buffer, deps: Deps): Promise<void> {
  deps.handled.full++;
  await deps.who.admit(connection, message, ({ agent, attached }) => {
    const ask = fold(agent, message, data, connection, attached, deps);
    answer(connection, message.instanceUid, ask ? SERVER_FLAG.reportFullState : 0n, deps);
    if (attached) deps.onAttached(agent);
    if (message.agentDisconnect) deps.who.detach(connection, agent, GOODBYE);
  });
}

function answer(connection: Connection, instanceUid: string, flags: bigint, deps: Deps): void {
  if (connection.greeted && flags === 0n) return connection.acknowledge(instanceUid);
  const capabilities = connection.greeted ? 0n : deps.capabilities;
  connection.greeted = true;
  connection.send({ instanceUid, flags, capabilities });
}

/** Buffers the reported changes. Returns true if the full state must be requested and no request is pending. */
function fold(
  agent: Agent,
  message: AgentToServer,
  data: Buffer,
  connection: Connection,
  attached: boolean,
  deps: Deps,
): boolean {
  const described = message.agentDescription !== undefined;
  let missing = needsFullState(agent.lastSequence, message.sequenceNum, { described, byRow: agent.byRow });
  agent.lastSequence = message.sequenceNum;
  if (attached) agent.firstSequence = message.sequenceNum;
  agent.byRow = false;
  // Without a row or a description, there is nothing to store yet.
  if (agent.record === undefined && described) agent.record = blankRecord(agent.uid, connection.credential, deps.now());
  const { record } = agent;
  if (record !== undefined) {
    record.connected = true;
    record.credentialLabels = connection.credential.labels;
    record.certificate = connection.credential.certificate ?? null;
    record.serverAddress = connection.serverAddress;
    const wasWatched = record.kind === "watched";
    const source = { rawHealth: rawHealth(message, data), watchOnly: connection.credential.watchOnly };
    const changes = applyReport(record, message, deps.now(), source);
    // An agent that just became watched must resend its configuration, because the stored one has no group.
    missing ||= !wasWatched && record.kind === "watched" && agent.hasRow && message.effectiveConfig === undefined;
    deps.onReport(agent, message);
    // A reconnect alone counts as a change, because the row records which replica has the connection.
    if (!attached && changes.statusOnly !== undefined) deps.fold.changedStatus(agent, changes.statusOnly);
    else if (changes.any || attached) deps.fold.changed(agent, { identity: changes.identity, files: filesOf(message) });
    else deps.fold.heard(agent);
  }
  if (!missing && described) agent.askedFull = false;
  const ask = (missing || record === undefined) && !agent.askedFull;
  agent.askedFull ||= ask;
  return ask;
}

/** The bytes of the message's health report, if they can be found without decoding. */
function rawHealth({ health }: AgentToServer, data: Buffer): Buffer | undefined {
  const scan = health === undefined ? undefined : scanAgentToServer(data);
  return scan === undefined || scan.healthAt < 0 ? undefined : data.subarray(scan.healthAt, scan.healthEnd);
}

function filesOf({ effectiveConfig }: AgentToServer): StoredFile[] | undefined {
  const files = reportedFiles(effectiveConfig);
  const size = files.reduce((sum, { name, body }) => sum + name.length + body.length + FILE_OVERHEAD_CHARS, 0);
  return files.length === 0 || size > MAX_EFFECTIVE_CONFIG_CHARS ? undefined : files;
}
