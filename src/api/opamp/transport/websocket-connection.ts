/** The server side of an agent's WebSocket, with bounded input and output (docs/adr/0011-agent-frames.md). */
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { WebSocket, WebSocketServer } from "ws";
import type { AuthenticatedClient } from "../admission/admission.ts";
import { Connection, MAX_MESSAGE_BYTES } from "./connection.ts";
import type { DeferredWrites } from "./deferred-writes.ts";
import { fastPathReply } from "../ingest/fast-path.ts";
import type { Intake } from "./intake.ts";

/** A client with a larger backlog is disconnected. Its offers are reread from the database when it reconnects. */
const MAX_BACKLOG_BYTES = 4 * 1024 ** 2;
/** Enough for the largest message in the smallest TCP segments. Each buffered chunk costs memory beyond its bytes. */
const MAX_BUFFERED_CHUNKS = MAX_MESSAGE_BYTES / 512;
/** A client's ping or pong has two bytes of header and four of mask. */
const CONTROL_HEADER_BYTES = 6;
const TOO_LARGE = new Set(["WS_ERR_UNSUPPORTED_MESSAGE_LENGTH", "WS_ERR_UNSUPPORTED_DATA_PAYLOAD_LENGTH"]);

export type WebSocketEvents = {
  endOfTurn: DeferredWrites;
  intake: Pick<Intake, "resumed">;
  onFrame: (connection: WebSocketConnection, data: Buffer, isBinary: boolean) => void;
  onPong: (connection: WebSocketConnection) => void;
  /** Called when the client violates the protocol or sends too large a message. The connection is then closing. */
  onFault: (connection: WebSocketConnection, fault: { isTooLarge: boolean; message: string }) => void;
  /** Called on a socket error, which ends the connection. */
  onFailed: (connection: WebSocketConnection, error: Error) => void;
  onSlowReader: (connection: WebSocketConnection) => void;
  /** Called once. `code` is the peer's close code, or 1006 if it sent none. */
  onClosed: (connection: WebSocketConnection, code: number) => void;
};
export type Upgrade = { request: IncomingMessage; socket: Socket; head: Buffer };

/**
 * Completes handshakes, without extensions or subprotocols. `onOpen` is not called for a socket that has ended.
 * `closeTimeout`: how many milliseconds the peer may take to answer a close.
 */
export function createUpgrader(events: WebSocketEvents, closeTimeout: number) {
  const options = {
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    handleProtocols: (): false => false,
    maxPayload: MAX_MESSAGE_BYTES,
    maxBufferedChunks: MAX_BUFFERED_CHUNKS,
    closeTimeout,
  };
  const server = new WebSocketServer(options);
  return (
    { request, socket, head }: Upgrade,
    entrant: AuthenticatedClient,
    onOpen: (it: WebSocketConnection) => void,
  ): void =>
    server.handleUpgrade(request, socket, head, (ws) => onOpen(new WebSocketConnection(ws, socket, entrant, events)));
}

export class WebSocketConnection extends Connection {
  readonly transport = "websocket";
  private readonly ws: WebSocket;
  private readonly socket: Socket;
  private readonly events: WebSocketEvents;
  /** False after `cut` or a text message. Later frames are then ignored. */
  private isReading = true;
  /** After a fault, `ws` discards what it reads. */
  private hasFault = false;
  /**
   * Offsets in `socket.bytesRead`. `completeBytes` is the end of the complete frames. `drainedAt` is the last offset at
   * which no incomplete data was buffered.
   */
  private completeBytes: number;
  private drainedAt: number;
  private partialSinceMs: number | undefined;
  /** The number of acknowledgments to write at the end of this event loop turn. */
  private owed = 0;
  private owedUid = "";

