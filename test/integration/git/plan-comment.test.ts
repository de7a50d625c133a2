/** A risky change from its pull request to its merge: a real repository, sync, planner and API, and mocked Git hosts. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { BRAND } from "../../../src/domain/brand.ts";
import { planPreview } from "../../../src/domain/api-schemas/plan.ts";
import { listNotifications } from "../../../src/store/notify/notifications.ts";
import { BOT, startGitHubPull, startGitLabPull, type MockPull } from "../../support/fakes/git-hosts/comments.ts";
import { myrctl } from "../../support/myrctl.ts";
import { PATIENCE_MS } from "../../support/page-steps.ts";
import { createGitRepository, object, type GitRepository } from "../../support/worlds/git-repository.ts";
import { startPlanServer, type PlanServer } from "../../support/worlds/plan-server.ts";

const fleet = (name: string, more = "", selector = "{}"): string =>
  object("Fleet", name, `{selector: ${selector}, blueprint: base, version: {target: 0.162.0}, ${more}}`);
const blueprint = (secret: string, more = ""): string =>
  object(
    "Blueprint",
    "base",
    `{parameters: {password: {type: string, default: ${secret}-parameter}}, config: {receivers: {otlp: {}}, exporters: {otlp: {endpoint: "b:4317", authority: "{{ parameters.password }}", headers: {authorization: ${secret}}, ${more}}}, service: {pipelines: {logs: {receivers: [otlp], exporters: [otlp]}}}}} # myriarch:allow-secret`,
  );
const STRICT = {
  "base.yaml": blueprint("planted-old"),
  "fleet.yaml": fleet("demo", "rolloutPolicy: strict"),
  "policy.yaml": object(
    "RolloutPolicy",
    "strict",
    String.raw`{waves: [{name: all, upTo: 100%, approval: two_person}], freezes: [{start: "2020-01-01", end: "2099-01-01", timezone: UTC, reason: "ask @all\n/merge"}]}`,
  ),
};
const RISKY = { ...STRICT, "base.yaml": blueprint("planted-new", "compression: zstd"), "fleet.yaml": fleet("renamed") };
const MARKER = "<!-- myriarch-plan: default -->";

let site: PlanServer;
let repository: GitRepository;

beforeAll(async () => {
  site = await startPlanServer(STRICT);
  ({ repository } = site);
}, PATIENCE_MS);
afterAll(() => site?.close());
beforeEach(() => repository.write(RISKY));

/**
 * Runs `myrctl plan`. `--collector false` names a command that always fails, so the forecast downloads no collector.
 */
const plan = (args: string[], env: NodeJS.ProcessEnv = {}) =>
  myrctl(["plan", "--folder", repository.work, "--collector", "false", ...args], { ...site.env, ...env });
const planJson = async () => planPreview.parse(JSON.parse((await plan(["--json"])).out));

test("every form of the plan has the risks, and none has a secret", async () => {
  const [text, markdown] = [await plan([]), await plan(["--format", "markdown"])];
  for (const { out } of [text, markdown]) {
    expect(out).toMatch(
      /two_person.* is removed.*freeze.* is removed.*fleet demo to fleet renamed: 2 hosts.*starts a rollout/s,
    );
    expect(out).not.toMatch(/planted|^\/merge/m);
  }
  expect(markdown.out).toMatch(/^\+ +compression: zstd$/m);
  expect(markdown.out).toMatch(/^- +authorization: /m);
  expect((await planJson()).risks?.gates).toMatchObject([
    { fleet: "renamed", hosts: 2, changes: [{ gate: "approval" }, { gate: "freezes" }] },
  ]);
});

test("a template cannot print a host's secret attribute into the diff", async () => {
  const printing = `site: "{{ agent.attributes.site }}", note: "{{ agent.attributes['deploy.token'] | upcase }}"`;
  await repository.write({
    "base.yaml": blueprint("planted-old", printing),
    "fleet.yaml": fleet("demo", "", "{matchLabels: {site: fra}}"),
  });
  const { out } = await plan(["--format", "markdown"]);
  expect(out).toMatch(/^\+ +note: .*\n\+ +site: fra$/m);
  expect(out).not.toMatch(/planted/i);
});

