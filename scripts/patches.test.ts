import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

const root = fileURLToPath(new URL("../", import.meta.url));
const folder = join(root, "src/workflows");

/** The IDs passed to `patched` and `deprecatePatch`, as literals or as constants of the same file. */
function patchesOf(source: string): string[] {
  return Array.from(source.matchAll(/\b(?:patched|deprecatePatch)\((?:"([^"]+)"|(\w+))\)/g), ([, id, name]) => {
    const text = id ?? new RegExp(`const ${name} = "([^"]+)"`).exec(source)?.[1];
    if (text === undefined) throw new Error(`the id ${name} of a patch is not a text in the same file`);
    return text;
  });
}

test("every patch of a workflow is in the table of ADR 0012, and every row is used", () => {
  const sources = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter(
    (name) => name.endsWith(".ts") && !name.endsWith(".test.ts"),
  );
  const used = sources.flatMap((name) => patchesOf(readFileSync(join(folder, name), "utf8")));
  const page = readFileSync(join(root, "docs/adr/0012-workflows-outlive-releases.md"), "utf8");
  const rows = Array.from(page.matchAll(/^\| `([^`]+)` \|/gm), ([, id]) => id ?? "");
  expect(rows.toSorted()).toEqual(Array.from(new Set(used)).toSorted());
  expect(new Set(rows).size).toBe(rows.length);
});
