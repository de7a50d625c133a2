/** `POST gitops/preview` with a real Git remote, validator, planner and database. */
import { mkdtemp, readdir, rename } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { gitopsPreviewRoutes } from "../../../src/api/routes/gitops/gitops-preview.ts";
import { createPreview } from "../../../src/server/preview.ts";
import type { Issue } from "../../../src/domain/gitops/issue-codes.ts";
import { readFile } from "../../../src/domain/gitops/parse/file-reading.ts";
import { planPreview, type PlanPreview } from "../../../src/domain/api-schemas/plan.ts";
import { transaction } from "../../../src/store/database.ts";
import { revokeRelease, unrevokeRelease } from "../../../src/store/artifact/releases.ts";
import { saveValidated } from "../../../src/store/gitops/gitops.ts";
import { insertHosts } from "../../support/rows/api-rows.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";
import { createGitRepository, type GitRepository } from "../../support/worlds/git-repository.ts";

const fleet = (version: string): string => `apiVersion: myriarch.dev/v1alpha1
kind: Fleet
metadata: {name: demo}
spec:
  selector: {}
  blueprint: base
  version: {target: "${version}"}
`;
const BLUEPRINT = `apiVersion: myriarch.dev/v1alpha1
kind: Blueprint
metadata: {name: base}
spec:
  config:
    receivers: {otlp: {protocols: {grpc: {}}}}
    exporters: {debug: {}}
    service: {pipelines: {traces: {receivers: [otlp], exporters: [debug]}}}
`;
const PLANTED = "planted-git-token";

let repository: GitRepository;
let api: TestApi;
let first: string;
beforeAll(async () => {
  repository = await createGitRepository();
  first = await repository.push("to 0.162.0", {
    "config/fleet.yaml": fleet("0.162.0"),
    "config/base.yaml": BLUEPRINT,
  });
  const settings = {
    gitops: {
      url: repository.url,
      branch: "main",
      path: "config",
      pollIntervalMs: 60_000,
      timeoutMs: 120_000,
      maxFiles: 2_000,
      maxYamlBytes: 64 * 1024 ** 2,
      validationTimeoutMs: 60_000,
    },
    executors: { secrets: [] },
  };
  api = await createTestApi({
    guarded: (pool) => [gitopsPreviewRoutes(createPreview(settings, pool, () => new Date()))],
  });
  await insertHosts(api.database.pool);
  await api.database.pool.query("delete from wanted");
  // Give the agents every OpAMP capability.
  await api.database.pool.query("update agents set capabilities = 65535");
});
afterAll(async () => {
  await api?.close();
  await repository?.remove();
});
beforeEach(async () => {
  await api.database.pool.query("delete from snapshots");
});

const ask = (payload: object | undefined, headers: Record<string, string> = api.as.viewer) =>
  api.app.inject({ method: "POST", url: "/api/v1/gitops/preview", headers, ...(payload && { payload }) });
async function preview(payload?: object): Promise<PlanPreview> {
  const answer = await ask(payload);
  expect(answer.statusCode, answer.body).toBe(200);
  return planPreview.parse(answer.json());
}
const tables = async (): Promise<unknown> =>
  (
    await api.database.pool.query(
      `select (select count(*) from rollouts) as rollouts, (select count(*) from fleets) as fleets,
        (select count(*) from wanted) as wanted, (select count(*) from configs) as configs,
        (select count(*) from events) as events, (select count(*) from snapshots) as snapshots`,
    )
  ).rows[0];

