/** Starts the processes of the OpAMP benchmark, and reads their CPU and memory use. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { WebSocket } from "ws";

const run = promisify(execFile);

export type Talking = {
  pid: number;
  /** Reads the next line of standard output, parsed as JSON. */
  next(): Promise<Record<string, unknown>>;
  /** Writes one line to standard input. */
  tell(line: string): void;
  stop(): Promise<void>;
};

/** Starts a process that prints JSON lines. It exits on `stop`, or when our own exit closes its standard input. */
export function talkTo(command: string, args: readonly string[]): Talking {
  const child = spawn(command, args, { stdio: ["pipe", "pipe", "inherit"] });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const { pid } = child;
  if (pid === undefined) throw new Error(`${command} does not start`);
  return {
    pid,
    async next() {
      const { value, done } = await lines.next();
      if (done === true) throw new Error(`${command} ended`);
      return JSON.parse(value) as Record<string, unknown>;
    },
    tell: (line) => void child.stdin.write(`${line}\n`),
    async stop() {
      if (child.exitCode !== null || child.signalCode !== null) return;
      const exited = once(child, "exit");
      child.kill("SIGKILL");
      await exited;
    },
  };
}

/** Builds a Go module's program. Returns false if Go is not installed. */
export async function buildGo(folder: string, program: string): Promise<boolean> {
  try {
    await run("go", ["version"]);
  } catch {
    return false;
  }
  const env = { ...process.env, CGO_ENABLED: "0", GOFLAGS: "-mod=readonly -buildvcs=false", GOWORK: "off" };
  await run("go", ["build", "-trimpath", "-o", program, "."], { cwd: folder, env });
  return true;
}

/** User and system CPU seconds of a process so far. Linux reports them in ticks of 10 ms. */
export async function cpuSeconds(pid: number): Promise<number> {
  const stat = await readFile(`/proc/${pid}/stat`, "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[11]) + Number(fields[12])) / 100;
}

export async function residentKib(pid: number): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, "utf8");
  return Number(/^VmRSS:\s+(\d+) kB/m.exec(status)?.[1]);
}

/** Peak resident memory of a process. Linux only. */
export async function peakKib(pid: number): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, "utf8");
  return Number(/^VmHWM:\s+(\d+) kB/m.exec(status)?.[1]);
}

/** Forces garbage collection in a Node process started with `--inspect-port`, so that only live memory is counted. */
export async function collectGarbage(pid: number, inspectPort: number): Promise<void> {
  process.kill(pid, "SIGUSR1");
  const inspector = await openInspector(inspectPort);
  for (let id = 1; id <= 3; id++) {
    inspector.send(JSON.stringify({ id, method: "HeapProfiler.collectGarbage" }));
    await once(inspector, "message");
  }
  inspector.close();
}

async function openInspector(port: number): Promise<WebSocket> {
  for (let tries = 0; ; tries++) {
    try {
      const answer = await fetch(`http://127.0.0.1:${port}/json`);
      const [target] = (await answer.json()) as { webSocketDebuggerUrl: string }[];
      const socket = new WebSocket(target?.webSocketDebuggerUrl ?? "");
      await once(socket, "open");
      return socket;
    } catch (error) {
      if (tries >= 100) throw error;
      await new Promise((resolve) => {
        setTimeout(resolve, 50);
      });
    }
  }
}
