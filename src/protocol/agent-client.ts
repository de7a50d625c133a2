/**
 * The OpAMP WebSocket client of the updater, the demo supervisor and the simulator. A process's first message has
 * sequence number 0 and the full state. Later messages, also after a reconnect, continue the sequence and carry only
 * changes. The full state is resent when the server requests it.
 */
import type { Agent } from "node:http";
import { WebSocket, type RawData } from "ws";
import { reconnectDelayMs, retryAfterMs } from "./backoff.ts";
import { decodeServerToAgent, DEFAULT_MAX_MESSAGE_BYTES, encodeAgentToServer } from "./codec.ts";
import { AGENT_CAPABILITY, hasBit, SERVER_ERROR, SERVER_FLAG } from "./messages.ts";
import type { AgentToServer, CustomMessage, ServerToAgent } from "./messages.ts";

/** The state that an agent reports. An absent part is never sent. */
export type AgentState = Pick<
  AgentToServer,
  | "agentDescription"
  | "health"
  | "effectiveConfig"
  | "remoteConfigStatus"
  | "packageStatuses"
  | "customCapabilities"
  | "availableComponents"
>;
export type StateKey = keyof AgentState;
/** The parts of a full state report, for any transport. */
export const STATE_KEYS: readonly StateKey[] = [
  "agentDescription",
  "health",
  "effectiveConfig",
  "remoteConfigStatus",
  "packageStatuses",
  "customCapabilities",
  "availableComponents",
];

/** The part of a pino logger that is used. */
export type AgentLog = {
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
};

export type AgentClientOptions = {
  /** ws:// or wss:// URL; its path is used unchanged. */
  endpoint: string;
  /** Sent on each connect. A function is called each time, so that a changed token file takes effect. Never logged. */
  headers: Record<string, string> | (() => Record<string, string>);
  instanceUid: string;
  capabilities: bigint;
  /** Returns the current state. Called before each message is sent. */
  state: () => AgentState;
  /**
   * Called for every server message, in order, after the client has applied any new UID, full state request or
   * heartbeat interval in it.
   */
  onMessage: (message: ServerToAgent) => void | Promise<void>;
  onConnected?: () => void;
  onDisconnected?: () => void;
  /** Called when a connection is refused or fails. `reason` contains no credential. */
  onConnectionError?: (reason: string) => void;
  log: AgentLog;
  /** A heartbeat is sent after this long without another message. Default: 30 s. 0 disables heartbeats. */
  heartbeatIntervalMs?: number;
  tls?: { ca?: string | Buffer; cert?: string | Buffer; key?: string | Buffer; rejectUnauthorized?: boolean };
  /** Opens the connections, for example through a proxy. `stop` destroys it. */
  agent?: Agent | undefined;
  /** The source address. A simulator needs several, because it opens more connections than one address has ports. */
  localAddress?: string;
  /** Returns a random number in [0, 1). Default: Math.random. */
  chance?: () => number;
};

export type AgentClient = {
  /** Connects, and keeps reconnecting until `stop`. */
  start(): void;
  /** Sends the named parts of the state to the server, immediately or at the next connect. */
  update(changed: readonly StateKey[]): void;
  sendFull(): void;
  /** Sends `agent_disconnect` and closes with code 1000. Resolves when the socket has closed, within 3 s. */
  stop(): Promise<void>;
  readonly instanceUid: string;
  readonly connected: boolean;
};
/** A client that can send custom messages. Without a connection, such a message is dropped. */
export type CustomSender = { sendCustom(customMessage: CustomMessage): void };
/** Adds simulated network outages. */
export type CuttableClient = AgentClient & {
  /** Drops the connection without a close frame, and reconnects after `forMs`. */
  cut(forMs: number): void;
};

const HEARTBEAT_MS = 30_000;
/**
 * Stretches the heartbeat interval after a custom message. Data flow reports are sent every two heartbeats, so the next
 * report then replaces a heartbeat instead of following it.
 */
const AFTER_CUSTOM = 1.03;
const HANDSHAKE_MS = 30_000;
const STOP_MS = 3_000;
/**
 * The server answers every message. After this many heartbeat intervals of silence, the connection counts as dead even
 * if TCP stays open.
 */
const SILENT_HEARTBEATS = 3;

export function createAgentClient(options: AgentClientOptions): CuttableClient & CustomSender {
  return new Client(options);
}

