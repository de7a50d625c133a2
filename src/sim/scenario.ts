/** Parses a scenario: a strict YAML file that defines the hosts, their behavior and timed events. */
import { z } from "zod";
import { FAILURE_CLASSES, STEPS, type Step } from "../domain/brand.ts";
import { readStrictYaml, type ConfigIssue, type Locate } from "../domain/config/strict-yaml.ts";
import { SIGNALS } from "../domain/data-flow/summary.ts";
import { normalizeVersion } from "../domain/updater/version.ts";
import { ANY_HOST, FAULT_NAMES, type Fault } from "./fault.ts";
import { FLOW_FAULTS, TRAFFIC_PATTERNS, DEFAULT_TRAFFIC } from "./data-flow/traffic.ts";
import { duration, spread, type Spread } from "./spread.ts";

export type Timing = {
  latency: Spread;
  step: Spread;
  steps: Partial<Record<Step, Spread | undefined>>;
  /** The time from a collector's start until it is healthy. Default: `step`. */
  start: Spread | undefined;
  /** The time from a restart with a new configuration until it is reported as APPLIED or FAILED. */
  apply: Spread;
};

export const MAX_HOSTS = 50_000;
const text = z.string().min(1, "must not be empty");
const groupName = z
  .string()
  .regex(/^[a-z0-9]([a-z0-9-]{0,40}[a-z0-9])?$/, "must contain only lowercase letters, digits and -");
const count = z.int().min(1).max(MAX_HOSTS);

/** `12.5%` → 0.125. */
const percent = z
  .string()
  .regex(/^(100|\d{1,2})(\.\d+)?%$/, "must be a percentage such as 5% or 12.5%")
  .transform((value) => Math.min(1, Number(value.slice(0, -1)) / 100));

const NO_VERSION = "must be a version such as 0.160.0";
const version = z.string().transform((value, context) => {
  const plain = normalizeVersion(value);
  if (plain !== undefined) return plain;
  context.addIssue({ code: "custom", message: NO_VERSION });
  return z.NEVER;
});

/** The weights of two spellings of one version, such as `0.160.0` and `v0.160.0`, are added. */
const versionWeights = z.record(z.string(), z.number().min(0)).transform((written, context) => {
  const weights: Record<string, number> = {};
  for (const [key, weight] of Object.entries(written)) {
    const plain = normalizeVersion(key);
    if (plain === undefined) context.addIssue({ code: "custom", message: NO_VERSION, path: [key] });
    else weights[plain] = (weights[plain] ?? 0) + weight;
  }
  return weights;
});

const fault = z.strictObject({
  kind: z.enum(FAULT_NAMES),
  share: percent.prefault("100%"),
  step: z.enum(STEPS).optional(),
  class: z.enum(FAILURE_CLASSES).optional(),
  version: version.optional(),
  config: text.optional(),
  skip: z.int().min(0).default(0),
  times: z.int().min(1).optional(),
  every: duration.optional(),
  for: duration.optional(),
});

const reportInterval = duration.refine((ms) => ms >= 200 && ms <= 120_000, "must be between 200ms and 2m");

const traffic = z
  .strictObject({
    pattern: z.enum(TRAFFIC_PATTERNS).default(DEFAULT_TRAFFIC.pattern),
    perSecond: z.number().positive().max(1e9).default(DEFAULT_TRAFFIC.perSecond),
    signal: z.enum(SIGNALS).optional(),
    exporter: text.optional(),
    reportEvery: reportInterval.default(DEFAULT_TRAFFIC.reportEveryMs),
    fastEvery: reportInterval.default(DEFAULT_TRAFFIC.fastEveryMs),
  })
  .transform(({ reportEvery, fastEvery, ...spec }) => ({
    ...spec,
    reportEveryMs: reportEvery,
    fastEveryMs: fastEvery,
  }));

