/**
 * The connection of an agent that polls over HTTP. Outgoing messages wait for the next response. At most one response
 * is built at a time.
 */
import { decodeServerToAgent } from "../../../protocol/codec.ts";
import type { ServerToAgent } from "../../../protocol/messages.ts";
import { Connection } from "./connection.ts";
import type { AuthenticatedClient } from "../admission/admission.ts";

/** Queue limit per agent, for flags and commands. Offers are read only when they can be sent. */
const MAX_WAITING_MESSAGES = 32;

export class HttpConnection extends Connection {
  readonly transport = "http";
  private readonly outbox: ServerToAgent[] = [];
  private readonly onEnd: (connection: HttpConnection, reason: string) => void;
  private ended = false;
  private answering = false;

  constructor(client: AuthenticatedClient, nowMs: number, onEnd: (connection: HttpConnection, reason: string) => void) {
    super(client, nowMs);
    this.onEnd = onEnd;
  }

  get open(): boolean {
    return !this.ended;
  }

  get ready(): boolean {
    return this.answering && !this.ended;
  }

  override send(message: ServerToAgent): boolean {
    if (this.ended || this.outbox.length >= MAX_WAITING_MESSAGES) return false;
    this.outbox.push(message);
    return true;
  }

  sendFrame(frame: Uint8Array): boolean {
    return this.send(decodeServerToAgent(frame));
  }

  /** Does nothing, because every poll gets a response anyway. */
  acknowledge(): void {}
  /** Does nothing, because the agent's next poll shows that it is alive. */
  ping(): void {}

  close(_code: number, reason: string): void {
    if (this.ended) return;
    this.ended = true;
    this.onEnd(this, reason);
  }

  cut(): void {
    this.close(0, "the agent stopped polling");
  }

  /** Messages sent before `take` go into the response to this request. */
  beginAnswer(): void {
    this.messageAtMs = this.aliveAtMs = performance.now();
    this.answering = true;
  }

  /** Builds the response from as many queued messages as can be merged. */
  take(instanceUid: string): ServerToAgent {
    this.answering = false;
    return merge(instanceUid, this.outbox);
  }
}

/**
 * Removes messages from the front of `outbox` and merges them into one response. A command or an error cannot be
 * merged, so it is sent in a response of its own.
 */
export function merge(instanceUid: string, outbox: ServerToAgent[]): ServerToAgent {
  let answer: ServerToAgent = { instanceUid, flags: 0n, capabilities: 0n };
  for (let first = true; ; first = false) {
    const [next] = outbox;
    if (next === undefined) return answer;
    const isAlone = next.command !== undefined || next.errorResponse !== undefined;
    if (isAlone && !first) return answer;
    outbox.shift();
    if (isAlone) return { ...next, instanceUid };
    // The newest value of each field wins.
    answer = {
      ...answer,
      ...next,
      instanceUid,
      flags: answer.flags | next.flags,
      capabilities: answer.capabilities | next.capabilities,
    };
  }
}
