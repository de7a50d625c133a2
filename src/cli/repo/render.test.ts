import { createHash } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { createGitRepository, type GitRepository } from "../../../test/support/worlds/git-repository.ts";
import { myrctl, type Said } from "../../../test/support/myrctl.ts";

let repository: GitRepository;
beforeEach(async () => {
  repository = await createGitRepository();
});
afterEach(() => repository.remove());

const object = (kind: string, name: string, spec: string): string =>
  `apiVersion: myriarch.dev/v1alpha1\nkind: ${kind}\nmetadata: {name: ${name}}\nspec: ${spec}\n`;
const blueprint = (endpoint = "otlp.example.com"): string =>
  object(
    "Blueprint",
    "base",
    `{config: {receivers: {otlp: {}}, exporters: {otlphttp: {endpoint: ${endpoint}, headers: {host: "{{ agent.hostName }}", v: "{{ version }}"}}}, service: {pipelines: {logs: {receivers: [otlp], exporters: [otlphttp]}}}}}`,
  );
const fleet = (name: string, site: string, version = "0.161.0", more = ""): string =>
  object(
    "Fleet",
    name,
    `{selector: {matchLabels: {site: ${site}}}, blueprint: base, version: {target: "${version}"}${more}}`,
  );
const sample = (name: string, site: string): string =>
  `name: ${name}\nattributes: {site: ${site}, host.name: ${name}}\n`;
const FILES = {
  "deploy/blueprints/base.yaml": blueprint(),
  "deploy/fleets/edge.yaml": fleet("edge", "edge"),
  "deploy/fleets/core.yaml": fleet("core", "core"),
  "deploy/samples/agents/all.yaml": [sample("e1", "edge"), sample("e2", "edge"), sample("c1", "core")].join("---\n"),
};
const deploy = (): string => join(repository.work, "deploy");

