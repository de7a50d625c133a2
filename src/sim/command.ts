/** The command line of myriarch-sim. */
import { Command, InvalidArgumentError, Option } from "commander";
import { CONTRACT_DEFAULTS } from "../domain/brand.ts";
import { withoutV } from "../domain/updater/version.ts";
import { FAULT_KINDS, parseFault, type Fault } from "./fault.ts";
import { SIGNALS, type Signal } from "../domain/data-flow/summary.ts";
import { TRAFFIC_PATTERNS, DEFAULT_TRAFFIC, type TrafficSpec } from "./data-flow/traffic.ts";
import { MAX_HOSTS, type Scenario } from "./scenario.ts";
import type { Spread } from "./spread.ts";

export type Flags = {
  [key in "server" | "tokenFile" | "prefix" | "initialVersion" | "distribution" | "os" | "arch" | "logLevel"]: string;
} & { [key in "hosts" | "stepMs" | "heartbeatMs" | "connectPerSecond" | "downloads"]: number } & {
  scenario?: string;
  report?: string;
  seed?: number;
  seconds?: number;
  state?: string;
  caFile?: string;
  allowUrl?: string[];
  localAddress?: string[];
  backoffMs?: number;
  tableSeconds?: number;
  traffic?: TrafficSpec["pattern"];
  trafficSignal?: Signal;
  trafficExporter?: string;
  fault: Fault[];
  attribute: Record<string, string>;
};

const count = (text: string): number => {
  if (!/^\d{1,9}$/.test(text)) throw new InvalidArgumentError("Expected a whole number.");
  return Number(text);
};
const positive = (text: string): number => {
  if (count(text) === 0) throw new InvalidArgumentError("Expected at least 1.");
  return count(text);
};
const hostCount = (text: string): number => {
  const hosts = count(text);
  if (hosts < 1 || hosts > MAX_HOSTS) throw new InvalidArgumentError(`Expected 1 to ${MAX_HOSTS}.`);
  return hosts;
};
const fault = (text: string, before: Fault[]): Fault[] => {
  try {
    return [...before, parseFault(text)];
  } catch (error) {
    throw new InvalidArgumentError((error as Error).message);
  }
};
const attribute = (text: string, before: Record<string, string>): Record<string, string> => {
  const [, key, value] = /^([^=]+)=(.*)$/s.exec(text) ?? [];
  if (key === undefined) throw new InvalidArgumentError("Expected key=value.");
  return { ...before, [key]: value ?? "" };
};

/** Flags that a scenario file replaces. */
const SAID_BY_SCENARIO = [
  "prefix",
  "stepMs",
  "fault",
  "attribute",
  "initialVersion",
  "distribution",
  "os",
  "arch",
  "heartbeatMs",
  "downloads",
  "backoffMs",
  "traffic",
  "trafficSignal",
  "trafficExporter",
] as const satisfies (keyof Flags)[];

/** Returns the names of the flags that the command line gave. */
function checkFlags(command: Command, flags: Flags): Set<string> {
  // `requiredOption` is not used, because it would also apply to subcommands.
  if (flags.server === undefined) command.error("error: required option '--server <url>' not specified");
  if (flags.tokenFile === undefined) command.error("error: required option '--token-file <file>' not specified");
  const given = new Set(Object.keys(flags).filter((key) => command.getOptionValueSource(key) === "cli"));
  const twice = SAID_BY_SCENARIO.find((key) => given.has(key));
  if (flags.scenario !== undefined && twice !== undefined)
    command.error(`error: ${twice} cannot be set on the command line together with --scenario; set it in the scenario`);
  return given;
}

