/** Normalizes a collector's configuration, and finds the components that it uses. Malformed parts are ignored. */
import { isMap } from "../agents/config-compare.ts";
import type { ComponentSection } from "../fleet/components.ts";
import { renameOf } from "../fleet/renamed-components.ts";
import { valueAt } from "../value-at.ts";

type Role = "receivers" | "processors" | "exporters";
export type Pipeline = { name: string; signal: string } & Record<Role, string[]>;
export type Wiring = { config: unknown; pipelines: Pipeline[] };

export function wiringOf(written: unknown): Wiring {
  const config = respell(written);
  const all = valueAt(config, ["service", "pipelines"]);
  const pipelines = Object.entries(isMap(all) ? all : {}).map(([name, pipeline]) => ({
    name,
    signal: name.split("/")[0] ?? "",
    receivers: idsAt(pipeline, "receivers"),
    processors: idsAt(pipeline, "processors"),
    exporters: idsAt(pipeline, "exporters"),
  }));
  return { config, pipelines };
}

export const idsAt = (data: unknown, ...path: string[]): string[] => [
  ...new Set([valueAt(data, path)].flat().filter((id) => typeof id === "string")),
];

/** The collector reads `${X}` as `${env:X}`, and the key `a::b` as two nested keys. */
export function respell(value: unknown): unknown {
  if (typeof value === "string")
    return value.replaceAll(/\$\$|\$\{(?=[A-Za-z_]\w*(?:\}|:-))/g, (start) => (start === "$$" ? start : "${env:"));
  if (Array.isArray(value)) return value.map(respell);
  if (!isMap(value)) return value;
  const entries = Object.entries(value).map(([key, member]): [string, unknown] => {
    const at = key.indexOf("::");
    return at < 0 ? [key, member] : [key.slice(0, at), { [key.slice(at + 2)]: member }];
  });
  return Object.fromEntries(
    Array.from(
      Map.groupBy(entries, ([key]) => key),
      ([key, same]) => [key, respell(same.map(([, member]) => member).reduce(merge))],
    ),
  );
}

function merge(a: unknown, b: unknown): unknown {
  if (!isMap(a) || !isMap(b)) return b ?? a;
  return { ...a, ...Object.fromEntries(Object.entries(b).map(([key, it]) => [key, merge(valueAt(a, [key]), it)])) };
}

export const isConnector = ({ config }: Wiring, id: string): boolean =>
  valueAt(config, ["connectors", id]) !== undefined;

/** The IDs that the pipelines of a signal, or all pipelines, list. Without connectors. */
export const usedIds = (wiring: Wiring, role: Role, signal?: string): string[] =>
  [...new Set(wiring.pipelines.flatMap((it) => (signal === undefined || it.signal === signal ? it[role] : [])))].filter(
    (id) => role === "processors" || !isConnector(wiring, id),
  );

/** The settings of every component that runs, and of the service itself. */
export function usedSettings({ config, pipelines }: Wiring): unknown[] {
  const listed = (role: Role): string[] => [...new Set(pipelines.flatMap((it) => it[role]))];
  const used = {
    receivers: listed("receivers"),
    processors: listed("processors"),
    exporters: listed("exporters"),
    connectors: listed("exporters"),
    extensions: idsAt(config, "service", "extensions"),
  };
  return [
    valueAt(config, ["service"]),
    ...Object.entries(used).flatMap(([section, ids]) => ids.map((id) => valueAt(config, [section, id]))),
  ];
}

/** The same for the old and the new name of a type that upstream renamed. */
export function currentType(section: ComponentSection, id: string): string {
  const type = id.split("/")[0] ?? "";
  return (renameOf(section, type)?.name ?? type).replaceAll("_", "");
}
