/**
 * Runs the OpAMP reference library (test/interop/peers/reference) as a process, and collects the JSON lines that it
 * prints.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";

/** Messages are protojson: absent fields are zero values, bytes are base64. */
export type Said = { ev: string; msg?: Record<string, unknown>; text?: string } & Record<string, unknown>;

export type ReferencePeer = {
  said: readonly Said[];
  /** The events of this name so far. */
  heard(event: string): Said[];
  /** Sends SIGINT, and resolves with the exit code. */
  stop(): Promise<number | null>;
};

/** The caller must call `stop`, or the test runner reports a leftover process. */
export async function startReference(program: string, args: readonly string[]): Promise<ReferencePeer> {
  const child: ChildProcess = spawn(program, args, { stdio: ["ignore", "pipe", "inherit"] });
  await once(child, "spawn");
  const said: Said[] = [];
  if (child.stdout === null) throw new Error("no output to read");
  createInterface(child.stdout).on("line", (line) => void said.push(JSON.parse(line) as Said));
  return {
    said,
    heard: (event) => said.filter(({ ev }) => ev === event),
    stop: async () => {
      if (child.exitCode !== null || child.signalCode !== null) return child.exitCode;
      const exited = once(child, "exit");
      child.kill("SIGINT");
      const [code] = (await exited) as [number | null];
      return code;
    },
  };
}