class Client implements CuttableClient, CustomSender {
  private readonly options: AgentClientOptions;
  private uid: string;
  private formerUid = "";
  private sequence = 0n;
  private readonly unsent = new Set<StateKey>(STATE_KEYS);
  private socket: WebSocket | undefined;
  private attempt = 0;
  private waitAtLeastMs = 0;
  private heartbeatMs: number;
  private heardAt = 0;
  /** The earliest time to reconnect. */
  private heldUntil = 0;
  private beat: NodeJS.Timeout | undefined;
  private retry: NodeJS.Timeout | undefined;
  private state: "new" | "started" | "stopped" = "new";

  constructor(options: AgentClientOptions) {
    this.options = options;
    this.uid = options.instanceUid;
    this.heartbeatMs = options.heartbeatIntervalMs ?? HEARTBEAT_MS;
  }

  get instanceUid(): string {
    return this.uid;
  }

  get connected(): boolean {
    return this.socket?.readyState === WebSocket.OPEN;
  }

  start(): void {
    if (this.state !== "new") return;
    this.state = "started";
    this.connect();
  }

  update(changed: readonly StateKey[]): void {
    for (const key of changed) this.unsent.add(key);
    if (this.connected) this.send();
  }

  sendFull(): void {
    this.update(STATE_KEYS);
  }

  sendCustom(customMessage: CustomMessage): void {
    if (this.connected) this.send({ customMessage });
  }

  async stop(): Promise<void> {
    this.state = "stopped";
    clearTimeout(this.retry);
    clearTimeout(this.beat);
    const socket = this.socket;
    if (socket === undefined || socket.readyState === WebSocket.CLOSED) return this.options.agent?.destroy();
    const closed = new Promise((resolve) => {
      socket.once("close", resolve);
    });
    const cut = setTimeout(() => socket.terminate(), STOP_MS);
    if (this.connected) this.send({ agentDisconnect: true });
    socket.close(1000);
    await closed;
    clearTimeout(cut);
    this.options.agent?.destroy();
  }

  cut(forMs: number): void {
    if (this.state !== "started") return;
    this.heldUntil = performance.now() + forMs;
    if (this.socket !== undefined) return this.socket.terminate();
    clearTimeout(this.retry);
    this.retry = setTimeout(() => this.connect(), forMs);
  }

  private connect(): void {
    const { endpoint, headers, tls, localAddress, agent } = this.options;
    this.waitAtLeastMs = 0;
    const socket = new WebSocket(endpoint, {
      headers: typeof headers === "function" ? headers() : headers,
      // Following a redirect would send the credential elsewhere, so it is treated as a refused connection.
      followRedirects: false,
      perMessageDeflate: false,
      handshakeTimeout: HANDSHAKE_MS,
      maxPayload: DEFAULT_MAX_MESSAGE_BYTES,
      ...(localAddress !== undefined && { localAddress }),
      ...tls,
      agent,
    });
    this.socket = socket;
    socket.on("open", () => {
      this.heardAt = performance.now();
      this.options.onConnected?.();
      this.send();
    });
    socket.on("message", (data, isBinary) => this.receive(socket, data, isBinary));
    socket.on("ping", () => {
      this.heardAt = performance.now();
    });
    let refusal: string | undefined;
    socket.on("unexpected-response", (_, response) => {
      const status = response.statusCode ?? 0;
      if (status === 429 || status === 503)
        this.waitAtLeastMs = retryAfterMs(response.headers["retry-after"], Date.now()) ?? 0;
      // With Retry-After, the server has reserved a slot, so reset the backoff.
      if (this.waitAtLeastMs > 0) this.attempt = 0;
      this.options.log.warn({ status }, "the server refused the connection");
      refusal = `the server refused the connection with HTTP ${status}`;
      // A listener for this event must abort the handshake, or the close event never fires.
      socket.terminate();
    });
    socket.on("error", (error: NodeJS.ErrnoException) => {
      this.options.log.warn({ error: error.message }, "OpAMP connection failed");
      this.options.onConnectionError?.(refusal ?? (error.message || String(error.code)));
    });
    socket.on("close", (code) => this.lost(socket, code));
  }

