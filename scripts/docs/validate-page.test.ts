/** The formats and files that docs/guides/validate.md names exist. Commands and links: pages.test.ts. */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { runMyrctl } from "../../src/cli/program.ts";
import { checkSchema } from "../../src/domain/gitops/parse/schema-issues.ts";
import { sampleAgent } from "../../src/domain/gitops/kinds/sample-agent.ts";

const path = fileURLToPath(new URL("../../docs/guides/validate.md", import.meta.url));
const page = readFileSync(path, "utf8");

test("the page's table lists exactly the supported formats", async () => {
  const out: string[] = [];
  const io = { out: (text: string) => void out.push(text), err: (text: string) => void out.push(text) };
  await runMyrctl(["validate", "--help"], {}, io, "0");
  const choices = /--format <format>[\s\S]*?choices: ([^)]*?), default/.exec(out.join("\n"))?.[1] ?? "";
  const rows = Array.from(page.matchAll(/^\| `(\w+)` \|/gm), ([, name]) => name);
  expect(rows).toEqual(Array.from(choices.matchAll(/"(\w+)"/g), ([, name]) => name));
});

test("the page's sample agent is valid", () => {
  const [sample = ""] = Array.from(page.matchAll(/```yaml\n(# yaml[^`]*?name: [^`]*?)```/g), ([, text]) => text);
  const data = parseAllDocuments(sample)[0]?.toJS() as never;
  expect(checkSchema(sampleAgent, data).findings).toEqual([]);
});

test("the page's CI commands match the files that myrctl init writes", () => {
  const files = [".github/workflows/validate.yml", ".gitlab-ci.yml"].map((name) =>
    readFileSync(join(dirname(path), "../../examples/starter", name), "utf8"),
  );
  const commands = Array.from(page.matchAll(/(?<=run: | {4}- )myrctl [^\n]+/g), ([line]) => line);
  expect(commands).toHaveLength(3);
  for (const command of commands)
    expect(
      files.some((text) => text.includes(command)),
      command,
    ).toBe(true);
});