describe("the revision to preview", () => {
  test("defaults to the branch head, is open to viewers, and leaves nothing behind", async () => {
    // Other test files create and remove such folders too.
    vi.stubEnv("TMPDIR", await mkdtemp(join(repository.folder, "tmp-")));
    onTestFinished(() => void vi.unstubAllEnvs());
    const rows = await tables();
    const shown = await preview();
    expect(shown).toMatchObject({ valid: true, commit: first, agents: 2, unassigned: 0, cancelled: [] });
    expect(shown.issues.map(({ code, file }) => [code, file])).toEqual([["no_sample_agent", "config/fleet.yaml"]]);
    expect(shown.fleets).toMatchObject([{ fleet: "demo", version: "0.162.0", outcome: "rollout", targets: 1, up: 1 }]);
    expect(shown.fleets[0]?.waves.flatMap(({ hosts }) => hosts)).toMatchObject([]);
    expect(shown.fleets[0]?.refusedHosts).toMatchObject([{ hostName: "core-1", code: "updater_missing" }]);
    expect([await tables(), await readdir(tmpdir())]).toEqual([rows, []]);
    expect((await ask(undefined, {})).statusCode).toBe(401);
  });

  test("can be a branch, a tag or a commit", async () => {
    await repository.git("checkout", "-q", "-b", "next");
    await repository.write({ "config/fleet.yaml": fleet("0.163.0") });
    await repository.git("commit", "-q", "-a", "-m", "to 0.163.0");
    await repository.git("tag", "try");
    await repository.git("push", "-q", "origin", "next", "try");
    const next = await repository.git("rev-parse", "HEAD");
    await repository.git("checkout", "-q", "main");
    for (const revision of ["next", "try", next]) {
      const shown = await preview({ revision });
      expect(shown).toMatchObject({ revision, commit: next, valid: true });
      expect(shown.fleets).toMatchObject([{ version: "0.163.0", targets: 2, up: 2 }]);
    }
    expect(await preview()).toMatchObject({ commit: first });
  });

  test("can be replaced by the files of a working tree", async () => {
    const files = [
      { path: "fleet.yaml", content: fleet("0.164.0") },
      { path: "base.yaml", content: BLUEPRINT },
    ];
    const shown = await preview({ files });
    expect(shown).toMatchObject({ revision: "files", commit: null, valid: true });
    expect(shown.fleets).toMatchObject([{ version: "0.164.0", targets: 2 }]);
  });

  test("an invalid revision returns every issue with file and line, and no plan", async () => {
    const files = [{ path: "fleet.yaml", content: fleet("0.164.0").replace("base", "nowhere") }];
    const shown = await preview({ files });
    expect(shown).toMatchObject({ valid: false, fleets: [], agents: 0 });
    expect(shown.issues).toContainEqual(
      expect.objectContaining({ code: "unknown_reference", file: "config/fleet.yaml", line: 6 }),
    );
  });

  test.each([
    ["a revision and files", { revision: "main", files: [] }, 400, "invalid_request"],
    ["an unknown field", { commit: "main" }, 400, "invalid_request"],
    ["a revision that the remote does not have", { revision: "nowhere" }, 404, "not_found"],
    ["a revision that git would read as an option", { revision: "--upload-pack=touch" }, 400, "invalid_request"],
  ])("%s is refused with an error code", async (_, payload, status, code) => {
    const answer = await ask(payload);
    expect([answer.statusCode, answer.json()]).toMatchObject([status, { code }]);
    expect(answer.body).not.toContain(PLANTED);
  });
});

test("the plan names the applied commit, and lists the warnings that are new since that commit", async () => {
  const { pool } = api.database;
  const previewOf = (blueprint: string) =>
    preview({
      files: [
        { path: "fleet.yaml", content: fleet("0.164.0") },
        { path: "base.yaml", content: blueprint },
        { path: "samples/agents/web.yaml", content: "name: web" },
      ],
    });
  const unused = BLUEPRINT.replace("{debug: {}}", "{debug: {}, debug/old: {}}");
  const { issues, baseCommit, newWarnings } = await previewOf(unused);
  expect([baseCommit, newWarnings]).toEqual([null, issues]);
  const validated = { commit: first, author: "kim", subject: "x", at: new Date(), excerpts: [], objects: [] };
  await saveValidated(pool, { ...validated, issues: issues as Issue[] });
  await pool.query(
    "insert into snapshots (commit, generation, author, subject, objects) values ($1, 1, 'kim', 'x', '[]')",
    [first],
  );
  await pool.query("update gitops_state set applied_commit = $1", [first]);
  onTestFinished(async () => void (await pool.query("update gitops_state set applied_commit = null")));
  expect(
    await previewOf(`# moves every line\n${unused.replace("debug/old", "debug/new: {}, debug/old")}`),
  ).toMatchObject({
    baseCommit: first,
    newWarnings: [{ code: "unused_component", message: expect.stringContaining("debug/new") as string }],
    fleets: [{ effects: [{ code: "services_not_counted" }] }],
  });
});

