import { mkdtemp, rm, writeFile } from "node:fs/promises";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { artifactRoutes } from "../../../src/api/routes/artifact/artifacts.ts";
import { gitopsRoutes } from "../../../src/api/routes/gitops/gitops.ts";
import { runMyrctl } from "../../../src/cli/program.ts";
import { failure } from "../../../src/domain/errors.ts";
import { audit, PRUNED } from "../../../src/store/auth/audit.ts";
import { insertSession } from "../../../src/store/auth/sessions.ts";
import { insertHosts, insertRollout, insertSnapshot } from "../../support/rows/api-rows.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";
import { mentioning } from "../../support/mentioning.ts";
import { withOwnContexts } from "../../support/own-contexts.ts";

let api: TestApi;
let server: string;
let folder: string;
beforeAll(async () => {
  api = await createTestApi({
    guarded: (pool) => [
      gitopsRoutes({ pool, now: () => new Date(), poke: async () => undefined }),
      artifactRoutes({
        pool,
        now: () => new Date(),
        minCopies: 3,
        keepForMs: 30 * 86_400_000,
        wakeReplication: async () => undefined,
        depotClient: () => {
          throw new Error("no node is asked here");
        },
      }),
    ],
  });
  await insertHosts(api.database.pool);
  await insertSnapshot(api.database.pool);
  await insertRollout(api.database.pool);
  await api.database.pool.query(
    `insert into artifacts (distribution, version, os, arch, file_name, source_url)
     values ('otelcol-contrib', '0.162.0', 'linux', 'amd64', 'x.tar.gz', 'file:///x')`,
  );
  await api.database.pool.query(
    "insert into depots (node_id, zone, control_url, read_url) values ('depot-1', 'zone-a', 'http://127.0.0.1:1', 'http://127.0.0.1:2')",
  );
  await api.app.listen({ host: "127.0.0.1", port: 0 });
  server = `http://127.0.0.1:${(api.app.server.address() as AddressInfo).port}`;
  folder = await mkdtemp(join(tmpdir(), "myrctl-"));
  for (const role of ["viewer", "operator", "admin"] as const)
    await writeFile(join(folder, role), `${api.tokens[role]}\n`, { mode: 0o600 });
  await writeFile(join(folder, "cli.json"), JSON.stringify({ server, tokenFile: join(folder, "admin") }));
});
afterAll(async () => {
  await rm(folder, { recursive: true });
  await api.close();
});
beforeEach(() => {
  api.calls.length = 0;
  api.answerControl(async () => ({
    status: 200,
    answer: { changed: true, state: "paused", message: "no new offers" },
  }));
});

const run = async (line: string, env: Record<string, string> = { MYRIARCH_DATA: folder }) => {
  const written = { out: "", err: "" };
  const io = {
    out: (text: string) => void (written.out += `${text}\n`),
    err: (text: string) => void (written.err += `${text}\n`),
  };
  const code = await runMyrctl(
    line.match(/"[^"]*"|\S+/g)?.map((part) => part.replaceAll('"', "")) ?? [],
    withOwnContexts(env),
    io,
    "1.2.3",
  );
  return { code, ...written };
};

/** Row numbers and hashes depend on the tests that ran before. */
const withoutNumbers = (text: string): string => text.replaceAll(/\b(?:[0-9a-f]{12,}|\d+)\b/g, "N").trim();

