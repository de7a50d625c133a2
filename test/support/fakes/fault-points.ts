/**
 * Fault injection for a real updater process. Each side effect has a numbered fault point before and after it, and a
 * write has one halfway. A run can list the points, or simulate a SIGKILL, a failed call or a full disk at one of them.
 *
 *   MYRIARCH_FAULT   record | kill:AT | fail:AT | full:AT      AT: a number of the list, or a label (`after start#2`)
 *   MYRIARCH_FAULT_FILE   file that each point is appended to, a JSON line each
 *
 * Only the test entry point (`faulty-updater.ts`) reads them. The released updater does not contain this file.
 */
import { appendFileSync } from "node:fs";
import type { EffectKind, Perform } from "../../../src/updater/disk/effect.ts";
import { performed, systemCalls } from "../../../src/updater/disk/file-calls.ts";
import { createFiles } from "../../../src/updater/disk/files.ts";
import { systemPorts, type HostPorts } from "../../../src/updater/host-ports.ts";

type Position = "before" | "half" | "after";
export type FaultPoint = { n: number; label: string };
type Fault = { do: "record" } | { do: "kill" | "fail" | "full"; at: string };

/** The error that each kind of call fails with, and whether it fails on a full disk. */
const FAILURE: Record<EffectKind, { code: string; syscall: string; needsSpace: boolean }> = {
  create: { code: "ENOSPC", syscall: "open", needsSpace: true },
  write: { code: "ENOSPC", syscall: "write", needsSpace: true },
  mkdir: { code: "ENOSPC", syscall: "mkdir", needsSpace: true },
  symlink: { code: "ENOSPC", syscall: "symlink", needsSpace: true },
  chmod: { code: "EIO", syscall: "fchmod", needsSpace: false },
  chown: { code: "EIO", syscall: "fchown", needsSpace: false },
  truncate: { code: "EIO", syscall: "ftruncate", needsSpace: false },
  sync: { code: "EIO", syscall: "fsync", needsSpace: false },
  rename: { code: "EIO", syscall: "rename", needsSpace: false },
  unlink: { code: "EIO", syscall: "unlink", needsSpace: false },
  rmdir: { code: "EIO", syscall: "rmdir", needsSpace: false },
  "sync folder": { code: "EIO", syscall: "fsync", needsSpace: false },
  signal: { code: "EPERM", syscall: "kill", needsSpace: false },
  spawn: { code: "EAGAIN", syscall: "spawn", needsSpace: false },
  stop: { code: "EIO", syscall: "stop", needsSpace: false },
  start: { code: "EIO", syscall: "start", needsSpace: false },
};

/**
 * Builds ports with the fault that the environment names. `folders` shortens paths in labels. Throws for an invalid
 * fault.
 */
export function faultyPorts(env: NodeJS.ProcessEnv, folders: Readonly<Record<string, string>>): HostPorts {
  const asked = env["MYRIARCH_FAULT"];
  if (asked === undefined) return systemPorts;
  return portsOf(new FaultPoints(readFault(asked), folders, env["MYRIARCH_FAULT_FILE"]).perform);
}

/** Ports whose every effect is performed by `perform`. */
export function portsOf(perform: Perform): HostPorts {
  return {
    files: createFiles(performed(systemCalls, perform)),
    perform,
    service: (real) => ({
      checkExists: async () => await real.checkExists(),
      isRunning: async () => await real.isRunning(),
      hasFailed: async () => await real.hasFailed(),
      start: async () => await perform("start", "", async () => await real.start()),
      stop: async () => await perform("stop", "", async () => await real.stop()),
      account: async () => await real.account(),
      saidSinceStart: async () => await real.saidSinceStart(),
      supervisorPid: async () => await real.supervisorPid(),
      close: async () => await real.close(),
    }),
  };
}

function readFault(text: string): Fault {
  if (text === "record") return { do: "record" };
  const [, what, at] = /^(kill|fail|full):(.+)$/.exec(text) ?? [];
  if (what === undefined || at === undefined)
    throw new Error(`MYRIARCH_FAULT must be record, kill:AT, fail:AT or full:AT, not "${text}"`);
  return { do: what as "kill" | "fail" | "full", at };
}

class FaultPoints {
  private readonly fault: Fault;
  private readonly folders: Readonly<Record<string, string>>;
  private readonly file: string | undefined;
  private readonly seen = new Map<string, number>();
  private count = 0;
  private diskIsFull = false;

  constructor(fault: Fault, folders: Readonly<Record<string, string>>, file: string | undefined) {
    this.fault = fault;
    this.folders = folders;
    this.file = file;
  }

  readonly perform: Perform = async (kind, target, work, half) => {
    this.reach("before", kind, target);
    if (half !== undefined && this.isHere("half", kind, target)) {
      await half();
      this.strike(kind);
    }
    const result = await work();
    if (this.isHere("after", kind, target)) this.die();
    return result;
  };

  private reach(position: Position, kind: EffectKind, target: string): void {
    if (this.isHere(position, kind, target)) this.strike(kind);
    if (this.diskIsFull && FAILURE[kind].needsSpace) throw errorOf(kind);
  }

  /** Counts and logs this point, and returns whether the fault must be injected here. */
  private isHere(position: Position, kind: EffectKind, target: string): boolean {
    const name = `${position} ${kind} ${shorten(target, this.folders)}`.trimEnd();
    const times = (this.seen.get(name) ?? 0) + 1;
    this.seen.set(name, times);
    const point: FaultPoint = { n: ++this.count, label: `${name}#${times}` };
    if (this.file !== undefined) appendFileSync(this.file, `${JSON.stringify(point)}\n`);
    return this.fault.do !== "record" && [String(point.n), point.label].includes(this.fault.at);
  }

  /** Injects the fault: kills the process, fails the call, or marks the disk as full. */
  private strike(kind: EffectKind): void {
    this.die();
    if (this.fault.do === "full") this.diskIsFull = true;
    if (this.fault.do === "fail") throw errorOf(kind);
    if (this.diskIsFull && FAILURE[kind].needsSpace) throw errorOf(kind);
  }

  private die(): void {
    if (this.fault.do === "kill") process.kill(process.pid, "SIGKILL");
  }
}

/** Removes machine-specific folders and random parts from a path, for stable labels. */
export function shorten(path: string, folders: Readonly<Record<string, string>>): string {
  let short = path;
  for (const [name, folder] of Object.entries(folders)) short = short.replace(folder, `<${name}>`);
  return short.replaceAll(/(\.tmp-|\.staging-|archive-)[0-9a-f]{12}/g, "$1*");
}

function errorOf(kind: EffectKind): Error {
  const { code, syscall } = FAILURE[kind];
  return Object.assign(new Error(`${code}: a fault of the test, ${syscall}`), { code, syscall });
}
