/** Writes a harness as a collector's configuration and environment. */
import { emitYaml } from "../fleet/emit-yaml.ts";
import type { PlainMap } from "../gitops/parse/plain-json.ts";
import { variablesIn } from "./file-log-rules.ts";
import type { Harness } from "./harness.ts";
import { mapAt } from "./otlp.ts";
import { CannotTest } from "./problem.ts";
import { withVariables } from "./references.ts";
import type { TestSpec } from "./test-schema.ts";

/** Variables that would change how the process itself loads, runs or connects. */
const PROCESS_VARIABLE = /^(?:LD_|DYLD_|GCONV_|BASH|OTEL_(?!RESOURCE_ATTRIBUTES|SERVICE_NAME)|GODEBUG$|PATH$)|_PROXY$/i;

/** The exporter at index N sends to `URL/N`. */
export const capturedExporters = ({ pipelines, connectors }: Harness): string[] =>
  [...new Set(pipelines.flatMap((it) => it.exporters))].filter((id) => !Object.hasOwn(connectors, id));

/** `texts` caches the YAML, which is slow to write and the same for most tests of a fleet. */
export function collectorConfig(
  harness: Harness,
  spec: TestSpec,
  sinkUrl: string,
  texts = new Map<string, string>(),
): { text: string; env: Record<string, string> } {
  const { entries, processors, connectors } = harness;
  const captured = capturedExporters(harness);
  const rename = (id: string): string => (captured.includes(id) ? `otlp_http/myrctl-${captured.indexOf(id)}` : id);
  const pipelines = harness.pipelines.map((it): [string, PlainMap] => [
    it.id,
    { receivers: it.receivers, processors: it.processors, exporters: it.exporters.map(rename) },
  ]);
  // Only the debug log says when a file has been read.
  const level = entries.some(({ path }) => path !== undefined) ? "debug" : "info";
  const logs = { level, encoding: "json", disable_stacktrace: true, sampling: { enabled: false } };
  const { setters, exporters } = sendersOf(harness, captured);
  const extensions = {
    ...setters,
    ...Object.fromEntries(entries.flatMap((it) => Object.entries(it.extensions ?? {}))),
  };
  const { config, env } = withVariables({
    extensions,
    receivers: Object.fromEntries(entries.map((it) => [it.id, it.config])),
    processors,
    connectors,
    exporters,
    service: {
      extensions: Object.keys(extensions),
      telemetry: { logs, metrics: { level: "none" } },
      pipelines: Object.fromEntries(pipelines),
    },
  });
  const key = JSON.stringify(config);
  const text = texts.get(key) ?? emitYaml(mapAt(config));
  if (text === undefined) throw new CannotTest("the configuration cannot be written as YAML with the test's values");
  texts.set(key, text);
  return { text, env: { TZ: "UTC", ...directVariables(harness, spec), ...env, MYRCTL_SINK: sinkUrl } };
}

/**
 * Replaces each exporter with one that sends to the sink. Only headers are kept, since other settings affect only
 * delivery.
 */
function sendersOf({ headers }: Harness, captured: readonly string[]): { setters: PlainMap; exporters: PlainMap } {
  const [setters, exporters]: [PlainMap, PlainMap] = [{}, {}];
  for (const [index, id] of captured.entries()) {
    const { type, actions = [], fixed = {} } = headers?.get(id) ?? {};
    const authenticator = `${type}/myrctl-${index}`;
    if (actions.length > 0) setters[authenticator] = { headers: actions };
    exporters[`otlp_http/myrctl-${index}`] = {
      ...exporterTo(`\${env:MYRCTL_SINK}/${index}`),
      ...(actions.length > 0 && { headers: fixed, auth: { authenticator } }),
    };
  }
  return { setters, exporters };
}

const exporterTo = (endpoint: string): PlainMap => ({
  endpoint,
  encoding: "json",
  compression: "none",
  retry_on_failure: { enabled: false },
  // The queue is drained at shutdown, even of data that a component flushes with a canceled context.
  sending_queue: { num_consumers: 1, queue_size: 100_000 },
});

/** The time zone, and the variables that operators read with `env("NAME")`. */
function directVariables({ entries }: Harness, { env = {} }: TestSpec): Record<string, string> {
  const names = new Set(["TZ", ...variablesIn(entries.map((it) => it.config))]);
  const given = Object.entries(env).filter(([name]) => names.has(name));
  const [refused] = given.find(([name]) => PROCESS_VARIABLE.test(name)) ?? [];
  if (refused !== undefined)
    throw new CannotTest(`a test cannot set ${refused} in the collector's environment`, ["env", refused]);
  return Object.fromEntries(given);
}