export const createSimCommand = (act: {
  run: (flags: Flags, given: ReadonlySet<string>) => Promise<void>;
  check: (file: string) => Promise<void>;
}): Command => {
  const command = new Command("myriarch-sim")
    .description(
      "Simulate hosts, each with a collector and an updater, over real OpAMP connections and with scripted faults.",
    )
    .helpOption("-h, --help", "Show help")
    .option("--server <url>", "ws:// or wss:// URL of myriarchd (required)")
    .option("--token-file <file>", "File with an enrollment token (required)")
    .option("--scenario <file>", "YAML file that defines hosts, faults and events; see docs/reference/simulator.md")
    .option("--report <file>", "On exit, write the state of all hosts to this file as JSON")
    .option("--seed <n>", "Seed for repeatable runs (default: the scenario's seed, or a random one)", count)
    .option("--hosts <n>", "Number of hosts; with a scenario, the total that its shares refer to", hostCount, 60)
    .option("--prefix <text>", "Host name prefix, as in <prefix>-0001", "sim")
    .option("--state <file>", "Keep host names and versions in this file across restarts")
    .option("--seconds <n>", "Exit after this many seconds", count)
    .option("--step-ms <n>", "Duration of each update step", count, 200)
    .option("--fault <pattern:kind>", "Inject a fault (repeatable; see below)", fault, [])
    .addOption(new Option("--traffic <pattern>", "Simulate telemetry and report its flow").choices(TRAFFIC_PATTERNS))
    .addOption(
      new Option("--traffic-signal <signal>", "Report the traffic as this signal instead of logs").choices(SIGNALS),
    )
    .option("--traffic-exporter <id>", "Report the traffic for this exporter instead of otlp_http")
    .option("--attribute <key=value>", "Attribute that every collector reports (repeatable)", attribute, {})
    .option("--initial-version <version>", "Collector version of a new host", withoutV, "0.160.0")
    .option("--distribution <name>", "Reported service.name of the collectors", "otelcol-contrib")
    .option("--os <name>", "Reported os.type", "linux")
    .option("--arch <name>", "Reported host.arch", "amd64")
    .option("--heartbeat-ms <n>", "Heartbeat interval", count, 30_000)
    .option("--connect-per-second <n>", "Hosts to start per second", positive, 200)
    .option("--downloads <n>", "Maximum concurrent downloads", positive, 16)
    .option(
      "--allow-url <prefix...>",
      "Allowed download URL prefixes (default: the artifact path on the server's host)",
    )
    .option("--local-address <ip...>", "Local addresses to connect from, used in rotation")
    .option("--backoff-ms <n>", "Delay before a failed archive is retried", count)
    .option("--ca-file <file>", "PEM file with the server's CA certificate")
    .option(
      "--table-seconds <n>",
      "Seconds between status updates on stderr; 0 turns them off (default: 1 on a terminal, 10 with a scenario, else 0)",
      count,
    )
    .option("--log-level <level>", "Level of the log on stderr", "warn")
    .addHelpText("after", `\nFaults, <host pattern>:<kind>[@<step>][=<version>]:\n${faultHelp()}`)
    .action(async (flags: Flags): Promise<void> => act.run(flags, checkFlags(command, flags)));
  command
    .command("check <file>")
    .description("Validate a scenario and list its hosts; exit 1 if it is invalid, 2 if it is unreadable")
    .action((file: string) => act.check(file));
  return command;
};

function faultHelp(): string {
  return Object.entries(FAULT_KINDS)
    .map(([kind, does]) => `  ${kind.padEnd(20)} ${does}`)
    .join("\n");
}

type FlagScenario = Pick<
  Flags,
  | "hosts"
  | "prefix"
  | "stepMs"
  | "initialVersion"
  | "distribution"
  | "os"
  | "arch"
  | "heartbeatMs"
  | "connectPerSecond"
  | "traffic"
  | "trafficSignal"
  | "trafficExporter"
> & {
  seed: number;
  downloadsAtOnce: number;
  faults: readonly Fault[];
  attributes: Record<string, string>;
  failedRetryBackoffMs?: number;
};
const fixed = (ms: number): Spread => ({ kind: "fixed", ms });

/** Builds a single-group scenario from the flags, for a run without `--scenario`. */
export const scenarioOfFlags = (it: FlagScenario): Scenario => ({
  seed: it.seed,
  hosts: undefined,
  connectPerSecond: it.connectPerSecond,
  heartbeatMs: it.heartbeatMs,
  failedRetryBackoffMs: it.failedRetryBackoffMs ?? CONTRACT_DEFAULTS.failedRetryBackoffMs,
  downloadsAtOnce: it.downloadsAtOnce,
  endMs: undefined,
  events: [],
  groups: [
    {
      name: it.prefix,
      hosts: it.hosts,
      transport: "websocket",
      distribution: it.distribution,
      os: it.os,
      arch: it.arch,
      version: it.initialVersion,
      versions: {},
      attributes: it.attributes,
      components: undefined,
      timing: { latency: fixed(0), step: fixed(it.stepMs), steps: {}, start: undefined, apply: fixed(0) },
      download: "real",
      configHandover: false,
      ...(it.traffic !== undefined && {
        traffic: { ...DEFAULT_TRAFFIC, pattern: it.traffic, signal: it.trafficSignal, exporter: it.trafficExporter },
      }),
      faults: it.faults,
    },
  ],
});
