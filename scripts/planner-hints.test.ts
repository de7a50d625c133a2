/**
 * Limits the use of `offset 0`, which forces a query plan but obscures the SQL. `src/store/statistics.ts` lists the
 * alternatives.
 */
import { globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";

const ROOT = dirname(import.meta.dirname);
const MAX_HINTS = 30;

const countHints = (text: string): number =>
  text.match(/\b(offset\s+\(?0|OFFSET\s+\(?0|limit\s+all|LIMIT\s+ALL)\b/g)?.length ?? 0;

test("hints are found in either case and across lines", () => {
  expect(countHints("(select offset 0) a, (SELECT OFFSET\n  0) b, (select limit all) c, (select offset 1) d")).toBe(3);
});

test(`the source has at most ${MAX_HINTS} planner hints`, () => {
  const files = globSync("src/**/*.{ts,sql}", { cwd: ROOT, exclude: ["**/*.test.ts"] });
  const hints = files.flatMap((file) => Array<string>(countHints(readFileSync(join(ROOT, file), "utf8"))).fill(file));
  expect(files).toContain(join("src", "store", "statistics.ts"));
  expect(hints.length, hints.join("\n")).toBeLessThanOrEqual(MAX_HINTS);
});
