/** The parts of a reported configuration that run, in the form that the checks read. */
import type { ComponentSection } from "../../collector/catalog/catalog.ts";
import { pipelinesOf, settingAt, usedComponents, type Component, type Pipeline } from "../../collector/config.ts";
import { isMap } from "../../agents/config-compare.ts";
import { valueAt } from "../../value-at.ts";

type Running = Component & { settings: unknown };
export type RunningConfig = {
  /** False for a collector's dump, in which an absent setting may be set. */
  isExact: boolean;
  pipelines: Pipeline[];
  /** The components that `service` lists. */
  components: Running[];
  find: (section: ComponentSection, id: string) => Running | undefined;
};

export function runningConfig(config: unknown, isExact: boolean): RunningConfig {
  const find: RunningConfig["find"] = (section, id) => {
    const settings = valueAt(config, [section, id]);
    return settings === undefined ? undefined : { section, id, settings };
  };
  return { isExact, pipelines: pipelinesOf(config), components: usedComponents(config), find };
}

/** Whether a setting is known to be unset. A dump must show it as empty, because it omits settings that are set. */
export function isUnset({ isExact }: RunningConfig, settings: unknown, key: string): boolean {
  const value = settingAt(settings, key);
  // A reference such as `${file:…}` may stand for any map on the way.
  const isReference = key.split(".").some((_, at, path) => typeof valueAt(settings, path.slice(0, at)) === "string");
  if (value === undefined) return isExact && !isReference;
  return value === null || value === "" || (Array.isArray(value) && value.length === 0);
}

/** Each map in the settings of a component, with its path. */
export function mapsIn(value: unknown, path: readonly string[]): { map: Record<string, unknown>; path: string[] }[] {
  if (typeof value !== "object" || value === null) return [];
  const below = Object.entries(value).flatMap(([key, inner]) => mapsIn(inner, [...path, key]));
  return isMap(value) ? [{ map: value, path: [...path] }, ...below] : below;
}
