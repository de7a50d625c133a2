/** Where blueprints define a component, and the IDs of the extensions that report to a server. */
import type { Component } from "../collector/config.ts";
import { typeOf } from "../collector/id.ts";
import type { Blueprint } from "../gitops/kinds.ts";
import { isPlainMap, type Plain } from "../gitops/parse/plain-json.ts";
import type { Path } from "../gitops/parse/yaml-convert.ts";
import type { Origin } from "./config-tree.ts";

export const componentKey = ({ section, id }: Component): string => `${section} ${id}`;

/** A distinct name, so that a watch snippet never merges into an `opamp` extension that reports to another server. */
export const WATCH_EXTENSION = "opamp/myriarch";

export const isOpampExtension = (id: string): boolean => typeOf(id) === "opamp";

/**
 * Where the component is first defined in `blueprints` (root ancestor first). If a template generates the component,
 * this is the position of its section.
 */
export function definitionOf(blueprints: readonly Blueprint[], { section, id }: Component): Origin | undefined {
  const layers = blueprints.flatMap(({ name, spec }) => [
    { blueprint: name, path: ["spec", "config"] as Path, config: spec.config },
    ...spec.fragments.map(({ config }, index) => {
      const path: Path = ["spec", "fragments", index, "config"];
      return { blueprint: name, path, config };
    }),
  ]);
  const exact = layers.find(({ config }) => Object.hasOwn(memberMap(config, section) ?? {}, id));
  if (exact !== undefined) return { blueprint: exact.blueprint, path: [...exact.path, section, id] };
  const whole = layers.find(({ config }) => Object.hasOwn(config, section));
  return whole === undefined ? undefined : { blueprint: whole.blueprint, path: [...whole.path, section] };
}

function memberMap(map: Plain, key: string): Record<string, Plain> | undefined {
  const value = isPlainMap(map) && Object.hasOwn(map, key) ? map[key] : undefined;
  return isPlainMap(value) ? value : undefined;
}
