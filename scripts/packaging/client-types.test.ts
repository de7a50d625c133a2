/** Compiles users' programs against the published declarations. Each program is a file, so that one run checks all. */
import { spawnSync } from "node:child_process";
import { copyFile, cp, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { fixturePath, latestRelease } from "../../test/compat/support/releases.ts";
import { ROOT } from "./bundle.ts";
import { addClientTypes } from "./client-package.ts";

const PRELUDE = `
import { ApiProblem, unwrap, type Client, type Schemas } from "myriarch";
import { signals, updates } from "myriarch/temporal";
declare const client: Client, error: ApiProblem, text: string, handle: import("@temporalio/client").WorkflowHandle;
const ROLLOUT = "/api/v1/rollouts/{fleet}/{n}", CONTROL = "/api/v1/rollouts/{fleet}/{n}/{control}";
const LIST = "/api/v1/rollouts", COMMIT = "/api/v1/commits/{commit}";
const params = { path: { fleet: "edge", n: 3, control: "abort" } } as const;
const rollout = await unwrap(client.GET(ROLLOUT, { params }));
const commit = await unwrap(client.GET(COMMIT, { params: { path: { commit: text } } }));
const answer = await unwrap(client.POST(CONTROL, { params, body: null }));
const agent = await unwrap(client.GET("/api/v1/agents/{uid}", { params: { path: { uid: text } } }));
`;

/**
 * «» marks the misspelled word. Each object also has a correct field, since TypeScript always rejects one with none.
 */
const MISTAKES: Record<string, string> = {
  "a body field": `client.POST(CONTROL, { params, body: { reason: "x", «wav»: "canary" } })`,
  "a body field that may be undefined": `client.POST(CONTROL, { params, body: { reason: "x", «wav»: process.env.W } })`,
  "a body field in a variable": `const body = { reason: "x", «wav»: "canary" }; client.POST(CONTROL, { params, body })`,
  "a body field in a variable of options": `const init = { params, body: { reason: "x", «wav»: "" } }; client.POST(CONTROL, init)`,
  "a nested body field": `client.POST("/api/v1/gitops/preview", { body: { files: [{ path: "", content: "", «mod»: 1 }] } })`,
  "a body field of PUT": `client.PUT("/api/v1/fleets/{name}/version", { params: { path: { name: "" } }, body: { version: "", reason: "", «forse»: true } })`,
  "a body field of DELETE": `client.DELETE("/api/v1/agents/{uid}", { params: { path: { uid: "" } }, body: { reason: "", «forse»: true } })`,
  "a query parameter": `client.GET(LIST, { params: { query: { limit: 5, «flet»: "edge" } } })`,
  "a path parameter": `client.GET(ROLLOUT, { params: { path: { fleet: "edge", n: 3, «wave»: 1 } } })`,
  "a header parameter": `client.POST(CONTROL, { params: { ...params, header: { "idempotency-key": "", «idem»: "" } }, body: null })`,
  "a kind of parameter": `client.GET(COMMIT, { params: { path: { commit: text }, «qurey»: { since: text } } })`,
  "an option": `client.GET(LIST, { headers: {}, «parms»: { query: { fleet: "edge" } } })`,
  "a field of a signal": `handle.signal(signals.approve, { by: "ci", «wav»: "canary" })`,
  "an error code": `error.code === "«not_fuond»"`,
  "a known error code": `const code: import("myriarch").ErrorCode = "«not_fuond»"`,
  "a known phase": `const phase: import("myriarch").Known<typeof agent.phase> = "«instaling»"`,
  "a rollout state": `rollout.state === "«sucseeded»"`,
  "a wave state": `rollout.waves[0]?.state === "«bakeing»"`,
  "a commit state": `commit.state === "«rolledout»"`,
  "a target phase": `declare const target: Schemas["Target"]; target.phase === "«instaling»"`,
};

/** Mistakes whose compiler message is not checked, because it describes the wrong overload or names no field. */
const OTHER_MISTAKES: Record<string, string> = {
  "a misspelled field of an update": `handle.executeUpdate(updates.approve, { args: [{ by: "ci", wav: "canary" }] })`,
  "missing path parameters": `client.GET(ROLLOUT)`,
  "a missing body": `client.POST("/api/v1/freezes", {})`,
  "a body for a call without one": `client.GET(LIST, { body: { fleet: "edge" } })`,
  "a method that the path lacks": `client.PUT(LIST)`,
};

/** All of these compile against the latest release. */
const RELEASED: Record<string, string> = {
  "extra path and query fields in variables": `
    const filter = { fleet: "edge", verbose: true };
    client.GET(ROLLOUT, { params: { path: rollout } });
    client.GET(LIST, { params: { query: filter } });
    client.GET(LIST, { params: { query: { ...filter, limit: 1 } } });
    const init = { params, label: "mine" };
    client.GET(ROLLOUT, init);`,
  "bodies in variables": `
    interface Flags { reason: string; verbose?: boolean }
    declare const flags: Flags, maybe: { reason: string } | null, either: { reason: string } | { wave: string };
    declare const loose: Record<string, string>;
    for (const body of [flags]) client.POST(CONTROL, { params, body });
    client.POST(CONTROL, { params, body: maybe });
    client.POST(CONTROL, { params, body: either });
    client.POST(CONTROL, { params, body: loose });
    client.POST(CONTROL, { params, body: JSON.parse(text) });
    client.POST(CONTROL, { params, body: { ...flags, ...(text === "" ? {} : { wave: text }) } });
    client.POST("/api/v1/tokens/enrollment", { body: { name: "edge", labels: { anything: "goes" } } });
    client.POST("/api/v1/tokens/api", { body: { name: "ci", role: "viewer", fleetRoles: [{ role: "operator", fleets: [] }] } });`,
  "generic wrappers": `
    const send = <T extends { reason: string }>(body: T) => client.POST(CONTROL, { params, body });
    const read = <T extends { fleet: string; n: number }>(path: T) => client.GET(ROLLOUT, { params: { path } });
    const pass = <T extends { params: typeof params }>(init: T) => client.GET(ROLLOUT, init);
    const list = (path: "/api/v1/fleets" | "/api/v1/depots") => client.GET(path);
    const state: string = (await unwrap(send({ reason: "x" }))).state;`,
  "options of fetch": `
    client.GET(LIST);
    client.GET(LIST, undefined);
    client.GET(LIST, { signal: AbortSignal.timeout(1), headers: { "x-mine": "1" }, cache: "no-store", duplex: "half" });
    const raw: string = await unwrap(client.GET(LIST, { parseAs: "text" }));
    const bytes: ArrayBuffer = await unwrap(client.GET(LIST, { parseAs: "arrayBuffer" }));`,
  "type arguments": `
    const page = await unwrap(client.GET<typeof LIST, {}>(LIST, {}));
    const n: number | undefined = page.items[0]?.n;
    const raw: string = await unwrap(client.GET<typeof LIST, { parseAs: "text" }>(LIST, { parseAs: "text" }));
    client.POST<typeof CONTROL, { params: typeof params; body: { reason: string } }>(CONTROL, { params, body: { reason: "" } });`,
  "results without unwrap": `
    const result = await client.GET(ROLLOUT, { params });
    const detail: Schemas["RolloutDetail"] | string = result.error ? result.error.code.toUpperCase() : result.data;`,
  "codes as strings": `
    const all: string[] = [error.problem.code, answer.state, rollout.state, agent.phase ?? ""];
    error.problem.code === text || rollout.state === text || error.problem.code === "of_a_newer_server";
    let code = error.problem.code;
    code = text;
    new Map([[answer.state, 1]]).get(text);
    [error.problem.code].includes(text);
    const counts: Record<string, number> = {};
    counts[error.problem.code] = 1;
    new ApiProblem({ ...error.problem, code: text });
    const result: import("myriarch/temporal").ControlResult = { changed: true, state: text, message: "" };`,
  "a signal with extra fields in a variable": `
    const request = { by: "ci", ticket: 7 };
    handle.signal(signals.pause, request);`,
};

const CURRENT: Record<string, string> = {
  "open unions list their values": `
    import type { Known } from "myriarch";
    const failed = (await client.GET(LIST)).error, updated = await handle.executeUpdate(updates.pause, { args: [{}] });
    const code: Known<NonNullable<typeof failed>["code"]> = "not_found";
    const phase: Known<typeof agent.phase> = "installing";
    const states: [Known<typeof answer.state>, Known<typeof updated.state>] = ["paused", "paused"];
    const issue: Known<Schemas["GitIssue"]["code"]> = "invalid_yaml";`,
  "an error's code is a string": `const code: string = error.code; error.code === text || error.code === "not_found"`,
  "a commit's rollouts are path parameters": `
    const stopped = await unwrap(client.POST("/api/v1/commits/{commit}/{control}", { params: { path: { commit: text, control: "pause" } }, body: {} }));
    for (const { rolloutRef } of [...commit.fleets, ...stopped.fleets, ...(answer.siblings ?? [])])
      if (rolloutRef !== null) client.GET(ROLLOUT, { params: { path: rolloutRef } });`,
};

const fileOf = (name: string): string => `${name.replaceAll(/\W+/g, "-")}.ts`;
let folder: string;
/** The compiler's errors. Each starts with its file's path. */
let errors: string[];
const errorsIn = (path: string): string[] => errors.filter((error) => error.startsWith(path));

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "myriarch-client-types-"));
  // A package can import itself by name, through its `exports`.
  await copyFile(join(ROOT, "package.json"), join(folder, "package.json"));
  await copyFile(join(ROOT, "examples/automation/tsconfig.json"), join(folder, "tsconfig.json"));
  await symlink(join(ROOT, "node_modules"), join(folder, "node_modules"));
  await addClientTypes(join(folder, "lib"));
  for (const [name, text] of Object.entries({ ...MISTAKES, ...OTHER_MISTAKES, ...RELEASED, ...CURRENT }))
    await writeFile(join(folder, fileOf(name)), PRELUDE + text.replaceAll(/[«»]/g, ""));
  await cp(fixturePath(latestRelease(), "examples/automation"), join(folder, "released"), {
    recursive: true,
    filter: (path) => !path.endsWith(".json"),
  });
  const args = [join(ROOT, "node_modules/typescript/bin/tsc"), "--noEmit", "--pretty", "false"];
  errors = spawnSync(process.execPath, args, { cwd: folder, encoding: "utf8" }).stdout.split(/\n(?=\S)/);
}, 120_000);
afterAll(() => rm(folder, { recursive: true, force: true }));

test.each(Object.entries(MISTAKES))("rejects a misspelling of %s", (name, text) => {
  const word = /«(.*)»/.exec(text)?.[1] ?? "";
  expect(errorsIn(fileOf(name))).toEqual([expect.stringMatching(new RegExp(`\\b${word}\\b`))]);
});

test.each(Object.keys(OTHER_MISTAKES))("rejects %s", (name) => {
  expect(errorsIn(fileOf(name))).toHaveLength(1);
});

test.each(Object.keys({ ...RELEASED, ...CURRENT }))("compiles: %s", (name) => {
  expect(errorsIn(fileOf(name))).toEqual([]);
});

test("compiles the examples of the latest release", () => {
  expect(errorsIn("released/")).toEqual([]);
});
