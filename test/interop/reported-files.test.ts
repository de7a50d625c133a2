/** Inputs that `import` or `validate` once got wrong. They are read in place; without them the tests are skipped. */
import { execFileSync } from "node:child_process";
import { existsSync, globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { parse, parseAllDocuments, stringify } from "yaml";
import type { ImportReport } from "../../src/cli/import/import-text.ts";
import type { Issue } from "../../src/domain/gitops/issue-codes.ts";
import { importTexts } from "../support/import-folder.ts";
import { myrctl } from "../support/myrctl.ts";
import { OUTSIDE_DATA } from "../../scripts/testing/outside-data.ts";

const { folder: FOLDER, isExpected } = OUTSIDE_DATA.reportedFiles;

const read = (name: string, file: string): string => readFileSync(join(FOLDER, name, file), "utf8");

/** A case's configuration comes from a file, from a script that prints it, or from a repository's first blueprint. */
function inputOf(name: string): string {
  const script = join(FOLDER, name, "make.py");
  if (existsSync(script)) return execFileSync("python3", [script], { encoding: "utf8" });
  if (!existsSync(join(FOLDER, name, "repo"))) return read(name, "input.yaml");
  return stringify(parseAllDocuments(read(name, "repo/all.yaml"))[0]?.getIn(["spec", "config"]));
}

describe.skipIf(!isExpected)("reported files", { timeout: 120_000 }, () => {
  it.each([
    ["cryptic-yaml-error", 1, /:3:18: .*single quotes, or double each backslash/],
    ["helm-values", 1, /Helm values.*defaults and presets.*helm template/s],
    ["no-break-space", 1, /:5:12: .*no-break space/],
    ["unbounded-expansion", 1, /deeper than 128 levels/],
    ["foreign-template", 0, /unrendered Ansible or Helm template.*literally.*f0.yaml:7/],
    ["kubernetes-object", 0, /Fleet gateway renders equal.*Left out.*mode/s],
    ["removed-component", 0, /logging exporter.*component_removed.*debug exporter/s],
  ])("%s: import exits with %i", async (name, expected, message) => {
    const { code, out, err } = await importTexts([inputOf(name)]);
    expect([code, out + err]).toEqual([expected, expect.stringMatching(message)]);
  });

  it.each([
    ["yaml-that-collectors-accept", "receivers.sqlquery.queries.0.sql", /^select id, note from jobs$/],
    ["not-a-secret", "exporters.clickhouselogsexporter.dsn", /^tcp:\/\/store.example.com:9000\/logs$/],
    ["slow-large-map", "processors.lookup.table.host4999", /^rack$/],
  ])("%s: the import renders the expected value at %s", async (name, path, value) => {
    const { render } = await importTexts([inputOf(name)]);
    expect(parse(await render(), { uniqueKeys: false })).toHaveProperty(path, expect.stringMatching(value));
  });

  it.each([
    ["secret-half-replaced", [4], /mon:\$\{env:\w+\}@db\./],
    ["secret-in-comment", [], /# Authorization: .*REMOVED/],
    ["secret-in-connection-string", [4, 6], /\$\{env:/],
    ["secret-in-list-or-other-key", [10, 11, 14], /\$\{env:/],
    ["validate-misses-secret", [8, 10], /writer:\$\{env:\w+\}@search\./],
  ])("%s: import replaces the secrets of lines %j", async (name, lines, replacement) => {
    const { out, err, repo } = await importTexts([inputOf(name)], "--json");
    const written = globSync(join(repo, "**/*.yaml"))
      .map((file) => readFileSync(file, "utf8"))
      .join("");
    expect((JSON.parse(out) as ImportReport).secrets.map(({ line }) => line)).toEqual(lines);
    expect(written).toMatch(replacement);
    expect(written + out + err).not.toContain("FAKE");
  });

  it.each([
    ["removed-component", ["component_removed"], 0],
    ["validate-misses-secret", ["data_flow_blind", "plaintext_secret", "plaintext_secret"], 1],
  ])("%s: validate reports %j, and exits with %i without --fail-on", async (name, codes, exitCode) => {
    const command = ["validate", join(FOLDER, name, "repo"), "--strict", "--format", "json"];
    const { code, out } = await myrctl([...command, "--fail-on", "all"]);
    expect([code, (JSON.parse(out) as { issues: Issue[] }).issues.map((issue) => issue.code)]).toEqual([1, codes]);
    expect((await myrctl(command)).code).toBe(exitCode);
  });

  it("multi-file: import fails with advice to use --merge, and succeeds with it", async () => {
    const texts = ["parts.yaml", "service.yaml"].map((file) => read("multi-file", file));
    expect(await importTexts(texts)).toMatchObject({ code: 1, err: expect.stringContaining("--merge") as string });
    const { render } = await importTexts(texts, "--merge");
    expect(parse(await render())).toEqual(parse(texts.join("")));
  });
});
