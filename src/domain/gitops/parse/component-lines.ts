/** The lines at which a blueprint defines its components. Snapshots do not keep the files. */
import { componentsOf } from "../../collector/config.ts";
import { componentKey } from "../../fleet/components.ts";
import { valueAt } from "../../value-at.ts";
import type { Path, SourceDocument } from "./yaml-convert.ts";

export function componentLinesOf({ data, keyAt }: SourceDocument): Record<string, number[]> {
  const fragments = valueAt(data, ["spec", "fragments"]);
  const layers: [Path, unknown][] = [
    [["spec", "config"], valueAt(data, ["spec", "config"])],
    ...(Array.isArray(fragments) ? fragments : []).map((it, at): [Path, unknown] => [
      ["spec", "fragments", at, "config"],
      valueAt(it, ["config"]),
    ]),
  ];
  const lines: Record<string, number[]> = {};
  for (const [path, config] of layers)
    for (const it of componentsOf(config))
      (lines[componentKey(it)] ??= []).push(keyAt([...path, it.section, it.id]).line);
  return lines;
}
