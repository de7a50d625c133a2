/** Interactive use of myrctl: get, describe, top-level controls, contexts, completion, TLS and watch. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { gitopsRoutes } from "../../../src/api/routes/gitops/gitops.ts";
import { releaseRoutes } from "../../../src/api/routes/artifact/releases.ts";
import { runMyrctl } from "../../../src/cli/program.ts";
import { failure } from "../../../src/domain/errors.ts";
import { announce } from "../../../src/store/rollout/announce.ts";
import { transaction } from "../../../src/store/database.ts";
import { HOSTS, insertHosts, insertRollout, insertSnapshot } from "../../support/rows/api-rows.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";
import { createTestAuthority } from "../../support/fakes/certificates.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";
import { myrctl, type Said } from "../../support/myrctl.ts";
import { mentioning } from "../../support/mentioning.ts";
import { lowPort } from "../../support/low-port.ts";

let database: TestDatabase;
let api: TestApi;
let server: string;
let folder: string;
let env: NodeJS.ProcessEnv;
const openApi = async (port: number): Promise<TestApi> => {
  const controls = {
    control: async (fleet: string, n: number, control: string) => {
      if (n === 503) throw failure("control_unanswered", { control });
      if (n === 9) throw failure("not_found", { what: `rollout ${fleet}/${n}` });
      return { status: 200 as const, answer: { changed: true, state: "paused", message: `${control} taken` } };
    },
  };
  const guarded = (pool: TestDatabase["pool"]) => [
    gitopsRoutes({ pool, now: () => new Date(), poke: async () => undefined }),
    releaseRoutes({ pool, now: () => new Date(), refresh: async () => true }),
  ];
  const opened = await createTestApi({ world: { database, controls }, guarded });
  await opened.app.listen({ host: "127.0.0.1", port });
  return opened;
};
beforeAll(async () => {
  database = await createTestDatabase();
  await insertHosts(database.pool);
  await insertSnapshot(database.pool);
  await insertRollout(database.pool);
  api = await openApi(await lowPort()); // a test restarts the API on the same port
  server = `http://127.0.0.1:${(api.app.server.address() as AddressInfo).port}`;
  folder = await mkdtemp(join(tmpdir(), "myrctl-people-"));
  for (const role of ["viewer", "operator", "admin"] as const)
    await writeFile(join(folder, role), `${api.tokens[role]}\n`, { mode: 0o600 });
});
beforeEach(() => {
  env = {
    MYRIARCH_CONFIG: join(folder, "none.yaml"),
    MYRIARCH_SERVER: server,
    MYRIARCH_TOKEN_FILE: join(folder, "operator"),
  };
});
afterAll(async () => {
  await rm(folder, { recursive: true });
  // A connection that the client opened and never used does not count as idle.
  api.app.server.closeAllConnections();
  await api.close();
  await database.drop();
});
const run = (line: string, more: NodeJS.ProcessEnv = {}): Promise<Said> =>
  myrctl(
    line.split(" ").map((word) => word.replace("FOLDER", folder)),
    { ...env, ...more },
  );

describe("get and describe", () => {
  it.each([
    ["get", /^KIND .*\nagents +agent, ag +yes\n[\s\S]*notices +notice\b/],
    ["get agents", /^HOST .*\ncore-1 .*offline[\s\S]*\nedge-1 .*healthy/],
    ["get ag EDGE-1", /^HOST .*\nedge-1 .*healthy.*\n$/],
    [`get agent ${HOSTS.core}`, /^HOST .*\ncore-1 .*\n$/],
    ["get fleets", /^FLEET .*PROBLEM\ndemo +0\.162\.0.* waiting: /],
    ["get fleet demo", /^FLEET .*\ndemo +0\.162\.0/],
    ["get rollouts", /^ROLLOUT .*\ndemo\/1 /],
    ["get rollout demo#1", /^ROLLOUT .*\ndemo\/1 /],
    ["describe agent core-1", /^Host: +core-1[\s\S]*0\.162\.0/m],
    ["describe fleet demo", /^WAITING demo\/1[\s\S]*\nFleet: +demo\nDesired: +0\.162\.0[\s\S]*fleets\/demo\.yaml:1/],
    ["describe rollout demo/1", /^WAITING demo\/1[\s\S]*\nState: +waiting_approval[\s\S]*Controls: +approve/],
    ["describe rollout demo/1 --all", /\nReason: +wave rest waits[\s\S]*Unavailable controls:/],
    ["status", /\nWAITING demo\/1[\s\S]*approve demo\/1[\s\S]*\ndemo\/1 .* waiting_approval/],
    ["describe rollout demo/1/core-1", /^Host: +core-1 [\s\S]*\bapprove\b/],
  ])("%s prints the expected output", async (line, shows) => {
    expect(await run(line)).toEqual({ code: 0, err: "", out: expect.stringMatching(shows) });
  });

  it.each(["get releases", "get notices", "get notifications"])("%s reports an empty list", async (line) => {
    const { code, err, out } = await run(line);
    expect([code, err]).toEqual([0, ""]);
    expect(out).toMatchSnapshot();
  });

  it.each([
    ["get flets", ["flets", "fleets"]],
    ["get fleet demp", ["demp", "demo", "myrctl get fleets"]],
    ["describe notice 1", ["myrctl get notice 1"]],
    ["describe release x", ["DISTRIBUTION/VERSION"]],
    ["get fleets -o xml", ["table", "json", "yaml"]],
  ])("%s exits with 2 and suggests a fix", async (line, says) => {
    expect(await run(line)).toEqual({ code: 2, out: "", err: mentioning(...says) });
  });

  it("print the same rows as JSON and as YAML", async () => {
    const rows: unknown = JSON.parse((await run("get rollouts -o json")).out);
    expect(rows).toMatchObject([{ fleet: "demo", n: 1, state: "waiting_approval" }]);
    expect(parse((await run("get rollouts -o yaml")).out)).toEqual(rows);
    expect(parse((await run("describe fleet demo -o yaml")).out)).toMatchObject({ name: "demo" });
  });

  it("a table is no wider than the terminal", async () => {
    const { out } = await myrctl(["get", "agents"], env, true, "", 100);
    expect(Math.max(...out.split("\n").map((text) => text.length))).toBeLessThanOrEqual(100);
    expect(out).toContain("…");
  });
});

describe("top-level control commands", () => {
  it.each(["approve", "pause", "resume", "retry", "rollback", "abort"])(
    "%s sends the control with its reason",
    async (control) => {
      const { code, out } = await run(`${control} demo/1 --reason alarm`);
      // The updated host has no archive to return to.
      expect(code).toBe(control === "rollback" ? 1 : 0);
      expect(out).toEqual(mentioning("demo/1", control, control === "abort" ? "being aborted" : "paused"));
      expect(api.calls.at(-1)).toMatchObject({ control, input: { reason: "alarm" }, principal: "operator-owner" });
    },
  );
  it.each([
    ["skip-window demo/1 --reason CVE", { control: "skip-window", input: { reason: "CVE" } }],
    ["resume demo/1 --accept-loss a --accept-loss b", { control: "resume", input: { acceptLoss: ["a", "b"] } }],
    ["retry demo/1 --reapply", { control: "retry", input: { reapply: true } }],
  ])("%s sends the control with its options", async (command, call) => {
    expect((await run(command)).code).toBe(0);
    expect(api.calls.at(-1)).toMatchObject(call);
  });
});

describe("error messages", () => {
  it("a wrong token exits with 1 and names the token file", async () => {
    await writeFile(join(folder, "wrong"), "myr_api_wrong\n");
    const { code, err } = await run("get fleets", { MYRIARCH_TOKEN_FILE: join(folder, "wrong") });
    expect(code).toBe(1);
    expect(err).toMatch(/\(unauthenticated, request .*\n.*\/wrong\b/);
  });
  it("a control that gets no response prints the idempotency key for a retry", async () => {
    const { code, err } = await run("approve demo/503 --idempotency-key mine");
    expect([code, err]).toEqual([3, mentioning("--idempotency-key mine")]);
  });
  it("a missing permission exits with 1 and names the role", async () => {
    const { code, err } = await run("pause demo/1", { MYRIARCH_TOKEN_FILE: join(folder, "viewer") });
    expect([code, err]).toEqual([1, mentioning("forbidden", "viewer")]);
  });
  it("an unknown certificate authority suggests --ca-file, which then works", async () => {
    const authority = await createTestAuthority();
    const { cert, key } = await authority.issue({ commonName: "", ip: ["127.0.0.1"] });
    const tls = createServer({ cert, key }, (request, response) => {
      void api.app
        .inject({
          method: "GET",
          url: request.url ?? "",
          headers: { authorization: String(request.headers.authorization) },
        })
        .then((answer) =>
          response.writeHead(answer.statusCode, { "content-type": "application/json" }).end(answer.body),
        );
    });
    await new Promise<void>((resolve) => void tls.listen(0, "127.0.0.1", resolve));
    const secure = { MYRIARCH_SERVER: `https://127.0.0.1:${(tls.address() as AddressInfo).port}` };
    await writeFile(join(folder, "ca.pem"), authority.ca);
    const refused = await run("get fleets", secure);
    expect([refused.code, refused.err]).toEqual([3, mentioning("--ca-file")]);
    expect((await run("get fleets --ca-file FOLDER/ca.pem", secure)).out).toMatch(/\ndemo /);
    expect(await run("get fleets --ca-file FOLDER/viewer", secure)).toMatchObject({ code: 2 });
    tls.closeAllConnections();
    tls.close();
  });
});

describe("contexts and completion", () => {
  it("commands use the configured context, and completion offers names from its server", async () => {
    const own = { MYRIARCH_CONFIG: join(folder, "config.yaml") };
    const set = ["config", "set-context", "here", "--server", server, "--token-stdin"];
    expect((await myrctl(set, own, false, api.tokens.viewer)).code).toBe(0);
    expect((await myrctl(["get", "fleets"], own)).out).toMatch(/\ndemo /);
    const completed = async (...words: string[]) =>
      (await myrctl(["__complete", "--", ...words], own)).out.split("\n").flatMap((line) => line.split("\t")[0] || []);
    // Completion waits only 1.5 s for the server.
    await expect.poll(() => completed("pause", "")).toEqual(["demo/1"]);
    await expect.poll(() => completed("fleets", "show", "d")).toEqual(["demo"]);
    await expect.poll(() => completed("explain", "agent", "")).toEqual(["core-1", "edge-1"]);
    await expect.poll(() => completed("describe", "fleet", "")).toEqual(["demo"]);
    expect(await completed("--context", "")).toEqual(["here"]);
    expect(await completed("rollouts", "wat")).toEqual(["watch"]);
    expect(await completed("get", "fleets", "-o", "")).toEqual(["table", "json", "yaml"]);
    expect(await completed("rollouts", "pause", "demo/1", "--rea")).toEqual(["--reason"]);
    const away = { ...own, MYRIARCH_SERVER: "http://127.0.0.1:1", MYRIARCH_TOKEN_FILE: join(folder, "viewer") };
    expect(await myrctl(["__complete", "--", "pause", ""], away)).toEqual({ code: 0, out: "", err: "" });
  });
});

describe("rollouts watch", () => {
  it("survives a server restart, and exits with the rollout's result", async () => {
    const { promise: shown, resolve: isShown } = Promise.withResolvers<void>();
    const { promise: away, resolve: isAway } = Promise.withResolvers<void>();
    const out: string[] = [];
    const watched = runMyrctl(
      ["rollouts", "watch", "demo/1"],
      env,
      {
        out: (text) => (out.push(text), isShown()),
        err: (text) => (text.startsWith("Connection lost") ? isAway() : undefined),
      },
      "1.2.3",
    );
    await shown;
    expect(out[0]).toMatch(/ {2}waiting_approval: 1 succeeded, 1 pending\n {2}WAITING demo\/1[\s\S]*approve demo\/1$/);
    const port = Number(new URL(server).port);
    await api.close();
    await away;
    await database.pool.query("update rollouts set state = 'succeeded', reason = 'all waves ended' where n = 1");
    api = await openApi(port);
    expect(await watched).toBe(0);
    expect(out.at(-1)).toMatch(/^demo\/1 succeeded: 1 of 2 hosts/);
  });

  it("shows a change when its event arrives, and exits at the state given with --until", async () => {
    await database.pool.query("update rollouts set state = 'running', reason = 'goes on' where n = 1");
    const { promise: shown, resolve: isShown } = Promise.withResolvers<void>();
    const out: string[] = [];
    const watched = runMyrctl(
      ["rollouts", "watch", "demo/1", "--until", "paused", "-o", "json"],
      env,
      { out: (text) => (out.push(text), isShown()), err: () => undefined },
      "1.2.3",
    );
    await shown;
    await transaction(database.pool, async (tx) => {
      await tx.query("update rollouts set state = 'paused', reason = 'by ana' where n = 1");
      await announce(tx, "demo", 1, "paused");
    });
    expect(await watched).toBe(0);
    expect(out.map((text) => (JSON.parse(text) as { state: string }).state)).toEqual(["running", "paused"]);
  });

  it("exits with 130 on Ctrl-C", async () => {
    const program = fileURLToPath(new URL("../../../src/bin/myrctl.ts", import.meta.url));
    const child = spawn(process.execPath, [program, "rollouts", "watch", "demo/1"], {
      env: { ...process.env, ...env },
    });
    const ended = once(child, "exit");
    await once(child.stdout, "data");
    child.kill("SIGINT");
    expect(await ended).toEqual([130, null]);
  });

  it.each([
    ["rollouts watch demo/9", 1, "not_found"],
    ["status demp", 1, "not_found"],
    ["rollouts watch demo", 2, "FLEET/N"],
    ["rollouts watch demo/1 --server http://127.0.0.1:1 --token-file FOLDER/viewer", 3, "127.0.0.1:1"],
  ])("%s exits with %i", async (line, code, says) => {
    expect(await run(line)).toMatchObject({
      code,
      err: expect.stringContaining(says),
    });
  });
});
