/** Writes the table of docs/reference/data-flow-rules.md from the rule table, whose comments describe its rows. */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { RULE_NAMES } from "../../src/domain/data-flow/finding.ts";
import { isError, RULES } from "../../src/domain/data-flow/rules/table.ts";

const pathOf = (file: string): string => fileURLToPath(new URL(`../../${file}`, import.meta.url));

test("docs/reference/data-flow-rules.md is what npm run generate:references writes", async () => {
  const source = readFileSync(pathOf("src/domain/data-flow/rules/table.ts"), "utf8");
  const comments = [...source.matchAll(/((?:^ {2}\/\/.*\n)+) {2}(?:row|gap)\(/gm)].map(([, text = ""]) =>
    text.replaceAll(/\s*\/\/ /g, " ").trim(),
  );
  expect(comments).toHaveLength(RULES.length);
  expect([...new Set(RULES.map(({ rule }) => rule))]).toEqual(RULE_NAMES);
  const rows = RULES.map(
    ({ rule, test: name, result, over, effect }, at) =>
      `| \`${rule}.${name}\` | ${comments[at]} | ${over} | ${result}${isError(rule) ? ", an error" : ""} | ${effect} |\n`,
  );
  const table = `| rule and test | when | over | result | effect |\n|---|---|---|---|---|\n${rows.join("")}`;
  const page = pathOf("docs/reference/data-flow-rules.md");
  await expect(readFileSync(page, "utf8").replace(/^\| rule and test .*\n(?:\|.*\n)*/m, table)).toMatchFileSnapshot(
    page,
  );
});