describe("myrctl", () => {
  it.each([
    ["agents list", /edge-1 .*demo .*0\.162\.0 .*healthy.*linked/],
    ["agents list --runs 0.161.0", /core-1 .*offline +pending/],
    ["agents explain 0190a000-0000-7000-8000-000000000002", /0\.161\.0.*0\.162\.0/],
    ["explain agent core-1", /^core-1 .*0\.161\.0.*0\.162\.0.*demo\/1[\s\S]*approv/],
    ["explain agent EDGE-1", /^edge-1 .*0\.162\.0[\s\S]*fleets\/demo\.yaml:1/],
    ["agents show 0190a000-0000-7000-8000-000000000001", /Config: +none\b[^]*Updater: +linked/],
    ["fleets list", /demo +0\.162\.0 +- +0\.161\.0 \(1\), 0\.162\.0 \(1\) +2 +1 +demo\/1 waiting_approval/],
    ["rollouts list", /demo\/1 +change +0\.162\.0 +c1 +waiting_approval +1 +0 +2/],
    ["rollouts show demo/1 --targets", /approve[\s\S]*2 rest +waiting_approval +required[\s\S]*core-1 +- +pending/],
    ["rollouts targets demo/1", /core-1 +- +pending .*\brest\b/],
    ["rollouts targets demo/1 core-1", /^Host: +core-1 [\s\S]*\bapprove\b/],
    ["tokens list api", /test-admin/],
    ["gitops status", /State: +ok\n.*\bc1 "to 0\.162\.0".*\bkim/],
    ["artifacts list", /otelcol-contrib 0\.162\.0 +linux_amd64 +fetching/],
    ["depots status", /depot-1 +zone-a +active +no\b/],
    ["validate examples/quickstart", /^valid: /],
    ["--version", /^1\.2\.3$/m],
    ["--help", /Exit codes\W+0 /],
  ])("%s prints the expected output", async (line, shows) => {
    const { code, out, err } = await run(line);
    expect(err).toBe("");
    expect(out).toMatch(shows);
    expect(code).toBe(0);
  });

  it.each(["agents list --fleet nowhere", "gitops issues", "gitops sync", "sessions list", "audit verify"])(
    "%s prints a short message",
    async (line) => {
      const { code, out, err } = await run(line);
      expect([code, err]).toEqual([0, ""]);
      expect(withoutNumbers(out)).toMatchSnapshot();
    },
  );

  it("lists audit entries, and filters them by token", async () => {
    await run("tokens create api audited --role viewer");
    expect(await run("audit list")).toMatchObject({ code: 0, out: mentioning("api/audited", "test-admin") });
    expect((await run("audit list --by-token audited --json")).out.trim()).toBe("[]");
  });

  it("names the owner of a new token", async () => {
    expect((await run("tokens create api mine --role viewer")).err).toEqual(mentioning("admin-owner", "--owner"));
    expect((await run("tokens create api hers --role viewer --owner ana")).err).toEqual(mentioning("ana"));
  });

  it.each([
    ["--role viewer", "tokens list api", "--role admin"],
    ["--fleet-role admin=demo", "depots status", "--role viewer"],
    ["--fleet-role admin=web", "rollouts pause demo/1", "--fleet-role operator=demo"],
  ])("advises a token with %s that runs %s to get %s", async (rights, line, option) => {
    const { out } = await run(`tokens create api for-${line.split(" ")[0]} ${rights}`);
    const file = join(folder, "limited");
    await writeFile(file, out, { mode: 0o600 });
    const { code, err } = await run(line, { MYRIARCH_SERVER: server, MYRIARCH_TOKEN_FILE: file });
    expect([code, err]).toEqual([1, expect.stringContaining(option)]);
    expect(err.includes("operator")).toBe(option.includes("operator"));
  });

  it.each(["agents list", "get agents"])("%s warns when --limit truncates its output", async (command) => {
    const { out, err } = await run(`${command} --limit 1 --json`);
    expect(JSON.parse(out)).toHaveLength(1);
    expect(err).toContain("--limit");
    expect(await run(`${command} --limit 2`)).toMatchObject({ code: 0, err: "" });
  });

  it("prints JSON when asked", async () => {
    expect(JSON.parse((await run("fleets list --json")).out)).toMatchObject({
      items: [{ name: "demo" }],
      unassigned: 0,
    });
  });

  it.each(["approve", "pause", "resume", "retry", "rollback", "abort"])(
    "sends the %s control with its reason, and prints the result",
    async (control) => {
      const { code, out } = await run(`rollouts ${control} demo/1 --reason "disk alarm"`);
      // The updated host has no archive to return to.
      expect(code).toBe(control === "rollback" ? 1 : 0);
      expect(out).toEqual(mentioning("demo/1", control === "abort" ? "being aborted" : "paused"));
      expect(api.calls).toMatchObject([
        { fleet: "demo", n: 1, control, input: { reason: "disk alarm" }, principal: "admin-owner" },
      ]);
    },
  );
  it("reports that a pause is still waiting for the workflow", async () => {
    api.answerControl(async () => ({
      status: 202,
      answer: { changed: true, state: "paused", message: "held", pending: true },
    }));
    expect((await run("rollouts pause demo/1")).out).toEqual(mentioning("workflow"));
  });
  it("prints a host setup script with --snippet, and creates no token if the script cannot be made", async () => {
    const { out, err, code } = await run("tokens create enrollment web --snippet --transport http");
    expect(code).toBe(0);
    expect(err).toEqual(mentioning("web"));
    expect(out).toMatch(/^#!\/bin\/sh\n/);
    expect(out).toContain('endpoint: "http://fleet.example.com/v1/opamp"');
    expect(out).toMatch(/^MYRIARCH_ENROLLMENT_TOKEN=myr_enroll_[\w-]{43}$/m);
    expect(await run("tokens create enrollment web2 --snippet --transport pigeon")).toMatchObject({ code: 1, out: "" });
    expect((await run("tokens list enrollment")).out).not.toMatch(/web2/);
  });

  it("prints only the secret of a new token on stdout", async () => {
    const { out, err, code } = await run("tokens create enrollment edge --label site=fra --label tier=1");
    expect(code).toBe(0);
    expect(out).toMatch(/^myr_enroll_[\w-]{43}\n$/);
    expect(err).not.toContain(out.trim());
    expect((await run("tokens list enrollment")).out).toMatch(/edge .*site=fra,tier=1/);
  });
  it("reports a truncated audit log or a removed entry, with exit code 1", async () => {
    const head = /head ([0-9a-f]{64})/.exec((await run("audit verify")).out)?.[1];
    const { pool } = api.database;
    await pool.query("delete from audit where seq = (select max(seq) from audit)");
    expect((await run("audit verify")).code).toBe(0);
    const cut = await run(`audit verify --head ${head}`);
    expect([cut.code, withoutNumbers(cut.out)]).toMatchInlineSnapshot(`
      [
        1,
        "Audit log verification FAILED, after N entries: the given head is not in the chain: the log was truncated, or the head is older than database.keepAuditFor",
      ]
    `);
    for (const object of ["a", "b", "c"])
      await audit(pool, { principal: "p", action: "x", object, outcome: "accepted" }, new Date(0));
    await pool.query("delete from audit where object = 'b'");
    const removed = await run("audit verify");
    expect([removed.code, withoutNumbers(removed.out)]).toMatchInlineSnapshot(`
      [
        1,
        "Audit log verification FAILED at entry N, after N entries: an earlier entry was removed",
      ]
    `);
  });
  it("lists a session with its user, sign-in method and address, and ends it", async () => {
    const made = await insertSession(api.database.pool, {
      principal: "ana",
      role: "viewer",
      via: "oidc",
      now: api.clock.now,
      address: "192.0.2.7",
      agent: "Test/1",
    });
    const { rows } = await api.database.pool.query<{ id: string }>("select id from sessions");
    expect((await run("sessions list")).out).toMatch(new RegExp(`${rows[0]?.id} +ana +viewer +oidc +192\\.0\\.2\\.7`));
    expect((await run("sessions list")).out).not.toContain(made.secret);
    expect((await run(`sessions end ${rows[0]?.id}`)).out).toEqual(mentioning("ana"));
    expect((await run(`sessions end ${rows[0]?.id}`)).code).toBe(1);
  });
  it("reports which audit log entry was changed, with exit code 1", async () => {
    await api.database.pool.query("update audit set principal = 'mallory' where seq = (select min(seq) from audit)");
    const { code, out } = await run("audit verify");
    expect([code, withoutNumbers(out)]).toMatchInlineSnapshot(`
      [
        1,
        "Audit log verification FAILED at entry N, after N entries: the entry was changed after it was written",
      ]
    `);
  });
  it("fails for a forged prune entry, and says how to acknowledge a real one", async () => {
    const { pool } = api.database;
    await audit(pool, { principal: "p", action: "x", object: "d", outcome: "accepted" }, new Date(0));
    const { rows } = await pool.query("select seq, encode(hash, 'hex') as hash from audit order by seq desc limit 1");
    const detail = { lastHash: rows[0].hash };
    await audit(pool, { ...PRUNED, principal: "system", outcome: "accepted", detail }, new Date(0));
    await pool.query("delete from audit where seq <= $1", [rows[0].seq]);
    expect(await run("audit verify")).toMatchObject({
      code: 1,
      out: mentioning("database.auditPrunedUntil", "1970-01-01T00:00:00.000Z"),
    });
  });

  it.each([
    ["agents list", { MYRIARCH_DATA: "FOLDER/empty" }, 2, "no server is configured"],
    ["agents list --server http://127.0.0.1:0", { MYRIARCH_DATA: "FOLDER/empty" }, 2, "but no token"],
    [
      "agents list --server http://other.example:1",
      { MYRIARCH_DATA: "FOLDER" },
      2,
      "the token from the quickstart is for",
    ],
    ["agents list --server ftp://x --token-file FOLDER/admin", {}, 2, "https"],
    ["agents list --server SERVER --token-file FOLDER/none", {}, 2, "FOLDER/none"],
    ["agents list --server http://127.0.0.1:1 --token-file FOLDER/admin", {}, 3, "127.0.0.1:1"],
    ["rollouts pause demo/1 --server SERVER --token-file FOLDER/viewer", {}, 1, "forbidden"],
    ["rollouts show demo/9", { MYRIARCH_DATA: "FOLDER" }, 1, "not_found"],
    ["rollouts show demo", { MYRIARCH_DATA: "FOLDER" }, 2, "FLEET/N"],
    ["tokens create api x", { MYRIARCH_DATA: "FOLDER" }, 2, "--role"],
    ["tokens create api x --role viewer --snippet", { MYRIARCH_DATA: "FOLDER" }, 2, "enrollment token"],
    ["tokens create other x", { MYRIARCH_DATA: "FOLDER" }, 2, "enrollment"],
    ["frobnicate", {}, 2, "frobnicate"],
  ] as const)("%s with the environment %j exits with %i", async (line, env, code, says) => {
    const filled = (text: string) => text.replaceAll("FOLDER", folder).replaceAll("SERVER", server);
    const environment = Object.fromEntries(Object.entries(env).map(([key, value]) => [key, filled(value)]));
    const answer = await run(filled(line.replaceAll(/FOLDER\S*/g, '"$&"')), { ...environment });
    expect(answer.err).toContain(filled(says));
    expect(answer.code).toBe(code);
  });
  it.each([
    [failure("control_conflict", { control: "approve", because: "no wave waits for an approval" }), 1],
    [failure("reason_required", { action: "abort" }), 1],
    [failure("control_unanswered", { control: "retry" }), 3],
  ])("says why a control was refused: %s", async (refusal, code) => {
    api.answerControl(async () => {
      throw refusal;
    });
    const answer = await run("rollouts approve demo/1");
    expect(answer.err).toContain(`${refusal.message} (${refusal.code}, request`);
    expect(answer.code).toBe(code);
  });
  it("never prints its token", async () => {
    const all = await Promise.all(["agents list", "rollouts show demo/9", "frobnicate"].map((line) => run(line)));
    expect(JSON.stringify(all)).not.toContain(api.tokens.admin);
  });
});
