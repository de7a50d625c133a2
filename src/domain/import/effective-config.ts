/**
 * Decides whether a collector's report can be imported exactly, and turns it into a configuration file.
 *
 * By default, a collector reports a dump of its parsed structures, which omits settings without a trace. A file made of
 * that dump can start and report the same dump while it behaves differently, so no check can prove it. Only a
 * configuration as written is imported: the file that `reports_raw_config` adds, or the one that the server sent.
 */
import { listedIds, pipelinesOf } from "../collector/config.ts";
import { isMap, resourceAttributes } from "../agents/config-compare.ts";
import { isOpampExtension } from "../fleet/components.ts";
import { valueAt } from "../value-at.ts";
import { isSame, mapLeaves, mergeMaps, placeText, type Config, type Path } from "./collector-file.ts";
import { untypedNumbers } from "./untyped-numbers.ts";

export type ReportedFiles = readonly { name: string; data: unknown }[];
/**
 * `hidden`: settings whose values the collector left out of the configuration as written. `untyped`: whole numbers that
 * may be integers or decimal numbers.
 */
export type Inexact = { cause: "unreadable" | "lossy" } | { cause: "hidden" | "untyped"; paths: string[] };
/** `written` has unexpanded references and no defaults. Its secrets are masked. */
export type Exact = { written: Config; isRaw: boolean };

/** `applied` is the configuration from the server that the collector is known to run, if any. */
export function exactReport(files: ReportedFiles, applied?: unknown): Exact | Inexact {
  const raw = files.find(({ name }) => name === "raw")?.data;
  const parts = files.filter(({ name }) => name !== "raw").map(({ data }) => data);
  const dump = parts.length > 0 && parts.every(isMap) ? parts.reduce<unknown>(mergeMaps, {}) : undefined;
  if (isMap(raw)) {
    const paths = dump === undefined ? [] : hiddenSettings(raw, dump);
    if (paths.length > 0) return { cause: "hidden", paths };
    const numbers = untypedNumbers(raw).map(placeText);
    return numbers.length === 0 ? { written: raw, isRaw: true } : { cause: "untyped", paths: numbers };
  }
  if (dump === undefined) return { cause: "unreadable" };
  // A pipeline that the server did not send comes from a file on the host.
  if (isMap(applied) && isSame(ownPipelines(applied), ownPipelines(dump))) return { written: applied, isRaw: false };
  return { cause: "lossy" };
}

/**
 * A collector hides a value in the raw file if its dump marks it as a secret. Some also hide each value that the dump
 * omits. Those are ordinary settings, which must not turn into variables.
 */
function hiddenSettings(raw: Config, dump: unknown): string[] {
  const hidden: Path[] = [];
  mapLeaves(raw, (leaf, path) => leaf === "[REDACTED]" && isOmitted(dump, path) && hidden.push(path));
  return hidden.filter(([section, id]) => section !== "extensions" || !isOpampExtension(String(id))).map(placeText);
}

function isOmitted(dump: unknown, [key, ...below]: Path): boolean {
  if (dump === undefined || dump === null) return true;
  // The dump can have another shape: a map of headers becomes a list.
  const isSameShape = typeof key === "number" ? Array.isArray(dump) : isMap(dump);
  return key !== undefined && isSameShape && isOmitted(valueAt(dump, [key]), below);
}

function mapAt(data: unknown, ...path: string[]): Config {
  const found = valueAt(data, path);
  return isMap(found) ? found : {};
}

export const opampExtensionsOf = (config: Config): string[] =>
  Object.keys(mapAt(config, "extensions")).filter(isOpampExtension);

/** A watched collector's own configuration. A group has only a part of the settings of its `opamp` extensions. */
export function configOfWatched(written: Config): Config {
  const config = structuredClone(written);
  removeExtensions(config, opampExtensionsOf(config));
  return config;
}

/** `attributes`: names of the agent's attributes, which the supervisor copies into the collector's own resource. */
export function configOfSupervised({ written, isRaw }: Exact, attributes: readonly string[]): Config {
  const config = structuredClone(written);
  if (isRaw) {
    removeExtensions(config, ["opamp"]);
    removeSupervisorTelemetry(config, attributes);
  }
  removeIdlePipelines(config);
  return config;
}

export function removeExtensions(config: Config, ids: readonly string[]): void {
  for (const id of ids) delete mapAt(config, "extensions")[id];
  if (Object.keys(mapAt(config, "extensions")).length === 0) delete config["extensions"];
  const service = mapAt(config, "service");
  if (!Array.isArray(service["extensions"])) return;
  const kept = service["extensions"].filter((id: string) => !ids.includes(id));
  if (kept.length > 0) service["extensions"] = kept;
  else delete service["extensions"];
}

const SUPERVISOR_LOGS = { encoding: "json", output_paths: ["stdout"], error_output_paths: ["stderr"] };
const SUPERVISOR_ATTRIBUTE =
  /^(?:service\.(?:name|version|instance\.id)|host\.(?:name|arch)|os\.(?:type|description))$/;

function removeSupervisorTelemetry(config: Config, attributes: readonly string[]): void {
  const telemetry = mapAt(config, "service", "telemetry");
  const logs = mapAt(telemetry, "logs");
  for (const [key, value] of Object.entries(SUPERVISOR_LOGS)) if (isSame(logs[key], value)) delete logs[key];
  const own = Object.entries(resourceAttributes(mapAt(telemetry, "resource"))).filter(
    ([name, value]) =>
      !SUPERVISOR_ATTRIBUTE.test(name) && !attributes.includes(name) && name !== "schema_url" && !isMap(value),
  );
  if (own.length > 0) telemetry["resource"] = Object.fromEntries(own);
  else delete telemetry["resource"];
}

const ENDS = ["receivers", "exporters"] as const;
/** The supervisor and the server each add a pipeline from `nop` to `nop`, because a collector needs one to start. */
const isIdle = (pipeline: unknown): boolean => ENDS.every((end) => isSame(valueAt(pipeline, [end]), ["nop"]));

const ownPipelines = (config: unknown): string[] =>
  pipelinesOf(config)
    .flatMap((it) => (isIdle(it) ? [] : it.id))
    .toSorted();

function removeIdlePipelines(config: Config): void {
  const pipelines = mapAt(config, "service", "pipelines");
  for (const [name, pipeline] of Object.entries(pipelines)) if (isIdle(pipeline)) delete pipelines[name];
  for (const end of ENDS) if (!listedIds(config, end).includes("nop")) delete mapAt(config, end)["nop"];
}
