/** Unified diffs of configurations, with optional color. */
import { FILE_HEADERS_ONLY, formatPatch } from "diff";
import type { Paint } from "./terminal.ts";
import { boundedPatch, withLinesOf } from "../../domain/changes/config-diff.ts";
import type { Flows } from "../../domain/secrets/place.ts";
import { maskYaml } from "../../domain/secrets/yaml.ts";

/** One side of a diff. `name` appears in the header, and `text` is undefined if the configuration does not exist. */
export type Side = { name: string; text: string | undefined };

/** The unified diff with secrets masked, or undefined when both are equal. */
export function patchOf(before: Side, after: Side, flows?: Flows): string | undefined {
  if (before.text === after.text) return undefined;
  const name = (side: Side): string => (side.text === undefined ? "/dev/null" : side.name);
  const [was, is] = [before.text ?? "", after.text ?? ""];
  const patch = boundedPatch(name(before), name(after), was, is);
  return formatPatch(withLinesOf(patch, maskYaml(was, flows), maskYaml(is, flows)), FILE_HEADERS_ONLY).trimEnd();
}

export const paintPatch = (patch: string, paint: Paint): string =>
  patch
    .split("\n")
    .map((line) => {
      if (/^(?:---|\+\+\+) /.test(line)) return paint("bold", line);
      if (line.startsWith("@@")) return paint("cyan", line);
      if (line.startsWith("+")) return paint("green", line);
      return line.startsWith("-") ? paint("red", line) : line;
    })
    .join("\n");