const group = z.strictObject({
  name: groupName,
  hosts: count.optional(),
  share: percent.optional(),
  /** A file with the group's own enrollment token, which can give its hosts labels. Relative to the scenario file. */
  tokenFile: text.optional(),
  transport: z.enum(["websocket", "http"]).default("websocket"),
  distribution: text.default("otelcol-contrib"),
  os: text.default("linux"),
  arch: text.default("amd64"),
  version: version.prefault("0.160.0"),
  /** Version → weight. */
  versions: versionWeights.default({}),
  attributes: z.record(text, z.string()).default({}),
  components: z
    .array(
      z
        .string()
        .regex(/^(receivers|processors|exporters|connectors|extensions)\/\w+$/, "must have the form section/type"),
    )
    .optional(),
  latency: spread.prefault("0"),
  step: spread.prefault("200ms"),
  steps: z
    .strictObject({
      downloading: spread.optional(),
      verifying: spread.optional(),
      installing: spread.optional(),
      restarting: spread.optional(),
      health_check: spread.optional(),
      rolling_back: spread.optional(),
    })
    .prefault({}),
  start: spread.optional(),
  apply: spread.prefault("0"),
  download: z.enum(["real", "hash"]).default("real"),
  /** Whether the group's updaters accept a configuration together with a package. Updaters of 0.1.0 do not. */
  configHandover: z.boolean().default(false),
  traffic: traffic.optional(),
  faults: z.array(fault).default([]),
});

const event = z.strictObject({
  at: duration,
  every: duration.optional(),
  times: z.int().min(1).default(1),
  do: z.enum(["storm", "offline", "restart", "backend_outage"]),
  for: duration.optional(),
  groups: z.array(text).min(1).optional(),
  share: percent.prefault("100%"),
});

const schema = z.strictObject({
  seed: z.int().min(0).default(1),
  /** The total that the groups' shares refer to. */
  hosts: count.optional(),
  connectPerSecond: z.int().min(1).max(100_000).default(80),
  heartbeat: duration.prefault("30s"),
  failedRetryBackoff: duration.prefault("10m"),
  downloads: z.int().min(1).default(16),
  /** How long to run after all hosts have connected. If absent, the simulator runs until it is stopped. */
  end: duration.optional(),
  groups: z.array(group).min(1),
  events: z.array(event).default([]),
});
type ScenarioFile = z.output<typeof schema>;
/** The objects of a scenario, for the tables of docs/reference/simulator.md. */
export const SCENARIO_SCHEMAS = { scenario: schema, group, traffic: traffic.in, fault, event };

/** An event that affects some of the hosts. Times are measured from when all hosts have connected. */
export type FleetEvent = {
  atMs: number;
  /** The interval between the `times` repetitions. */
  everyMs: number | undefined;
  times: number;
  do: "storm" | "offline" | "restart" | "backend_outage";
  forMs: number;
  /** The affected groups. Undefined means all groups. */
  groups: readonly string[] | undefined;
  share: number;
};
export type Group = Omit<
  ScenarioFile["groups"][number],
  "faults" | "latency" | "step" | "steps" | "start" | "apply" | "components"
> & {
  timing: Timing;
  components: readonly string[] | undefined;
  faults: readonly Fault[];
};
export type Scenario = {
  seed: number;
  hosts: number | undefined;
  connectPerSecond: number;
  heartbeatMs: number;
  failedRetryBackoffMs: number;
  downloadsAtOnce: number;
  endMs: number | undefined;
  groups: readonly Group[];
  events: readonly FleetEvent[];
};
export type ScenarioResult = { ok: true; scenario: Scenario } | { ok: false; issues: ConfigIssue[] };

/** Parses and checks the whole file. `hosts` overrides the file's total. All issues are reported together. */
export function parseScenario(content: string, file: string, hosts?: number): ScenarioResult {
  const read = readStrictYaml(schema, content, file);
  if (!read.ok) return { ok: false, issues: read.issues };
  const value = hosts === undefined ? read.value : { ...read.value, hosts };
  const issues = check(value, read.locate);
  return issues.length > 0 ? { ok: false, issues } : { ok: true, scenario: toScenario(value) };
}

const toFault = (it: z.output<typeof fault>): Fault => ({
  hosts: ANY_HOST,
  share: it.share,
  kind: it.kind,
  step: it.step,
  failureClass: it.class,
  version: it.version,
  config: it.config,
  skip: it.skip,
  times: it.times ?? Number.POSITIVE_INFINITY,
  everyMs: it.every,
  forMs: it.for,
});

const toScenario = (it: ScenarioFile): Scenario => ({
  seed: it.seed,
  hosts: it.hosts,
  connectPerSecond: it.connectPerSecond,
  heartbeatMs: it.heartbeat,
  failedRetryBackoffMs: it.failedRetryBackoff,
  downloadsAtOnce: it.downloads,
  endMs: it.end,
  groups: it.groups.map(({ latency, step, steps, start, apply, components, ...one }) => ({
    ...one,
    components,
    timing: { latency, step, steps, start, apply },
    faults: one.faults.map(toFault),
  })),
  events: it.events.map(({ at, every, for: long, ...one }) => ({
    ...one,
    atMs: at,
    everyMs: every,
    forMs: long ?? 0,
    groups: one.groups,
  })),
});