  constructor(ws: WebSocket, socket: Socket, entrant: AuthenticatedClient, events: WebSocketEvents) {
    super(entrant, performance.now());
    this.ws = ws;
    this.socket = socket;
    this.events = events;
    this.completeBytes = this.drainedAt = socket.bytesRead;
    const control = (data: Buffer): void => this.completed(CONTROL_HEADER_BYTES + data.length);
    ws.on("message", (data: Buffer, isBinary) => {
      // A message may be fragmented, so its size on the wire is unknown. Count all bytes read so far as complete.
      this.completed(Number.POSITIVE_INFINITY);
      this.inTurn(() => this.received(data, isBinary));
    });
    ws.on("ping", control);
    ws.on("pong", (data) => {
      control(data);
      if (this.isReading) events.onPong(this);
    });
    ws.on("error", ({ code = "", message }: NodeJS.ErrnoException) => {
      this.hasFault = true;
      events.onFault(this, { isTooLarge: TOO_LARGE.has(code), message });
    });
    ws.on("close", (code) => this.inTurn(() => events.onClosed(this, code)));
    socket.on("error", (error) => events.onFailed(this, error));
  }

  get open(): boolean {
    return this.ws.readyState === WebSocket.OPEN;
  }

  get ready(): boolean {
    return this.open;
  }

  sendFrame(frame: Uint8Array): boolean {
    if (!this.mayWrite()) return false;
    this.flush();
    this.ws.send(frame);
    return true;
  }

  acknowledge(instanceUid: string): void {
    if (!this.mayWrite()) return;
    if (this.owedUid !== instanceUid) this.flush();
    this.owedUid = instanceUid;
    if (this.owed++ === 0) this.events.endOfTurn.add(this);
  }

  /** Writes the deferred acknowledgments. They must precede any other message. */
  flush(): void {
    const { owed } = this;
    this.owed = 0;
    if (owed === 0 || !this.open) return;
    const reply = fastPathReply(this.owedUid);
    this.socket.cork();
    for (let i = 0; i < owed; i++) this.ws.send(reply);
    this.socket.uncork();
  }

  private mayWrite(): boolean {
    if (!this.open) return false;
    if (this.ws.bufferedAmount <= MAX_BACKLOG_BYTES) return true;
    this.events.onSlowReader(this);
    this.cut();
    return false;
  }

  ping(): void {
    if (this.mayWrite()) this.ws.ping();
  }

  close(code: number, reason: string): void {
    if (!this.open) return;
    this.flush();
    this.ws.close(code, reason);
  }

  cut(): void {
    this.isReading = false;
    this.ws.terminate();
  }

  /** Resolves after `onClosed` has been called. */
  async whenGone(): Promise<void> {
    if (this.ws.readyState !== WebSocket.CLOSED) await new Promise((resolve) => this.ws.once("close", resolve));
  }

  /**
   * The bytes that an incomplete message may keep in memory, and when that was first seen here (monotonic
   * milliseconds). `ws` does not expose this, so it is estimated from the bytes read since the last complete message.
   * It misses only the rest of the read that completed the previous message, at most 64 KiB.
   */
  partial(): { bytes: number; sinceMs: number } | undefined {
    const bytes = this.socket.bytesRead - this.drainedAt;
    if (bytes <= 0 || this.hasFault) return undefined;
    this.partialSinceMs ??= performance.now();
    return { bytes, sinceMs: this.partialSinceMs };
  }

  private completed(bytes: number): void {
    const { bytesRead } = this.socket;
    this.completeBytes = Math.min(bytesRead, this.completeBytes + bytes);
    if (this.completeBytes < bytesRead) return;
    this.drainedAt = bytesRead;
    this.partialSinceMs = undefined;
  }

  /** While the intake is suspended, events wait in their order, and further data stays in the socket. */
  private inTurn(handle: () => void): void {
    const resumed = this.events.intake.resumed();
    if (resumed === undefined) return handle();
    this.ws.pause();
    void resumed.finally(() => {
      this.ws.resume();
      handle();
    });
  }

  private received(data: Buffer, isBinary: boolean): void {
    if (!this.isReading) return;
    this.isReading = isBinary;
    this.events.onFrame(this, data, isBinary);
  }
}
