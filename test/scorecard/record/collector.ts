/** Runs one collector process. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { rendered } from "./counts.ts";
import type { Base, Config } from "./scenario.ts";

/** Matches the time that the supervisor waits before it kills a collector. */
const STOP_GRACE_MS = 10_000;

/** `address` is the host's own loopback address, so that all hosts can use the same ports. The change installs `upgrade`. */
export type Machine = Pick<Base, "countsServices"> & {
  binary: string;
  upgrade?: string;
  address: string;
  folder: string;
};

function writeConfig(machine: Machine, config: Config): string {
  const { address, folder } = machine;
  const text = JSON.stringify(rendered(machine, config)).replaceAll(/127\.0\.0\.1|0\.0\.0\.0|localhost/g, address);
  writeFileSync(join(folder, "config.json"), text);
  return "--config=config.json";
}

export async function validate(machine: Machine, config: Config): Promise<void> {
  await promisify(execFile)(machine.binary, ["validate", writeConfig(machine, config)], { cwd: machine.folder });
}

export type Running = { pid: number; stop: () => Promise<void> };

/** Resolves when the collector is ready. */
export async function startCollector(
  machine: Machine,
  config: Config,
  onLine: (line: string) => void,
): Promise<Running> {
  // Without its capabilities, root is bound by the modes of files too.
  const limits = process.getuid?.() === 0 ? ["--bounding-set=-all", "--inh-caps=-all"] : [];
  const child = spawn("setpriv", [...limits, machine.binary, writeConfig(machine, config)], {
    cwd: machine.folder,
    env: { GOMAXPROCS: "1", PATH: process.env["PATH"] },
    stdio: ["ignore", "ignore", "pipe"],
  });
  const kill = (): void => void child.kill("SIGKILL");
  process.once("exit", kill);
  const closed = once(child, "close");
  let lastLine = "";
  const failure = (): Error => new Error(`the collector exited: ${lastLine}`);
  await new Promise<void>((resolve, reject) => {
    child.once("close", () => reject(failure()));
    createInterface(child.stderr).on("line", (line) => {
      lastLine = line;
      if (line.includes("Everything is ready")) resolve();
      onLine(line);
    });
  });
  const stop = async (): Promise<void> => {
    if (!child.kill("SIGTERM")) throw failure();
    const timer = setTimeout(kill, STOP_GRACE_MS);
    await closed;
    clearTimeout(timer);
  };
  return { pid: child.pid ?? 0, stop };
}
