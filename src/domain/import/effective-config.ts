/**
 * Turns the effective configuration that a collector reports into a configuration file. The report is a dump of the
 * collector's own structures: it includes defaults and the supervisor's additions, and omits some settings. With
 * `reports_raw_config`, a collector also reports its configuration as written, which is the better source.
 */
import { isOpampExtension } from "../fleet/components.ts";
import { isMap, resourceAttributes } from "../agents/config-compare.ts";
import { COLLECTOR_SECTIONS } from "../fleet/collector-config.ts";
import { mapLeaves, mergeMaps, placeText, type Config, type Path } from "./collector-file.ts";
import { valueAt } from "../value-at.ts";

export type Reported = {
  effective: Config;
  /** Whether `effective` is the configuration as written: its references are unexpanded, and its nulls mean "on". */
  isRaw: boolean;
  /** The configuration from the server that the collector is known to run, if any. */
  applied: unknown;
  /** Names of the agent's attributes, which the supervisor copies into the collector's own resource. */
  attributes: readonly string[];
  /** The collector runs without a supervisor, and reports through an `opamp` extension of its own. */
  isWatched?: boolean;
};

const SECTIONS = COLLECTOR_SECTIONS.filter((section) => section !== "service");
const SUPERVISOR_ATTRIBUTE =
  /^(?:service\.(?:name|version|instance\.id)|host\.(?:name|arch)|os\.(?:type|description))$/;

/** The raw file and the dump are two views of one configuration, so they are never merged. Undefined if unreadable. */
export function chooseReport(
  files: readonly { name: string; data: unknown }[],
): Pick<Reported, "effective" | "isRaw"> | undefined {
  const raw = files.find(({ name }) => name === "raw")?.data;
  if (isMap(raw)) return { effective: raw, isRaw: true };
  const parts = files.filter(({ name }) => name !== "raw").map(({ data }) => data);
  if (parts.length === 0 || !parts.every(isMap)) return undefined;
  return { effective: parts.reduce<unknown>(mergeMaps, {}) as Config, isRaw: false };
}

/** `missing`: settings that the collector has but does not report, which the user must add. */
export function configOfReport(reported: Reported): { config: Config; missing: string[] } {
  const { effective, isRaw, applied, attributes } = reported;
  const missing: Path[] = [];
  const escaped = mapLeaves(effective, isRaw ? (leaf) => leaf : escapeDollars);
  const config = (!isRaw && isDump(effective) ? withoutUnset(escaped, [], missing) : escaped) as Config;
  if (!isRaw && isDump(effective)) removeZeroValues(config);
  removeExtensions(config, reported.isWatched === true ? opampExtensionsOf(config) : ["opamp"]);
  removeSupervisor(config, attributes);
  if (reported.isWatched === true) removeLogSettings(config, DEFAULT_LOGS);
  removeIdlePipelines(config);
  // Prefer the components as the server sent them, because those are complete and have no defaults filled in.
  const exact = SECTIONS.flatMap((section) =>
    Object.keys(mapAt(config, section))
      .filter((id) => valueAt(applied, [section, id]) !== undefined)
      .map((id) => ({ section, id })),
  );
  for (const { section, id } of exact) mapAt(config, section)[id] = valueAt(applied, [section, id]);
  for (const id of Object.keys(mapAt(config, "receivers"))) {
    const key = UNREPORTED.find(([type]) => type.test(id))?.[1];
    if (!isRaw && key !== undefined && valueAt(config, ["receivers", id, key]) === undefined)
      missing.push(["receivers", id, key]);
  }
  const used = Object.entries(config).filter(([, section]) => !isMap(section) || Object.keys(section).length > 0);
  const unknown = missing.filter((path) => !exact.some(({ section, id }) => path[0] === section && path[1] === id));
  return { config: Object.fromEntries(used), missing: unknown.map(placeText) };
}

const UNREPORTED: [type: RegExp, key: string][] = [
  [/^host_?metrics(?:\/|$)/, "scrapers"],
  [/^receiver_creator(?:\/|$)/, "receivers"],
];

function mapAt(data: unknown, ...path: string[]): Config {
  const found = valueAt(data, path);
  return isMap(found) ? found : {};
}