test.each([
  [["--comment"], {}, "GitHub Actions and GitLab CI"],
  [["--comment"], { GITHUB_ACTIONS: "true", GITHUB_EVENT_PATH: "/dev/null" }, "pull_request event"],
  [["--comment"], { GITLAB_CI: "true" }, "CI_API_V4_URL"],
  [["--comment", "--comment-key", "a -->"], {}, "--comment-key"],
  [["--format", "markdown", "--json"], {}, "not both"],
])("the arguments %j with the environment %j are a usage error", async (args, env, cause) => {
  expect(await plan(args, env)).toEqual({ code: 2, out: "", err: expect.stringContaining(cause) as string });
});

describe.each([
  ["GitHub", startGitHubPull],
  ["GitLab", startGitLabPull],
])("the plan comment on %s", (name, startPull) => {
  let pull: MockPull;
  beforeEach(async () => void (pull = await startPull(repository.folder)));
  afterEach(() => pull.host.close());
  const comment = async (...args: string[]) => plan(["--comment", ...args], await pull.variables());
  const bodies = (): string[] => pull.comments.map(({ body }) => body);

  test("is found and updated on the third page of comments, without changing other comments", async () => {
    const others = Array.from({ length: 230 }, (_, id) => ({
      id,
      author: id % 3,
      body: id % 3 === BOT ? `Another job quotes ${MARKER}` : `${MARKER} copied`,
    }));
    pull.comments.push(...structuredClone(others));
    expect(await comment()).toMatchObject({ code: 0 });
    const { id, body } = pull.comments[230] ?? {};
    expect(body).toContain("2 gates removed or weakened");
    pull.comments.push({ id: 999, author: BOT, body: `${MARKER} of a concurrent job` });
    pull.head = "2b".repeat(20);
    await repository.write(STRICT);
    expect(await comment()).toMatchObject({ code: 0 });
    expect(pull.comments).toEqual([
      ...others,
      { id, author: BOT, body: expect.stringMatching(/2b2b2b2.*No gate is weakened/s) as string },
    ]);
    await comment("--comment-key", "staging");
    expect(pull.comments).toHaveLength(232);
  });

  test("an invalid revision and a failed preview replace the old plan; the job of an old commit does not", async () => {
    const old = await pull.variables();
    await repository.write({ "fleet.yaml": fleet("demo", "polcy: x") });
    expect([(await comment()).code, bodies()]).toEqual([1, [expect.stringContaining("unknown_field")]]);
    expect((await myrctl(["plan", "nowhere", "--comment"], { ...site.env, ...old })).code).toBe(1);
    pull.head = "2b".repeat(20);
    await repository.write(RISKY);
    expect([(await plan(["--comment"], old)).code, bodies()]).toEqual([
      0,
      [expect.stringContaining("could not be computed")],
    ]);
  });

  test("a large plan fits the host's limit", async () => {
    const keys = Array.from({ length: 400 }, (_, at) => `k${at}: ${"word ".repeat(40)}`);
    await repository.write({ "base.yaml": blueprint("planted-old", keys.join(",")) });
    expect(await comment()).toMatchObject({ code: 0 });
    expect(bodies()).toEqual([expect.stringMatching(/2 gates.*only in part/s)]);
    expect(bodies().join().length > 65_536).toBe(name === "GitLab");
  });

  test("a lost reply creates no second comment, and a long rate limit fails the job", async () => {
    pull.nextReply = { status: 502, body: "Bad Gateway", headers: { "retry-after": "0" } };
    expect([(await comment()).code, pull.comments.length]).toEqual([0, 1]);
    pull.host.fail({ status: 429, body: pull.host.token, headers: { "retry-after": "3600" } });
    expect(await comment()).toMatchObject({ code: 3, err: expect.stringMatching(/HTTP 429: \*\*\*/) as string });
  });

  test("a read-only token fails the job and names the permission, except for a fork", async () => {
    pull.mayWrite = false;
    expect(await comment()).toMatchObject({ code: 1, err: expect.stringMatching(/HTTP 403.*_TOKEN needs/s) as string });
    expect(await plan(["--comment"], await pull.variables(true))).toMatchObject({
      code: 0,
      out: expect.stringContaining("two_person") as string,
    });
    expect(pull.comments).toEqual([]);
  });

  test("the starter's job posts the plan of the merged result [C5]", { timeout: PATIENCE_MS }, async () => {
    await (name === "GitHub" ? runGitHubJob : runGitLabJob)(pull);
    expect(bodies()).toEqual([expect.stringContaining("2 gates removed or weakened")]);
  });
});

