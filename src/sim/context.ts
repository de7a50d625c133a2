/** What all simulated hosts of one simulator share. */
import type { Dispatcher } from "undici";
import type { AgentLog } from "../protocol/agent-client.ts";
import type { HostEvent } from "./journal.ts";
import type { Memory } from "./memory.ts";

export type SimContext = {
  /** Full URL of the OpAMP endpoint. */
  endpoint: string;
  headersOf: (group: string) => Record<string, string>;
  tls: { ca?: Buffer };
  /** The source address that a host connects from. Undefined lets the system choose. */
  localAddressOf: (host: number) => string | undefined;
  /** The HTTP client for agents that poll. */
  http: Dispatcher;
  /** Where simulated updaters may download from. */
  allowedUrlPrefixes: readonly string[];
  heartbeatMs: number;
  failedRetryBackoffMs: number;
  memory: Memory;
  /** The number of OpAMP messages since the simulator started. */
  traffic: { sent: number; received: number };
  log: AgentLog;
  /** Records a host event. */
  journal: (host: string, event: HostEvent) => void;
  /** Aborted when the simulator ends. */
  signal: AbortSignal;
  /** Downloads and hashes an archive without storing it. */
  download: Download;
};

/** Returns the SHA-256 in hexadecimal. `headers` is called for each try, so that a refreshed token is used. */
export type Download = (url: string, headers: () => Record<string, string>, signal: AbortSignal) => Promise<string>;
