/** The systemd units that enrollment looks at and changes. */
import { readFile } from "node:fs/promises";
import { systemClock } from "../clock.ts";
import { commandOf, environmentOf, environmentPathsOf } from "../host/unit-account.ts";
import { parseUnitProperties } from "../host/unit-properties.ts";
import { runProgram } from "../host/run-program.ts";
import { Refused } from "./refused.ts";

export type Unit = {
  /** The unit's canonical name, even if it was looked up by an alias. */
  name: string;
  /** `loaded`, `not-found`, `masked`, or an error state. */
  loadState: string;
  isActive: boolean;
  isEnabled: boolean;
  mainPid: number | undefined;
  /** ExecStart, with its variables expanded. */
  command: string[];
  /** Undefined if a required environment file cannot be read. */
  environment: Readonly<Record<string, string>> | undefined;
  /** The text of its environment files, in order. */
  environmentText: string;
  /** A property as `systemctl show` prints it; empty if it is not set. */
  property: (name: string) => string;
};

/** A stop of the updater waits for a running update, and systemd bounds that itself. */
const LONGEST_JOB_MS = 30 * 60_000;

/** Returns the output. Throws `Refused` with systemd's own message. */
export async function systemctl(...args: string[]): Promise<string> {
  const run = { file: "systemctl", args: ["--no-ask-password", ...args], timeoutMs: LONGEST_JOB_MS };
  const { code, output } = await runProgram(run, systemClock);
  if (code !== 0) throw new Refused(`systemctl ${args.join(" ")} failed: ${output.trim()}`);
  return output;
}

export async function readUnit(name: string): Promise<Unit> {
  const shown = parseUnitProperties(await systemctl("show", name));
  const property = (key: string): string => shown.get(key) ?? "";
  const files = environmentPathsOf(shown);
  const texts = await Promise.all(files.map(async ({ file }) => await readFile(file, "utf8").catch(() => "")));
  const environment = await environmentOf(shown);
  return {
    name: property("Id") || name,
    loadState: property("LoadState"),
    isActive: ["active", "activating", "reloading"].includes(property("ActiveState")),
    isEnabled: property("UnitFileState") === "enabled",
    mainPid: Number(property("MainPID")) || undefined,
    command: commandOf(property("ExecStart"), environment ?? {}),
    environment,
    environmentText: texts.join("\n"),
    property,
  };
}
