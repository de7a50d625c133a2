/** Sends numbered records through a host, and finds those that its backend lacks or has twice. */
import { spawn } from "node:child_process";
import { join } from "node:path";
import type { Host, HostOwner } from "./host.ts";
import { until } from "./server.ts";

export const NUMBERED_LOG = "/var/log/numbered.log";
/** The JavaScript SDK with its defaults, a sender that never retries, and a log file. */
export type Source = "sdk" | "once" | "file";
/** A time in which the OTLP port refused connections. */
export type Closure = { fromMs: number; toMs: number };
/** By number, whether the collector accepted the record of `once`. Each source sends the same numbers. */
export type Sent = { accepted: boolean[] };
export type Senders = { closures: Closure[]; stop(): Promise<Sent> };

export function startSenders(owner: HostOwner, host: Host, everyMs: number): Senders {
  const program = [process.execPath, join(import.meta.dirname, "numbered-senders.ts")];
  const args = [`/proc/${host.pid()}/root${NUMBERED_LOG}`, String(everyMs)];
  const child = spawn("nsenter", ["--target", host.pid(), "--net", ...program, ...args], {
    detached: true, // a session of its own is scheduled promptly on a busy machine
    env: { PATH: process.env["PATH"] },
    stdio: ["ignore", "ignore", "inherit", "ipc"],
  });
  owner.onTestFinished(async () => void child.kill());
  const closures: Closure[] = [];
  let sent: Sent | undefined;
  child.on("message", (it: Closure | Sent) => ("accepted" in it ? (sent = it) : closures.push(it)));
  return {
    closures,
    stop: () => {
      child.send("stop");
      return until("the senders have stopped", () => sent);
    },
  };
}

/** `lost.once` counts only accepted records, and `refused` the others. */
export type Tally = { lost: Record<Source, number>; refused: number; repeated: number };

export function tally({ exports }: Host, { accepted }: Sent): Tally {
  const all = exports.flatMap(({ body }) => body.toString("latin1").match(/<(?:sdk|once|file) \d+>/g) ?? []);
  const arrived = new Set<string>(all);
  const lost = (source: Source): number =>
    accepted.filter((isAccepted, n) => (isAccepted || source !== "once") && !arrived.has(`<${source} ${n}>`)).length;
  return {
    lost: { sdk: lost("sdk"), once: lost("once"), file: lost("file") },
    refused: accepted.filter((it) => !it).length,
    repeated: all.length - arrived.size,
  };
}
