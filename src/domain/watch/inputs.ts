/** Tells the collectors of one host apart by what they read: two that run side by side cannot listen on one address. */
import { listedIds, writtenPipelines } from "../collector/config.ts";
import { isMap } from "../agents/config-compare.ts";
import { valueAt } from "../value-at.ts";
import { canonicalJson } from "./reported-config.ts";

const SOURCE_KEY = /^(?:endpoint|listen_address|include|targets)$/;
const MAX_INPUTS = 100;

function sourcesIn(value: unknown, isSource = false): string[] {
  if (typeof value === "string") return isSource && value !== "" ? [value] : [];
  if (Array.isArray(value)) return value.flatMap((item) => sourcesIn(item, isSource));
  return isMap(value) ? Object.entries(value).flatMap(([key, inner]) => sourcesIn(inner, SOURCE_KEY.test(key))) : [];
}

/** A restart may change `localhost` to `0.0.0.0`, and a pod may get another address. */
const OWN_ADDRESS = /^(?:localhost|127\.0\.0\.1|0\.0\.0\.0|\[::1?\]|<[\w.]+>)(?=:\d+$)/;

/** Leaves out the extensions, which a new snippet changes. */
const pipelineSettingsOf = (config: unknown): string =>
  canonicalJson([
    writtenPipelines(config),
    ...["receivers", "processors", "connectors", "exporters"].map((kind) => valueAt(config, [kind]) ?? {}),
  ]);

export const isOwnPort = (input: string): boolean => /^:\d+$/.test(input);

/**
 * The addresses and file patterns of the receivers in use. Without any, the address of the health check stands in, or
 * else the whole of the pipelines: a second row after an edit is better than a row that hides a stopped collector.
 */
export function inputsOf(config: unknown): string[] {
  const ids = listedIds(config, "receivers");
  const sources = ids.flatMap((id) => sourcesIn(valueAt(config, ["receivers", id])));
  const health = sourcesIn(valueAt(config, ["extensions", "health_check"]));
  const inputs = [sources, health].find((it) => it.length > 0);
  if (inputs === undefined) return ids.length === 0 ? [] : [pipelineSettingsOf(config)];
  return [...new Set(inputs.map((input) => input.replace(OWN_ADDRESS, "")))].toSorted().slice(0, MAX_INPUTS);
}