type Report = (path: (string | number)[], message: string) => void;

function check(it: ScenarioFile, locate: Locate): ConfigIssue[] {
  const issues: ConfigIssue[] = [];
  const report: Report = (path, message) =>
    void issues.push({ severity: "error", ...locate(path), path: path.join("."), message });
  checkCounts(it, report);
  const names = it.groups.map(({ name }) => name);
  for (const [i, one] of it.groups.entries()) {
    if (names.indexOf(one.name) < i) report(["groups", i, "name"], "another group has this name");
    for (const [n, its] of one.faults.entries()) {
      checkFault(its, (path, message) => report(["groups", i, "faults", n, ...path], message));
      if (isFlowFault(its.kind) && one.traffic === undefined)
        report(["groups", i, "faults", n, "kind"], `${its.kind} requires the group's field traffic`);
    }
  }
  for (const [i, one] of it.events.entries()) {
    for (const [n, name] of (one.groups ?? []).entries())
      if (!names.includes(name)) report(["events", i, "groups", n], `unknown group ${name}`);
    const lasts = one.do === "offline" || one.do === "backend_outage";
    if (lasts !== (one.for !== undefined))
      report(
        ["events", i, "for"],
        lasts ? `is required for ${one.do} events` : "is allowed only for offline events and backend outages",
      );
    if (one.times > 1 !== (one.every !== undefined))
      report(["events", i, "every"], "every and times must be set together");
  }
  return issues.toSorted((a, b) => a.line - b.line || a.column - b.column);
}

function checkCounts(it: ScenarioFile, report: Report): void {
  for (const [i, { hosts, share }] of it.groups.entries()) {
    if ((hosts === undefined) === (share === undefined)) report(["groups", i], "set exactly one of hosts and share");
    if (share !== undefined && it.hosts === undefined)
      report(["groups", i, "share"], "share requires the top-level field hosts");
  }
  const shares = it.groups.reduce((sum, { share }) => sum + (share ?? 0), 0);
  if (shares > 1.000_001) report(["groups"], "the shares add up to more than 100%");
  const total = countsOf(toScenario(it)).reduce((a, b) => a + b, 0);
  if (total > MAX_HOSTS) report(["groups"], `${total} hosts exceed the maximum of ${MAX_HOSTS}`);
}

const isFlowFault = (kind: string): boolean => FLOW_FAULTS.some((known) => known === kind);

const AFTER_STOP: readonly string[] = ["installing", "restarting", "health_check"];

function checkFault({ kind, step, class: failureClass, ...more }: z.output<typeof fault>, report: Report): void {
  const isAttempt = ["fail", "rolled_back", "rollback_failed"].includes(kind);
  const only = (key: string, value: unknown, fits: boolean): void => {
    if (value !== undefined && !fits) report([key], `${kind} does not support ${key}`);
  };
  only("step", step, isAttempt);
  only("class", failureClass, isAttempt);
  only("config", more.config, isFlowFault(kind));
  only("every", more.every, kind === "flapping" || kind === "crash_loop");
  only("for", more.for, kind === "flapping" || kind === "config_slow");
  const hasOccasions = isAttempt || kind.startsWith("config_") || kind === "silent" || kind === "vanish";
  only("times", more.times, hasOccasions);
  only("skip", more.skip === 0 ? undefined : more.skip, hasOccasions);
  if (step === "rolling_back") report(["step"], "use the fault rollback_failed to make a rollback fail");
  else if (step !== undefined && isAttempt && kind !== "fail" && !AFTER_STOP.includes(step))
    report(["step"], `a rollback happens only after the collector was stopped; use one of: ${AFTER_STOP.join(", ")}`);
  if (more.every === 0) report(["every"], "must be longer than 0");
}

/**
 * The number of hosts in each group: its own count, or its share of `hosts`, rounded so that the total is preserved.
 */
export function countsOf({ hosts, groups }: Scenario): number[] {
  const exact = groups.map((group) => group.hosts ?? (hosts ?? 0) * (group.share ?? 0));
  const counts = exact.map(Math.floor);
  const sum = (numbers: readonly number[]) => numbers.reduce((a, b) => a + b, 0);
  const missing = Math.round(sum(exact)) - sum(counts);
  const byRest = exact.map((_, i) => i).toSorted((a, b) => rest(exact[b]) - rest(exact[a]));
  for (const i of byRest.slice(0, missing)) counts[i] = (counts[i] ?? 0) + 1;
  return counts;
}
const rest = (number = 0): number => number - Math.floor(number);
