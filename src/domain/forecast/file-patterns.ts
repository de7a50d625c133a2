/** Finds receivers that may read fewer files. */
import { usedIds, wiringOf } from "../collector/config.ts";
import type { PlainMap } from "../gitops/parse/plain-json.ts";
import { valueAt } from "../value-at.ts";
import type { ConfigEffect } from "./fact-effects.ts";
import { renamesOf } from "./renames.ts";
import { matchesGlob } from "../pipeline-test/glob.ts";

const patternsOf = (config: PlainMap, id: string, key: string): string[] =>
  [valueAt(config, ["receivers", id, key])].flat().filter((it) => typeof it === "string");

/**
 * Whether `wide` matches every path that `narrow` does. Only a star can stand for another pattern's wildcard, and only
 * `**` for a `**`.
 */
function covers(wide: string, narrow: string): boolean {
  if (wide === narrow) return true;
  if (/[{\\]/.test(narrow) || (/[*?[]/.test(narrow) && /[?[]/.test(wide))) return false;
  // No literal matches these stand-ins. A `**` must match with no folder, and with more than `wide` could name.
  const path = narrow.replaceAll(/(?<!\*)\*(?!\*)|\?|\[[^\]]*\]/g, "\0");
  return ["", "\0/".repeat(wide.length)].every((folders) =>
    matchesGlob(wide, path.replaceAll("**/", folders).replaceAll("**", `${folders}\0`)),
  );
}

export function narrowedFiles(before: PlainMap, after: PlainMap): ConfigEffect[] {
  const newIds = renamesOf(before, after, "receivers");
  const kept = usedIds(wiringOf(after), "receivers");
  return usedIds(wiringOf(before), "receivers").flatMap((old) => {
    const id = newIds.get(old) ?? old;
    const loses = (from: string[], to: string[]): boolean =>
      from.some((pattern) => !to.some((it) => covers(it, pattern)));
    const changes = [
      ...(loses(patternsOf(before, old, "include"), patternsOf(after, id, "include"))
        ? ["include loses a pattern"]
        : []),
      ...(loses(patternsOf(after, id, "exclude"), patternsOf(before, old, "exclude"))
        ? ["exclude gains a pattern"]
        : []),
    ];
    if (changes.length === 0 || !kept.includes(id)) return [];
    return { code: "receiver_narrowed", message: `receiver ${id} may read fewer files: ${changes.join(" and ")}` };
  });
}