async function runGitHubJob(pull: MockPull): Promise<void> {
  expect([await site.runGitHubJob(pull, { isFork: true }), pull.host.requests]).toEqual([
    expect.stringMatching(/^::warning::No plan/),
    [],
  ]);
  await site.runGitHubJob(pull);
}

/**
 * Runs the job on a branch that is behind its target, and that is valid only when merged with the target's blueprint.
 */
async function runGitLabJob(pull: MockPull): Promise<void> {
  const clone = await createGitRepository();
  try {
    const base = await clone.push("Base", { "fleet.yaml": STRICT["fleet.yaml"] });
    await clone.push("Newer", { "base.yaml": STRICT["base.yaml"] });
    await clone.git("checkout", "-q", "--detach", base);
    await clone.write({ "fleet.yaml": RISKY["fleet.yaml"] });
    await clone.git("commit", "-qam", "Rename");
    await site.runGitLabJob(pull, { cwd: clone.work });
  } finally {
    await clone.remove();
  }
}

test("the plan names no version for hosts whose image sets it", async () => {
  await site.api.database.pool.query("update agents set attributes = $1 where kind = 'updater'", [
    { [BRAND.attributes.versionSource]: "image" },
  ]);
  const upgrade = (selector: string) =>
    repository.write({ "fleet.yaml": fleet("demo", "", selector).replace("0.162.0", "0.163.0") });
  await upgrade("{}");
  expect((await planJson()).fleets).toMatchObject([{ version: "0.163.0", imageVersionHosts: 1, up: 1 }]);
  await upgrade("{matchLabels: {site: fra}}");
  expect((await planJson()).fleets).toMatchObject([{ version: null, imageVersionHosts: 1, up: 0, configs: 1 }]);
  const { out } = await plan([]);
  expect(out).toContain("set by the image on 1 host");
  expect(out).not.toContain("0.163.0");
});

test("weakened gates are audited and notified once per commit, also if one commit deletes the fleet and the next adds a laxer one", async () => {
  const { pool } = site.api.database;
  const apply = async (files: Record<string, string>): Promise<string> => {
    const commit = await repository.push("A change", files);
    await site.sync();
    return commit;
  };
  const direct = await apply(RISKY);
  await apply(STRICT);
  await apply({ "fleet.yaml": fleet("other", "", "{matchLabels: {site: none}}") });
  await pool.query("update wanted set former_fleet = fleet, fleet = null");
  const commits = [direct, await apply(RISKY)];
  const { rows } = await pool.query(
    "select object, detail from audit where action = 'fleet.gates_weakened' order by seq",
  );
  expect(rows).toMatchObject(
    commits.map((commit) => ({
      object: "fleet/renamed",
      detail: { commit, author: "Kim Tester", fromFleet: "demo", hosts: 2, gates: ["approval", "freezes"] },
    })),
  );
  expect((await listNotifications(pool, { limit: 9 })).toReversed()).toMatchObject(
    commits.map((commit) => ({ kind: "gates_weakened", data: { commit, count: 2 } })),
  );
});
