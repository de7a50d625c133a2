/**
 * The programs' reference pages match the code's commands, flags and keys. After a change: npm run generate:references
 */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { loadParsers } from "../../test/support/program-parsers.ts";
import { withGeneratedParts } from "./program-pages.ts";

const programs = await loadParsers();

test.each([
  ["myrctl", "myrctl"],
  ["simulator", "myriarch-sim"],
  ["updater-configuration", "myriarch-updater"],
])("docs/reference/%s.md is what npm run generate:references writes", async (name, program) => {
  const file = fileURLToPath(new URL(`../../docs/reference/${name}.md`, import.meta.url));
  const page = withGeneratedParts(readFileSync(file, "utf8"), programs);
  expect(page).toContain(`Usage: ${program} `);
  await expect(page).toMatchFileSnapshot(file);
});
