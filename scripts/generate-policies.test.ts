import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { policiesPage, POLICIES_PAGE } from "./generate-policies.ts";

test("docs/guides/policies.md matches the planner's output (to fix, run node scripts/generate-policies.ts)", () => {
  expect(readFileSync(POLICIES_PAGE, "utf8")).toBe(policiesPage());
});
