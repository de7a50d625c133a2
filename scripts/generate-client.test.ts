/** The generated client's types match the current API. */
import { readFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { describeApi } from "./describe-api.ts";
import { GENERATED, headOf } from "./generate-client.ts";

test("the generated client is up to date (to fix, run node scripts/generate-client.ts)", async () => {
  const [head] = (await readFile(GENERATED, "utf8")).split("\n", 1);
  expect(head).toBe(headOf(await describeApi()));
});
