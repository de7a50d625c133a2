/**
 * A repository that passes CI must pass on the server. The same repositories go to the server's activities, and to
 * myrctl as a folder and as a remote.
 */
import { rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import { MockActivityEnvironment } from "@temporalio/testing";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { createGitRemote } from "../../../src/git/remote.ts";
import { createValidator, DEFAULT_BUDGET, type Validator } from "../../../src/git/reader/run-validation.ts";
import { createGitopsActivities, type Judgement } from "../../../src/activities/gitops/gitops.ts";
import type { Issue } from "../../../src/domain/gitops/issue-codes.ts";
import { DEFAULT_LIMITS } from "../../../src/domain/gitops/repository-files.ts";
import { readIssues, readValidated } from "../../../src/store/gitops/gitops.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";
import { CONFIG, createGitRepository, object, type GitRepository } from "../../support/worlds/git-repository.ts";
import { myrctl } from "../../support/myrctl.ts";

let database: TestDatabase;
let repository: GitRepository;
let judge: Validator;
beforeAll(async () => {
  database = await createTestDatabase();
  judge = createValidator(DEFAULT_BUDGET);
});
afterAll(async () => {
  await judge.close();
  await database.drop();
});
beforeEach(async () => {
  repository = await createGitRepository();
});
afterEach(() => repository.remove());

type Judged = Judgement & { commit: string; issues: Issue[]; objects: number | undefined };

/** Fetches, validates and stores the repository's head with the server's activities. */
async function serverJudges(path: string): Promise<Judged> {
  const environment = new MockActivityEnvironment();
  const run = <A extends unknown[], R>(activity: (...args: A) => Promise<R>, ...args: A): Promise<R> =>
    environment.run(activity, ...args);
  const activities = createGitopsActivities({
    pool: database.pool,
    remote: createGitRemote({
      url: repository.url,
      branch: "main",
      path,
      timeoutMs: 120_000,
      cloneDir: join(repository.folder, "clones"),
    }),
    limits: { ...DEFAULT_LIMITS, base: path },
    validate: (files, limits, signal) => judge.validate(files, limits, { signal }),
    now: () => new Date(),
    log: { info: () => undefined, warn: () => undefined },
  });
  const revision = await run(activities.fetchRevision, { again: true });
  const judgement = await run(activities.validateRevision, revision);
  const { commit } = revision;
  const objects = (await readValidated(database.pool, commit))?.objects?.length;
  return { ...judgement, commit, issues: await readIssues(database.pool, commit), objects };
}

type Document = { valid: boolean; objects: number; commit?: string; issues: Issue[] };

async function myrctlJudges(...where: string[]): Promise<Document> {
  const { code, out } = await myrctl(["validate", "--format", "json", ...where]);
  const document = JSON.parse(out) as Document;
  expect(code).toBe(document.valid ? 0 : 1);
  return document;
}

const config = (text: string): string => CONFIG.replace("{debug: {}}", `{debug: ${text}}`);
const blueprint = (spec = `{config: ${CONFIG}}`): string => object("Blueprint", "base", spec);
const fleet = (more = ""): string => object("Fleet", "a", `{selector: {}, blueprint: base${more}}`);
const SAMPLE = "name: s\nattributes: {host.name: s}\n";
const GOOD = { "blueprints/base.yaml": blueprint(), "fleets/a.yaml": fleet(), "samples/agents/s.yaml": SAMPLE };

/** Each case has a name, files that add to or replace those of `GOOD`, and the expected issue codes. */
const CASES: [string, Record<string, string>, string[]][] = [
  ["a good repository", {}, []],
  [
    "several documents, anchors, comments",
    {
      "fleets/b.yaml": `---\n# none\n---\n${object("Fleet", "b", "&x {selector: {matchLabels: {a: b}}, blueprint: base}")}`,
    },
    ["no_sample_agent"],
  ],
  ["a fleet without sample", { "samples/agents/s.yaml": "" }, ["no_sample_agent"]],
  [
    "a secret in plain text",
    { "blueprints/base.yaml": blueprint(`{config: ${config("{password: hunter2}")}}`) },
    ["plaintext_secret"],
  ],
  ["an unknown field", { "fleets/a.yaml": fleet(", prioritie: 5") }, ["unknown_field"]],
  ["broken YAML beside good", { "fleets/b.yaml": "kind: Fleet\n spec: {}\n" }, ["invalid_yaml"]],
  ["control characters", { "fleets/b.yaml": "\u0000\u0001" }, ["invalid_value", "missing_field", "missing_field"]],
  [
    "a NUL and half a character in a field's name",
    { "fleets/a.yaml": fleet(String.raw`, "a\0b\ud800": 1`) },
    ["invalid_value", "unknown_field"],
  ],
  ["a duplicate", { "fleets/b.yaml": fleet() }, ["duplicate_object"]],
  ["an unknown blueprint", { "fleets/a.yaml": fleet().replace("base", "bsae") }, ["unknown_reference"]],
  ["a cycle", { "blueprints/base.yaml": blueprint(`{extends: base, config: ${CONFIG}}`) }, ["extends_cycle"]],
  [
    "a template that does not compile",
    { "blueprints/base.yaml": blueprint(`{config: ${config('{a: "{{ nope"}')}}`) },
    ["template_error"],
  ],
  [
    "a template that does not render",
    { "blueprints/base.yaml": blueprint(`{config: ${config('{a: "{{ agent.nope.x }}"}')}}`) },
    ["template_error"],
  ],
  [
    "a configuration without pipelines",
    { "blueprints/base.yaml": blueprint("{config: {receivers: {otlp: {}}}}") },
    ["invalid_config"],
  ],
  [
    "a missing parameter",
    { "blueprints/base.yaml": blueprint(`{parameters: {p: {type: string, required: true}}, config: ${CONFIG}}`) },
    ["missing_parameter"],
  ],
  ["a version that is a number", { "fleets/a.yaml": fleet(", version: {target: 0.161}") }, ["version_not_quoted"]],
  [
    "a host in two entries",
    { "inventory/i.yaml": object("Inventory", "i", "{entries: [{host: a}, {host: A}]}") },
    ["duplicate_entry"],
  ],
  [
    "an invalid sample agent",
    { "samples/agents/s.yaml": "name: s\nattributs: {}\n" },
    ["unknown_field", "no_sample_agent"],
  ],
  ["another tool's file", { "mkdocs.yml": "site_name: Notes\n" }, ["not_an_object"]],
  [
    "an ignore file that also lists a fleet",
    { ".myriarchignore": "mkdocs.yml\nfleets/\n", "mkdocs.yml": "site_name: Notes\n" },
    ["ignored_object"],
  ],
  ["files that Git ignores", { ".gitignore": "blueprints/\ntmp.yaml\n", "tmp.yaml": "a: [" }, ["unknown_reference"]],
  ["an unknown kind", { "x.yaml": object("Flet", "x", "{}") }, ["unknown_kind"]],
  ["a file that is too large", { "x.yaml": `a: ${"x".repeat(4 * 1024 * 1024)}\n` }, ["file_too_large"]],
];

describe.each([
  ["at the root", ""],
  ["below gitops.path", "deploy/fleets"],
])("files %s", (_, path) => {
  test.each(path === "" ? CASES : CASES.slice(0, 6))(
    "the server and myrctl report the same issues for %s [G41]",
    async (_, files, codes) => {
      const placed = Object.entries({ ...GOOD, ...files }).map(([name, text]) => [join(path, name), text]);
      const commit = await repository.push("case", Object.fromEntries(placed) as Record<string, string>);
      await same(path, commit, codes);
    },
  );

  test("the server and myrctl both reject a symbolic link", async () => {
    const placed = Object.entries(GOOD).map(([name, text]) => [join(path, name), text]);
    await repository.write(Object.fromEntries(placed) as Record<string, string>);
    await symlink("/etc/passwd", join(repository.work, path, "link.yaml"));
    const commit = await repository.push("link");
    await same(path, commit, ["not_regular_file"]);
  });
});

test("a submodule is an issue, checked out or not, until the ignore file lists it", async () => {
  await repository.push("first", GOOD);
  await repository.git("-c", "protocol.file.allow=always", "submodule", "add", "-q", repository.url, "vendor/.theme");
  const commit = await repository.push("submodule");
  await same("", commit, ["not_regular_file"]);
  await repository.git("submodule", "deinit", "-q", "--all");
  expect((await myrctlJudges(repository.work)).issues).toMatchObject([{ file: "vendor/.theme" }]);
  await same("", await repository.push("ignore it", { ".myriarchignore": "vendor/\n" }), []);
});

test("uncommitted edits, new files and deletions get the verdict of their commit", async () => {
  await repository.push("first", GOOD);
  await repository.write({
    "fleets/a.yaml": fleet(", prioritie: 5"),
    "new.yaml": fleet().replace("name: a", "name: b"),
  });
  await rm(join(repository.work, "blueprints"), { recursive: true });
  const { issues } = await myrctlJudges(repository.work);
  expect(issues.map(({ code }) => code)).toEqual(expect.arrayContaining(["unknown_field", "unknown_reference"]));
  await repository.push("second");
  expect((await serverJudges("")).issues).toEqual(issues);
});

test("an ignore file that leaves nothing is refused like an empty repository", async () => {
  await repository.push("all", { ...GOOD, ".myriarchignore": "*\n" });
  await expect(serverJudges("")).rejects.toMatchObject({ type: "sync_failed" });
  expect((await myrctl(["validate", repository.work])).code).toBe(2);
});

test("an advisory warning fails only where --fail-on names it", async () => {
  await repository.write({ ...GOOD, "fleets/b.YAML": fleet() });
  const codeWith = async (...flags: string[]): Promise<number> =>
    (await myrctl(["validate", repository.work, ...flags])).code;
  expect(await codeWith("--strict", "--fail-on", "open_receiver")).toBe(0);
  expect(await codeWith("--fail-on", "open_receiver,skipped_object")).toBe(1);
  expect(await codeWith("--fail-on", "all")).toBe(1);
  expect(await codeWith("--fail-on", "skiped_object")).toBe(2);
});

async function same(path: string, commit: string, codes: readonly string[]): Promise<void> {
  const server = await serverJudges(path);
  expect(server.issues.map(({ code }) => code).toSorted()).toEqual([...codes].toSorted());
  const where = path === "" ? [] : ["--path", path];
  const remote = await myrctlJudges("--git", repository.url, ...where);
  const folder = await myrctlJudges(repository.work, ...where);
  for (const mine of [remote, folder]) {
    expect(mine.issues).toEqual(server.issues);
    expect(mine.valid).toBe(server.valid);
    if (server.valid) expect(mine.objects).toBe(server.objects);
  }
  expect([server.commit, remote.commit]).toEqual([commit, commit]);
}
