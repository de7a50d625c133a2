/** Checks that the commands that read a repository do not leak its secrets. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { myrctl } from "../../../test/support/myrctl.ts";
import { BROKEN_FILES, LEAK, plantedFiles } from "../../../test/support/planted-secrets.ts";
import { createGitRepository, type GitRepository } from "../../../test/support/worlds/git-repository.ts";
import type { Issue } from "../../domain/gitops/issue-codes.ts";

let repository: GitRepository;
let broken: GitRepository;
beforeAll(async () => {
  [repository, broken] = await Promise.all([createGitRepository(), createGitRepository()]);
  await repository.push("Plant", plantedFiles("old"));
  await repository.push("Plant", plantedFiles("new"));
  await broken.push("Plant", { ...plantedFiles("old"), ...BROKEN_FILES });
});
afterAll(() => Promise.all([repository.remove(), broken.remove()]));

const run = (line: string, { work } = repository, isTerminal = false) =>
  myrctl([...line.split(" "), work], {}, isTerminal);

test("validate reports each secret where it is written", async () => {
  const { issues } = JSON.parse((await run("validate --format json")).out) as { issues: Issue[] };
  expect(issues.filter(({ code }) => code === "plaintext_secret").map(({ path }) => path)).toEqual([
    "spec.parameters.spare.default",
    "spec.config.exporters.debug.api.key",
    "spec.config.exporters.debug.connection",
    "spec.config.exporters.debug.datasource",
    "spec.config.exporters.debug.tokens[0]",
    "spec.config.exporters.debug.htpasswd.inline",
    "spec.parameters.login",
    "spec.parameters.vendor.key",
    "spec.parameters.license_key",
    "spec.entries[0].parameters.login",
  ]);
});

test("a secret fails --strict only if release 0.2.0 reported it", async () => {
  expect((await run("validate --strict")).code).toBe(0);
  expect((await run("validate --fail-on plaintext_secret")).code).toBe(1);
  const { issues } = JSON.parse((await run("validate --format json", broken)).out) as { issues: Issue[] };
  const strict = issues.filter(({ code, advisory }) => code === "plaintext_secret" && advisory !== true);
  expect(strict.map(({ path }) => path)).toEqual(["spec.config.password"]);
});

test.each(["text", "json", "sarif", "gitlab", "github", "junit"])("a %s report has no secret", async (format) => {
  const { code, out, err } = await run(`validate --format ${format}`, broken);
  expect(code).toBe(1);
  expect(out + err).not.toMatch(LEAK);
});

test.each(Object.keys(BROKEN_FILES))("import refuses %s without quoting a secret", async (file) => {
  const { code, out, err } = await run(`import ${broken.work}/${file} --dry-run --into`);
  expect(code).not.toBe(0);
  expect(out + err).not.toMatch(LEAK);
});

test.each(["diff HEAD~1..", "diff HEAD~1.. --json", "render --fleet web --diff HEAD~1"])(
  "%s shows that a secret changed, and not its value",
  async (line) => {
    const { out, err } = await run(line);
    expect(out + err).not.toMatch(LEAK);
    expect(out).toContain("-      key: [masked]");
    expect(out).toContain("+      key: [masked]");
    expect(out).toContain("https://[masked]@in.example.com");
  },
);

test.each(["", " --json", " --fallback --no-inventory"])(
  "render%s masks secrets on a terminal, and prints them unchanged in a pipe",
  async (flags) => {
    const line = `render --fleet web${flags}`;
    for (const { out, err } of [await run(`${line} --mask`), await run(line, repository, true)]) {
      expect(out).toContain("key: [masked]");
      expect(out + err).not.toMatch(LEAK);
    }
    for (const { code, out, err } of [await run(line), await run(`${line} --no-mask`, repository, true)]) {
      expect(code).toBe(0);
      expect(out).toMatch(LEAK);
      expect(out).not.toContain("[masked]");
      expect(err).toContain("exporters.debug.api.key");
      expect(err).not.toMatch(LEAK);
    }
  },
);
