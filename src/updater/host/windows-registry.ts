/** Reads a service's settings from the registry, because the labels of `sc.exe qc` are localized. */
import type { RunCommand } from "./run-program.ts";
import { wordsOf } from "./windows-processes.ts";

/** The start types as `sc.exe config` names them, indexed by the registry's `Start` value. */
const START_TYPES = ["boot", "system", "auto", "demand", "disabled"] as const;
export type StartType = (typeof START_TYPES)[number];
export type ServiceConfig = {
  command: string[];
  startType: StartType;
  account: string;
  /** The service's own variables, which Windows adds to the system's. */
  environment: Record<string, string>;
};

const QUERY_MS = 30_000;

/** Undefined if there is no such service. */
export async function readServiceConfig(service: string, run: RunCommand): Promise<ServiceConfig | undefined> {
  const { output } = await run("reg.exe", ["query", `HKLM\\SYSTEM\\CurrentControlSet\\Services\\${service}`], QUERY_MS);
  const value = (name: string): string | undefined =>
    new RegExp(`^ +${name} +REG_\\w+ +(.*\\S)`, "im").exec(output)?.[1];
  const [path, startType] = [value("ImagePath"), START_TYPES[Number(value("Start"))]];
  if (path === undefined || startType === undefined) return undefined;
  // reg.exe prints \0 between the strings of a list.
  const assignments = (value("Environment") ?? "").matchAll(/(\w+)=(.*?)(?:\\0(?=\w+=)|$)/g);
  return {
    command: wordsOf(path),
    startType,
    account: value("ObjectName") ?? "LocalSystem",
    environment: Object.fromEntries(Array.from(assignments, ([, name = "", text = ""]) => [name, text])),
  };
}