  private lost(socket: WebSocket, code: number): void {
    if (socket !== this.socket) return;
    this.socket = undefined;
    clearTimeout(this.beat);
    this.options.onDisconnected?.();
    if (this.state === "stopped") return;
    const chance = (this.options.chance ?? Math.random)();
    const ownMs = reconnectDelayMs(this.attempt++, chance, this.waitAtLeastMs);
    const delayMs = Math.max(ownMs, this.heldUntil - performance.now());
    this.options.log.info({ code, delayMs }, "OpAMP connection closed; reconnecting");
    this.retry = setTimeout(() => this.connect(), delayMs);
  }

  /** Sends the unsent parts of the state. If there are none, the message is a heartbeat. */
  private send(extra: Pick<AgentToServer, "agentDisconnect" | "customMessage"> = {}): void {
    const state = this.options.state();
    const message: AgentToServer = {
      instanceUid: this.uid,
      sequenceNum: this.sequence++,
      capabilities: this.options.capabilities,
      flags: 0n,
      ...Object.fromEntries(STATE_KEYS.filter((key) => this.unsent.has(key)).map((key) => [key, state[key]])),
      ...extra,
    };
    this.unsent.clear();
    const frame = encodeAgentToServer(message);
    if (frame.length <= DEFAULT_MAX_MESSAGE_BYTES) this.socket?.send(frame);
    // The gap in the sequence makes the server request the full state, which may fit by then.
    else this.options.log.warn({ bytes: frame.length }, "dropped a message that is too large");
    this.armHeartbeat(extra.customMessage === undefined ? 1 : AFTER_CUSTOM);
  }

  private armHeartbeat(intervals = 1): void {
    clearTimeout(this.beat);
    if (this.state === "stopped") return;
    if (this.heartbeatMs === 0 || !hasBit(this.options.capabilities, AGENT_CAPABILITY.reportsHeartbeat)) return;
    this.beat = setTimeout(() => {
      // A closing socket drops messages, and the sequence gap would force a full state report at the next connect.
      if (this.connected && performance.now() - this.heardAt <= SILENT_HEARTBEATS * this.heartbeatMs) this.send();
      else this.socket?.terminate();
    }, this.heartbeatMs * intervals);
  }

  private receive(socket: WebSocket, data: RawData, isBinary: boolean): void {
    this.heardAt = performance.now();
    if (socket !== this.socket) return;
    let message: ServerToAgent;
    try {
      if (!isBinary || !(data instanceof Buffer)) throw new TypeError("not a binary message");
      message = decodeServerToAgent(data);
    } catch (error) {
      this.options.log.warn({ error: String(error) }, "received an invalid OpAMP message from the server");
      socket.close(1007);
      return;
    }
    if (!["", this.uid, this.formerUid].includes(message.instanceUid)) {
      this.options.log.warn({ uid: message.instanceUid }, "ignored a message for another agent");
      return;
    }
    this.attempt = 0;
    this.follow(message);
    const deliver = async (): Promise<void> => this.options.onMessage(message);
    deliver().catch((error: unknown) => this.options.log.warn({ error: String(error) }, "failed to handle a message"));
  }

  /** Protocol handling that all agents share. */
  private follow(message: ServerToAgent): void {
    const { errorResponse, agentIdentification, connectionSettings } = message;
    if (errorResponse !== undefined) {
      this.options.log.warn(
        { type: errorResponse.type, text: errorResponse.errorMessage },
        "the server reported an error",
      );
      if (errorResponse.type !== SERVER_ERROR.unavailable) return;
      this.waitAtLeastMs = Number((errorResponse.retryAfterNanoseconds ?? 0n) / 1_000_000n);
      this.attempt++;
      this.socket?.close(1000);
      return;
    }
    const renamed = agentIdentification !== undefined && agentIdentification.newInstanceUid !== this.uid;
    if (renamed) {
      this.formerUid = this.uid;
      this.uid = agentIdentification.newInstanceUid;
      // The server has no state for the new UID yet.
      for (const key of STATE_KEYS) this.unsent.add(key);
    }
    const heartbeat = connectionSettings?.opamp?.heartbeatIntervalSeconds;
    if (heartbeat !== undefined) {
      this.heartbeatMs = Number(heartbeat) * 1000;
      this.armHeartbeat();
    }
    if (hasBit(message.flags, SERVER_FLAG.reportFullState)) this.sendFull();
    else if (renamed) this.update([]);
  }
}