/** The report has expanded values. Only the references that the server put back are still to be expanded. */
const escapeDollars = (leaf: unknown): unknown =>
  typeof leaf === "string" && !/\$\{(?:[a-z]+:|[A-Z_])/.test(leaf) ? leaf.replaceAll("$", () => "$$") : leaf;

/** Recognizes a dump by a default setting of the `opamp` extension, which files normally omit. */
const isDump = (effective: Config): boolean =>
  opampExtensionsOf(effective).some(
    (id) => valueAt(effective, ["extensions", id, "capabilities", "reports_effective_config"]) !== undefined,
  );

export const opampExtensionsOf = (config: Config): string[] =>
  Object.keys(mapAt(config, "extensions")).filter(isOpampExtension);

/** In a dump, `http: null` means off. In a file it would open a port. A queue's `sizer` is dumped without its value. */
function withoutUnset(value: unknown, path: Path, missing: Path[]): unknown {
  if (Array.isArray(value)) return value.map((item, index) => withoutUnset(item, [...path, index], missing));
  if (!isMap(value)) return value;
  const isComponentMap = path.length === 1 && path[0] !== "service";
  const entries = Object.entries(value).flatMap(([key, member]): [string, unknown][] => {
    if (key === "sizer" && isMap(member)) {
      missing.push([...path, key]);
      return [];
    }
    if (member === null && key === "sending_queue") return [[key, { enabled: false }]];
    return member === null && !isComponentMap ? [] : [[key, withoutUnset(member, [...path, key], missing)]];
  });
  return Object.fromEntries(entries);
}

/** These components dump an unset list or choice as `[]` or `""`, and then reject that in a file. */
const REJECTS_ZERO_VALUES = /^(?:processors\/(?:filter|transform)|exporters\/debug)(?:\/|$)/;

function removeZeroValues(config: Config): void {
  const isZero = (value: unknown): boolean => value === "" || (Array.isArray(value) && value.length === 0);
  const without = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(without);
    if (!isMap(value)) return value;
    // The `value` of a matcher may be empty on purpose.
    const kept = Object.entries(value).filter(([key, member]) => key === "value" || !isZero(member));
    return Object.fromEntries(kept.map(([key, member]) => [key, without(member)]));
  };
  for (const section of SECTIONS)
    for (const [id, settings] of Object.entries(mapAt(config, section)))
      if (REJECTS_ZERO_VALUES.test(`${section}/${id}`)) mapAt(config, section)[id] = without(settings);
}

/** Log operators are dumped in a parsed form that has lost the fields they work on, so no file can be made of them. */
export const garbledSettingsOf = (config: Config): string[] =>
  Object.entries(mapAt(config, "receivers")).flatMap(([id, settings]) => {
    const operators = valueAt(settings, ["operators"]);
    const isParsed = Array.isArray(operators) && operators.some((it) => valueAt(it, ["builder"]) !== undefined);
    return isParsed ? placeText(["receivers", id, "operators"]) : [];
  });

function removeExtensions(config: Config, ids: readonly string[]): void {
  for (const id of ids) delete mapAt(config, "extensions")[id];
  const service = mapAt(config, "service");
  if (Array.isArray(service["extensions"]))
    service["extensions"] = service["extensions"].filter((id: string) => !ids.includes(id));
}

const SUPERVISOR_LOGS = { encoding: "json", output_paths: ["stdout"], error_output_paths: ["stderr"] };
/** In a blueprint, these defaults would conflict with the supervisor's settings. */
const DEFAULT_LOGS = { encoding: "console", output_paths: ["stderr"] };

function removeLogSettings(config: Config, settings: Config): void {
  const logs = mapAt(config, "service", "telemetry", "logs");
  for (const [key, value] of Object.entries(settings)) {
    if (JSON.stringify(logs[key]) === JSON.stringify(value)) delete logs[key];
  }
}

function removeSupervisor(config: Config, attributes: readonly string[]): void {
  const telemetry = mapAt(config, "service", "telemetry");
  removeLogSettings(config, SUPERVISOR_LOGS);
  const own = Object.entries(resourceAttributes(mapAt(telemetry, "resource"))).filter(
    ([name, value]) =>
      !SUPERVISOR_ATTRIBUTE.test(name) && !attributes.includes(name) && name !== "schema_url" && !isMap(value),
  );
  if (own.length > 0) telemetry["resource"] = Object.fromEntries(own);
  else delete telemetry["resource"];
}

/** The supervisor and the server each add a pipeline from `nop` to `nop`, because a collector needs one to start. */
function removeIdlePipelines(config: Config): void {
  const pipelines = mapAt(config, "service", "pipelines");
  const ends = ["receivers", "exporters"];
  for (const [name, pipeline] of Object.entries(pipelines)) {
    if (ends.every((end) => JSON.stringify(valueAt(pipeline, [end])) === '["nop"]')) delete pipelines[name];
  }
  for (const end of ends) {
    const ids = Object.values(pipelines).flatMap((pipeline) => valueAt(pipeline, [end]));
    if (!ids.includes("nop")) delete mapAt(config, end)["nop"];
  }
}
