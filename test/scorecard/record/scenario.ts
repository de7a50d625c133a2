/** The description of a scenario. Times are milliseconds from the change. */
import type { Recording } from "../recording.ts";

export const MINUTE = 60_000;

/** A collector configuration. At run time, each host replaces 127.0.0.1 with its own loopback address. */
export type Config = { [key: string]: unknown };

/** Given a random generator, returns the number of items for each second, counted from the change. */
export type Pattern = (random: () => number) => (second: number) => number;

export type Source = {
  /** The service name, and the first word of each span name, metric name or log line. */
  stream: string;
  /** `file` appends lines to `<stream>.log`. The other kinds are sent over OTLP/HTTP. */
  kind: "spans" | "logs" | "gauges" | "counters" | "file";
  pattern: Pattern;
  port?: number;
  /** The streams that the backend should count for this source. Defaults to `stream`. Empty for unwanted items. */
  arrivesAs?: string[];
  /** The number of distinct span names. */
  operations?: (second: number) => number;
  /** Metrics only: this many instances take turns, one in each second. */
  instances?: number;
};

/** A host before the change. Scenarios with the same base object share their controls. */
export type Base = { traffic: Recording["traffic"]; config: Config; sources: Source[] };

export type Scenario = {
  name: string;
  description: string;
  intent: "harmful" | "harmless";
  base: Base;
  after: Config;
  /** How long the canary has run at the change, if it is young. */
  ageMs?: number;
  controls?: boolean;
  /** The backend answers the canary with this HTTP status. */
  refusal?: { status: number; fromMs: number; toMs?: number };
};

type Options = Pick<Scenario, "ageMs" | "controls" | "refusal">;

const withIntent =
  (intent: Scenario["intent"]) =>
  (name: string, description: string, base: Base, changes: Config, options: Options = {}): Scenario => {
    return { name, description, intent, base, after: edit(base.config, changes), ...options };
  };
export const harmful = withIntent("harmful");
export const harmless = withIntent("harmless");

/** Each key of `changes` is a path with dots. `undefined` deletes the entry. */
export function edit(config: Config, changes: Config): Config {
  const edited = structuredClone(config);
  for (const [path, value] of Object.entries(changes)) {
    const keys = path.split(".");
    const last = keys.pop() ?? "";
    const parent = keys.reduce((node, key) => (node[key] ??= {}) as Config, edited);
    if (value === undefined) delete parent[last];
    else parent[last] = structuredClone(value);
  }
  return edited;
}

export const variant = (base: Base, changes: Config, rest: Partial<Base> = {}): Base => ({
  ...base,
  config: edit(base.config, changes),
  ...rest,
});