test("with the remote unreachable, only previously applied commits can be planned", async () => {
  const objects = (await createdObjects()).map((object) => ({
    ...object,
    source: { file: "config/fleet.yaml", line: 1 },
  }));
  await api.database.pool.query(
    "insert into snapshots (commit, generation, author, subject, objects) values ($1, 1, 'kim', 'x', $2)",
    [first, JSON.stringify(objects)],
  );
  await rename(repository.bare, `${repository.bare}.away`);
  try {
    expect(await preview({ revision: first })).toMatchObject({ commit: first, valid: true });
    expect((await ask({ revision: "main" })).json()).toMatchObject({ code: "sync_failed" });
  } finally {
    await rename(`${repository.bare}.away`, repository.bare);
  }
});

/** The objects of the first commit, in the form in which the sync stores them. */
async function createdObjects(): Promise<{ kind: string; name: string; metadata: object; spec: object }[]> {
  const { SPECS } = await import("../../../src/domain/gitops/kinds.ts");
  const target = { selector: {}, blueprint: "base", version: { target: "0.162.0" } };
  const config = {
    receivers: { otlp: { protocols: { grpc: {} } } },
    exporters: { debug: {} },
    service: { pipelines: { traces: { receivers: ["otlp"], exporters: ["debug"] } } },
  };
  return [
    { kind: "Fleet", name: "demo", metadata: { name: "demo" }, spec: SPECS.Fleet.parse(target) },
    { kind: "Blueprint", name: "base", metadata: { name: "base" }, spec: SPECS.Blueprint.parse({ config }) },
  ];
}

test("a revoked release is shown with its reason, and has no time estimates until it is allowed again", async () => {
  const release = { distribution: "otelcol-contrib", version: "0.163.0" };
  const entry = { at: new Date().toISOString(), by: "kim", reason: "eats disks" };
  await transaction(api.database.pool, (tx) => revokeRelease(tx, release, entry, new Date()));
  const files = [
    { path: "fleet.yaml", content: fleet("0.163.0") },
    { path: "base.yaml", content: BLUEPRINT },
  ];
  const [held] = (await preview({ files })).fleets;
  expect(held).toMatchObject({
    targets: 2,
    revoked: { by: "kim", reason: "eats disks" },
    startsAt: null,
    endsAt: null,
  });
  await transaction(api.database.pool, (tx) => unrevokeRelease(tx, release, entry, new Date()));
  const [free] = (await preview({ files })).fleets;
  expect(free?.revoked).toBeNull();
  expect(free?.startsAt).toEqual(expect.any(String));
});

test("a secret invalidates a preview unless the server has applied it", async () => {
  const files = [{ path: "base.yaml", content: BLUEPRINT.replace("debug: {}", "debug: {password: planted-1}") }];
  const code = "plaintext_secret";
  expect(await preview({ files })).toMatchObject({ valid: false, issues: [{ code, severity: "error" }] });
  const bytes = new TextEncoder().encode(files[0]?.content);
  const { objects } = readFile({ file: "base.yaml", contains: "objects", bytes });
  await api.database.pool.query(
    "insert into snapshots (commit, generation, applied_at, author, subject, objects) values ('old', 1, now(), '', '', $1)",
    [JSON.stringify(objects.map(({ object }) => object))],
  );
  expect(await preview({ files })).toMatchObject({ valid: true, issues: [{ code, severity: "warning" }] });
});