describe("render", () => {
  const render = (...args: string[]): Promise<Said> => myrctl(["render", ...args]);

  test("invisible characters are marked on a terminal, and unchanged in a pipe", async () => {
    await repository.write({ ...FILES, "deploy/blueprints/base.yaml": blueprint('"a\\u200bb"') });
    const argv = ["render", "--fleet", "core", deploy()];
    expect((await myrctl(argv)).out).toContain("a\u200bb");
    expect((await myrctl(argv, {}, true)).out).toContain("a\uFFFDb");
    expect((await render("--fleet", "a\u202eb", deploy())).err).toContain("a\uFFFDb");
  });

  test("for one agent, prints exactly the bytes that a host gets without counting", async () => {
    await repository.write(FILES);
    const { code, out, err } = await render("--fleet", "core", deploy());
    expect([code, err]).toEqual([0, expect.stringContaining("--counting")]);
    expect(out).toContain('host: "c1"'.replaceAll('"c1"', "c1"));
    expect(out).toContain('v: "0.161.0"');
    const [shown] = JSON.parse((await myrctl(["--json", "render", "--fleet", "core", deploy()])).out) as {
      sha256: string;
    }[];
    expect(createHash("sha256").update(out).digest("hex")).toBe(shown?.sha256);
  });

  test("--counting adds the counting by service, unless the fleet opts out", async () => {
    await repository.write({
      ...FILES,
      "deploy/fleets/edge.yaml": fleet("edge", "edge", "0.161.0", ", countServices: false"),
    });
    const shown = async (...args: string[]): Promise<unknown[]> => {
      const { out, err } = await render(...args, deploy());
      return [out.includes("myriarch-counts"), err !== ""];
    };
    expect(await shown("--fleet", "core")).toEqual([false, true]);
    expect(await shown("--fleet", "core", "--counting")).toEqual([true, false]);
    expect(await shown("--fleet", "edge", "--counting")).toEqual([false, false]);
  });

  test("for several agents, prints YAML documents, each with its host, version and hash", async () => {
    await repository.write(FILES);
    const { out } = await render("--fleet", "edge", deploy());
    expect(out.match(/^# fleet edge, host e\d, version 0\.161\.0, sha256 [0-9a-f]{64}$/gm)).toHaveLength(2);
    const [first = ""] = out.split("---\n");
    const [header = "", ...lines] = first.split("\n");
    expect(header).toContain(createHash("sha256").update(lines.join("\n")).digest("hex"));
  });

  test("--agent renders for the agents of a file, --collector-version for another version", async () => {
    await repository.write(FILES);
    const agent = join(repository.folder, "agent.yaml");
    await writeFile(agent, sample("new", "edge"));
    const { code, out } = await render(
      "--fleet",
      "edge",
      "--agent",
      agent,
      "--collector-version",
      "v0.170.0",
      deploy(),
    );
    expect(code).toBe(0);
    expect(out).toContain("host: new");
    expect(out).toContain('v: "0.170.0"');
    const other = await render("--fleet", "core", "--agent", agent, deploy());
    expect([other.code, other.out]).toEqual([1, ""]);
    expect(other.err).toMatch(new RegExp(`core.*${agent}`));
  });

  test("reports an agent that a higher-priority fleet takes", async () => {
    await repository.write({ ...FILES, "deploy/fleets/vip.yaml": fleet("vip", "core", "0.162.0", ", priority: 5") });
    const { code, err } = await render("--fleet", "core", "--counting", deploy());
    expect([code, err]).toEqual([0, expect.stringMatching(/^note: .*c1.*vip.*\n$/)]);
  });

  test("--diff compares with another revision of the same repository, for the same agents", async () => {
    await repository.push("one", FILES);
    await repository.write({ "deploy/blueprints/base.yaml": blueprint("new.example.com") });
    const { code, out } = await render("--fleet", "core", "--diff", "HEAD", deploy());
    expect(code).toBe(0);
    expect(out).toMatch(/^--- HEAD \([0-9a-f]{7}\) core\/c1\n\+\+\+ .*deploy core\/c1\n@@/);
    expect(out).toMatch(/^-\s+endpoint: otlp\.example\.com\n\+\s+endpoint: new\.example\.com$/m);
    expect((await render("--fleet", "edge", "--diff", "HEAD", deploy())).out.match(/^---/gm)).toHaveLength(2);
    await repository.push("two");
    expect((await render("--fleet", "core", "--diff", "HEAD", deploy())).out).toMatch(/^No differences/);
    const remote = ["--git", repository.url, "--path", "deploy"];
    expect((await render("--fleet", "core", "--diff", "HEAD~1", ...remote)).out).toContain("new.example.com");
    expect((await render("--fleet", "core", ...remote)).out).toContain("new.example.com");
  });

  test("for an invalid repository, prints the issues to standard error and exits with 1", async () => {
    await repository.write({ ...FILES, "deploy/bad.yaml": "a: [" });
    const { code, out, err } = await render("--fleet", "core", deploy());
    expect([code, out]).toEqual([1, ""]);
    expect(err).toContain("bad.yaml");
    expect(err).toContain("error invalid_yaml");
  });

  test.each([
    ["an unknown fleet", ["--fleet", "cor"], "Did you mean core?"],
    ["no fleet", [], "--fleet"],
    ["a missing agent file", ["--fleet", "core", "--agent", "nowhere.yaml"], "nowhere.yaml"],
    ["an invalid version", ["--fleet", "core", "--collector-version", "new"], "must be a version"],
    ["an unknown revision", ["--fleet", "core", "--diff", "nope"], "there is no revision nope"],
    ["a revision that is an option", ["--fleet", "core", "--diff=--all"], "must not begin with -"],
  ])("exits with 2 and gives advice for %s", async (_, args, says) => {
    await repository.push("one", FILES);
    const { code, out, err } = await render(...args, deploy());
    expect([code, out]).toEqual([2, ""]);
    expect(err).toContain(says);
  });

  test("an agent file is validated like a sample, with line and hint", async () => {
    await repository.write(FILES);
    const agent = join(repository.folder, "agent.yaml");
    await writeFile(agent, "name: x\nattributs: {}\n");
    const { code, err } = await render("--fleet", "edge", "--agent", agent, deploy());
    expect(code).toBe(2);
    expect(err).toMatch(/agent\.yaml:2:1: .*attributs.*attributes/);
  });
});

describe("diff", () => {
  const diff = (...args: string[]): Promise<Said> => myrctl(["diff", ...args]);
  type Compared = {
    objects: { added: string[]; changed: string[]; removed: string[] };
    fleets: { fleet: string; what: string; version?: object; configurations: { samples: string[]; patch: string }[] }[];
  };
  const compared = async (...args: string[]): Promise<Compared> =>
    JSON.parse((await myrctl(["--json", "diff", ...args])).out) as Compared;

  /** Tags v1, then pushes a commit that upgrades fleet edge, removes core, adds new, and moves the blueprint's file. */
  async function twoRevisions(): Promise<void> {
    await repository.push("one", FILES);
    await repository.git("tag", "v1");
    await repository.git("mv", "deploy/blueprints/base.yaml", "deploy/moved.yaml");
    await repository.git("rm", "-q", "deploy/fleets/core.yaml");
    await repository.push("two", {
      "deploy/fleets/edge.yaml": fleet("edge", "edge", "0.162.0"),
      "deploy/fleets/new.yaml": fleet("new", "core"),
    });
    await repository.git("push", "-q", "origin", "v1");
  }

  test("lists changed objects and versions, and prints each diff once with its samples", async () => {
    await twoRevisions();
    const { code, out, err } = await diff("v1..HEAD", deploy());
    expect([code, err]).toEqual([0, ""]);
    expect(out.split("\n").slice(1, 4)).toEqual([
      "  added    Fleet/new",
      "  changed  Fleet/edge",
      "  removed  Fleet/core",
    ]);
    expect(out).toContain("fleet edge: 0.161.0 → 0.162.0\nsample e1, e2:\n--- v1 edge/e1\n+++ HEAD edge/e1");
    expect(out).toContain("fleet core: removed");
    expect(out).toContain("fleet new: added, no version → 0.161.0\nsample c1:\n--- /dev/null\n+++ HEAD new/c1");
  });

  test("gives the same result for a local, bare or remote repository, and works in both directions", async () => {
    await twoRevisions();
    const local = await compared("v1..HEAD", deploy());
    expect(local.objects).toEqual({ added: ["Fleet/new"], changed: ["Fleet/edge"], removed: ["Fleet/core"] });
    expect(await compared("v1..HEAD", repository.bare, "--path", "deploy")).toEqual(local);
    expect(await compared("v1..HEAD", "--git", repository.url, "--path", "deploy")).toEqual(local);
    const back = await compared("HEAD..v1", deploy());
    expect(back.objects).toEqual({ added: ["Fleet/core"], changed: ["Fleet/edge"], removed: ["Fleet/new"] });
  });

  test("samples with the same difference are grouped", async () => {
    const plain = { ...FILES, "deploy/blueprints/base.yaml": blueprint().replace("{{ agent.hostName }}", "x") };
    await repository.push("one", plain);
    await repository.push("two", { "deploy/fleets/edge.yaml": fleet("edge", "edge", "0.162.0") });
    const { fleets } = await compared("HEAD~1..HEAD", deploy());
    expect(fleets).toMatchObject([{ fleet: "edge", configurations: [{ samples: ["e1", "e2"] }] }]);
  });

  test("REV.. compares with the folder on disk, and REV..REV ignores the work tree", async () => {
    await repository.push("one", FILES);
    await repository.write({ "deploy/fleets/edge.yaml": fleet("edge", "edge", "0.163.0") });
    expect((await compared("HEAD..", deploy())).objects.changed).toEqual(["Fleet/edge"]);
    expect((await compared("HEAD..HEAD", deploy())).objects.changed).toEqual([]);
    expect((await diff("HEAD..HEAD", deploy())).out.replaceAll(/[0-9a-f]{7}/g, "COMMIT")).toMatchInlineSnapshot(`
      "HEAD (COMMIT) → HEAD (COMMIT)
        No objects changed.

      No configurations or versions changed.
      "
    `);
  });

  test("prints the issues and exits with 1 if either revision is invalid", async () => {
    await repository.push("bad", { ...FILES, "deploy/bad.yaml": "a: [" });
    await repository.git("rm", "-q", "deploy/bad.yaml");
    await repository.push("good");
    for (const range of ["HEAD~1..HEAD", "HEAD..HEAD~1"]) {
      const { code, out, err } = await diff(range, deploy());
      expect([code, out]).toEqual([1, ""]);
      expect(err).toContain("bad.yaml");
    }
  });

  test.each([
    ["one revision", ["HEAD"], "REV..REV"],
    ["three dots", ["HEAD...HEAD"], "REV..REV"],
    ["no left side", ["..HEAD"], "the left revision is missing"],
    ["an unknown revision", ["nope..HEAD"], "there is no revision nope"],
    ["an option", ["--", "--all..HEAD"], "must not begin with -"],
  ])("exits with 2 and gives advice for %s", async (_, args, says) => {
    await repository.push("one", FILES);
    const { code, out, err } = await diff(...args, deploy());
    expect([code, out]).toEqual([2, ""]);
    expect(err).toContain(says);
  });

  test("exits with 2 for a folder outside a repository, or for --git with only one revision", async () => {
    await repository.push("one", FILES);
    expect(await diff("a..b", repository.folder)).toMatchObject({
      code: 2,
      err: expect.stringContaining("Git repository") as string,
    });
    expect(await diff("HEAD..", "--git", repository.url)).toMatchObject({
      code: 2,
      err: expect.stringContaining("--git") as string,
    });
  });
});
