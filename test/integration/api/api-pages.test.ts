/** The API routes behind the overview, search, Git and fleet pages. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { z } from "zod";
import type { appliedCommits, gitopsIssues } from "../../../src/domain/api-schemas/gitops.ts";
import type { gitObjects } from "../../../src/domain/api-schemas/gitops-objects.ts";
import type { overview, searchResult } from "../../../src/domain/api-schemas/overview.ts";
import type { renderPreview } from "../../../src/domain/api-schemas/fleet.ts";
import type { rolloutPage } from "../../../src/domain/api-schemas/rollout.ts";
import { gitopsRoutes } from "../../../src/api/routes/gitops/gitops.ts";
import { saveValidated } from "../../../src/store/gitops/gitops.ts";
import { transaction } from "../../../src/store/database.ts";
import { depotSilent } from "../../../src/store/depot/depots.ts";
import { insertEverything } from "../../support/rows/api-data.ts";
import { HOSTS } from "../../support/rows/api-rows.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";
import { mentioning } from "../../support/mentioning.ts";

let api: TestApi;
beforeAll(async () => {
  api = await createTestApi({
    guarded: (pool) => [gitopsRoutes({ pool, now: () => new Date(), poke: async () => undefined })],
  });
  await insertEverything(api.database.pool);
});
afterAll(() => api.close());

const ask = (url: string, headers: Record<string, string> = {}) =>
  api.app.inject({ url: `/api/v1${url}`, headers: { ...api.as.viewer, ...headers } });
async function read<T>(url: string): Promise<T> {
  const answer = await ask(url);
  expect(answer.statusCode, answer.body).toBe(200);
  return answer.json<T>();
}

describe("the overview", () => {
  it("returns attention items, active work and counts in one call", async () => {
    const { pool } = api.database;
    const held = { n: 1, wantedKey: "k1", because: "ana aborted #1", at: "2026-11-28T02:00:00.000Z" };
    await pool.query("insert into fleets (name, held) values ('dmz', $1)", [JSON.stringify(held)]);
    await pool.query("insert into replication_words (sha256, word, since) values ($1, 'lost', now())", [
      Buffer.alloc(32, 7),
    ]);
    // A depot that has not been contacted yet is not unreachable.
    expect((await read<z.output<typeof overview>>("/overview")).needsTotal).toBe(4);
    await depotSilent(pool, "depot-1", "timeout");
    const it = await read<z.output<typeof overview>>("/overview");
    expect(it.needs.map(({ kind, subject }) => `${kind} ${subject}`)).toEqual([
      "artifact_lost otelcol-contrib 0.162.0 linux_amd64",
      "approval demo/1",
      "git_error git",
      "held dmz",
      "depot_silent depot-1",
    ]);
    expect(it).toMatchObject({ needsTotal: 5, activeTotal: 1, active: [{ fleet: "demo", n: 1 }], fleets: 1 });
    expect(it.counts.collectors).toBe(102);
    await pool.query("update rollouts set state = 'paused', reason = 'paused by ana'");
    const paused = await read<z.output<typeof overview>>("/overview");
    expect(paused.needs).toContainEqual(
      expect.objectContaining({ kind: "rollout_paused", says: "paused: paused by ana", fleet: "demo", n: 1 }),
    );
    await pool.query("update rollouts set state = 'waiting_approval', reason = 'wave rest waits'");
  });

  it("counts the first installs that need an operator, and no others", async () => {
    const { pool } = api.database;
    const stalled = async () => (await read<z.output<typeof overview>>("/overview")).firstInstalls;
    await pool.query(
      "insert into first_installs (updater, fleet_reason, state, message, since) values ($1, '', 'no_fleet', '', $2)",
      [HOSTS.edgeUpdater, api.clock.now],
    );
    expect(await stalled()).toMatchObject([{ state: "no_fleet", hosts: 1, since: api.clock.now.toISOString() }]);
    await pool.query("update first_installs set state = 'installing'");
    expect(await stalled()).toEqual([]);
    await pool.query("delete from first_installs");
  });
});

describe("search", () => {
  const find = async (q: string) => {
    const { items, more } = await read<z.output<typeof searchResult>>(`/search?q=${encodeURIComponent(q)}&limit=3`);
    return { found: items.map(({ kind, id }) => `${kind} ${id}`), titles: items.map(({ title }) => title), more };
  };
  it.each([
    ["demo", ["fleet demo", "rollout demo/1"]],
    ["DEMO/1", ["rollout demo/1"]],
    ["demo #1", ["rollout demo/1"]],
    [HOSTS.edge, [`host ${HOSTS.edge}`]],
    ["depot", ["depot depot-1"]],
    ["otelcol-contrib 0.16", ["release otelcol-contrib/0.162.0"]],
    ["v0.162.0", ["release otelcol-contrib/0.162.0"]],
    ["c1", ["commit c1"]],
    ["to 0.162", ["commit c1"]],
    ["nothing-of-this", []],
    ["%", []],
    ["_", []],
    ["\\", []],
  ])("returns the expected matches for %s", async (q, found) => {
    expect(await find(q)).toMatchObject({ found, more: [] });
  });
  it("ranks prefixes before substrings, limits results, and flags truncation", async () => {
    expect((await find("us-web")).titles).toEqual(["us-web-000000", "us-web-000001", "us-web-000002"]);
    expect((await find("us-web")).more).toEqual(["host"]);
    expect((await find("000099")).titles).toEqual(["us-web-000099"]);
    expect((await find("EDGE-1")).found).toEqual([`host ${HOSTS.edge}`, `host ${HOSTS.edgeUpdater}`]);
  });
  it.each(["?q=", "?q=%20", "", "?q=a&limit=51", `?q=${"x".repeat(201)}`])(
    "refuses the query string %s",
    async (query) => {
      expect((await ask(`/search${query}`)).statusCode).toBe(400);
    },
  );
});

describe("Git validation issues", () => {
  it("include source excerpts and facet counts, and can be filtered and paged", async () => {
    const issue = (n: number, severity: "error" | "warning") => ({
      code: "unknown_field" as const,
      severity,
      file: n < 3 ? "fleets/demo.yaml" : "fleets/core.yaml",
      line: n,
      column: 1,
      path: "spec",
      message: `issue ${n}`,
    });
    const issues = [issue(1, "error"), issue(2, "warning"), issue(3, "error")];
    const judged = { commit: "c2", author: "lee", subject: "x", at: new Date(), issues, objects: undefined };
    const stored = { first: 1, lines: ["prioritty: 5"], isMasked: true };
    await transaction(api.database.pool, (tx) => saveValidated(tx, { ...judged, excerpts: [stored, null] }));
    const all = await read<z.output<typeof gitopsIssues>>("/gitops/issues");
    expect(all).toMatchObject({
      commit: "c2",
      matching: 3,
      next: null,
      facets: { severity: { error: 2, warning: 1 }, file: { "fleets/demo.yaml": 2 } },
    });
    expect(all.items.map(({ excerpt }) => excerpt)).toEqual([{ first: 1, lines: ["prioritty: 5"] }, null, null]);
    const first = await read<z.output<typeof gitopsIssues>>("/gitops/issues?severity=error&limit=1");
    expect([first.items.map(({ line }) => line), first.matching, first.next]).toEqual([[1], 2, "1"]);
    const second = await read<z.output<typeof gitopsIssues>>("/gitops/issues?severity=error&limit=1&cursor=1");
    expect([second.items.map(({ line }) => line), second.next]).toEqual([[3], null]);
  });
});

describe("Git commits", () => {
  it("that were applied are paged newest first; the status names the head's author", async () => {
    const { pool } = api.database;
    await pool.query(
      `insert into snapshots (commit, generation, applied_at, author, subject, objects, change)
       values ('c0', 0, '2026-11-01T00:00:00Z', 'lee', 'first', '[]', '{"added": ["Fleet/demo"], "changed": [], "removed": []}')`,
    );
    const first = await read<z.output<typeof appliedCommits>>("/gitops/commits?limit=1");
    expect(first).toMatchObject({ items: [{ commit: "c1", inForce: true, author: "kim", objects: 2, change: null }] });
    const second = await read<z.output<typeof appliedCommits>>(`/gitops/commits?limit=1&cursor=${first.next}`);
    expect(second).toMatchObject({
      items: [{ commit: "c0", inForce: false, change: { added: 1, changed: 0, removed: 0 } }],
      next: null,
    });
    expect(await read("/gitops/status")).toMatchObject({ head: { author: "kim", subject: "to 0.162.0" } });
    await pool.query("delete from snapshots where commit = 'c0'");
  });
});

describe("Git objects", () => {
  it("are listed with commit, file and line, and counted by kind", async () => {
    const it = await read<z.output<typeof gitObjects>>("/gitops/objects?kind=Fleet");
    expect(it).toMatchObject({
      commit: "c1",
      next: null,
      kinds: { Fleet: 1, Blueprint: 1, Inventory: 0 },
      items: [
        { kind: "Fleet", name: "demo", commit: "c1", file: "fleets/demo.yaml", line: 1, description: "the demo" },
      ],
    });
  });
  it("are paged over all kinds", async () => {
    const first = await read<z.output<typeof gitObjects>>("/gitops/objects?limit=1");
    expect(first.items.map(({ name }) => name)).toEqual(["base"]);
    const second = await read<z.output<typeof gitObjects>>(`/gitops/objects?limit=1&cursor=${first.next}`);
    expect([second.items.map(({ name }) => name), second.next]).toEqual([["demo"], null]);
  });
  it("name what they use and what uses them, and show no secret", async () => {
    expect(await read("/gitops/objects/Fleet/demo")).toMatchObject({
      uses: [{ kind: "Blueprint", name: "base", file: "blueprints/base.yaml", line: 3 }],
      usedBy: [],
    });
    const blueprint = await ask("/gitops/objects/Blueprint/base");
    expect(blueprint.json()).toMatchObject({ usedBy: [{ kind: "Fleet", name: "demo" }] });
    expect(blueprint.body).not.toContain("planted-git-secret");
  });
  it.each(["/gitops/objects/Fleet/none", "/gitops/objects/Executor/demo"])("answer 404 for %s", async (url) => {
    expect((await ask(url)).statusCode).toBe(404);
  });
  it.each(["/gitops/objects/Nonsense/demo", "/gitops/objects?kind=fleet", "/gitops/objects?cursor=x"])(
    "%s is refused",
    async (url) => {
      expect((await ask(url)).statusCode).toBe(400);
    },
  );
});

describe("a fleet", () => {
  it("reports the configurations in use, and counts offline and drifted hosts", async () => {
    const { pool } = api.database;
    const hash = Buffer.alloc(32, 1);
    await pool.query("insert into configs (hash, body) values ($1, 'receivers: {}\n')", [hash]);
    await pool.query(
      "update agents set remote_config_hash = $1, remote_config_status = 1, drift = '{a}' where uid = $2",
      [hash, HOSTS.edge],
    );
    await pool.query("update wanted set config_hash = $1 where host = $2", [hash, HOSTS.edge]);
    expect(await read("/fleets/demo")).toMatchObject({
      agents: 2,
      offline: 1,
      drift: 1,
      configurationKinds: 2,
      configurations: expect.arrayContaining([
        { hash: hash.toString("hex"), hosts: 1, wanted: 1, commit: "c1" },
        { hash: null, hosts: 1, wanted: 0, commit: null },
      ]),
    });
  });
  it("is rendered for one agent and compared with its running configuration", async () => {
    const it = await read<z.output<typeof renderPreview>>("/fleets/demo/render?agent=EDGE-1");
    expect(it).toMatchObject({
      agent: { uid: HOSTS.edge, hostName: "edge-1", fleet: "demo" },
      rendered: { commit: "c1", version: "0.162.0", note: null },
      against: { yaml: "receivers: {}\n" },
    });
    expect(it.rendered.yaml).toContain("edge-1");
    expect(it.rendered.yaml).not.toContain("planted-git-secret");
    expect(it.diff).toContain("-receivers: {}");
    expect([it.added > 0, it.removed]).toEqual([true, 1]);
  });
  it("explains why a render preview has nothing to compare with", async () => {
    expect(await read("/fleets/demo/render?agent=core-1")).toMatchObject({
      against: { yaml: null, note: mentioning("core-1") },
      diff: null,
    });
    const proven = await read("/fleets/demo/render?agent=core-1&against=proven");
    expect((proven as { against: { note: string } }).against.note).toMatchInlineSnapshot(
      `"no rollout of this fleet has succeeded yet"`,
    );
    expect(await read("/fleets/demo/render?agent=core-1&against=none")).toMatchObject({ against: null });
  });
  it.each([
    ["/fleets/none/render?agent=edge-1", 404],
    ["/fleets/demo/render?agent=nobody", 404],
    ["/fleets/demo/render", 400],
    [`/fleets/demo/render?agent=${HOSTS.edgeUpdater}`, 404],
  ])("%s answers %i", async (url, status) => {
    expect((await ask(url)).statusCode).toBe(status);
  });
});

describe("the audit log", () => {
  it("is filtered by time range", async () => {
    const all = await read<{ items: { at: string }[] }>("/audit");
    expect(all.items).toHaveLength(3);
    const last = all.items[0]?.at ?? "";
    expect((await read<{ items: unknown[] }>(`/audit?to=${last}`)).items).toHaveLength(2);
    expect((await read<{ items: unknown[] }>(`/audit?from=${last}`)).items).toHaveLength(1);
    expect((await ask("/audit?from=yesterday")).statusCode).toBe(400);
  });
  it("is exported as NDJSON, oldest first, with an unbroken hash chain", async () => {
    const answer = await ask("/audit/export");
    expect(answer.headers["content-type"]).toBe("application/x-ndjson");
    const rows = answer.body
      .trimEnd()
      .split("\n")
      .map((line) => JSON.parse(line) as { seq: string; action: string; hash: string; prevHash: string });
    expect(rows.map(({ action }) => action)).toEqual(["rollout.pause", "rollout.resume", "gitops.sync"]);
    expect(rows.slice(1).map(({ prevHash }) => prevHash)).toEqual(rows.slice(0, -1).map(({ hash }) => hash));
  });
});

describe("the list of rollouts", () => {
  it("is paged without gaps when many rollouts have the same creation time", async () => {
    const { pool } = api.database;
    await pool.query(
      `insert into rollouts (fleet, n, kind, wanted_key, commit, state, policy, created_at)
       select 'many-' || lpad(i::text, 2, '0'), 1, 'change', 'k', 'c1', 'succeeded', policy, '2026-11-01T00:00:00.000123Z'
         from generate_series(1, 7) i, rollouts where fleet = 'demo' and n = 1`,
    );
    const seen: string[] = [];
    let next: string | null = "";
    while (next !== null) {
      const cursor = next === "" ? "" : `&cursor=${next}`;
      const page: z.output<typeof rolloutPage> = await read(`/rollouts?limit=2&state=succeeded,failed${cursor}`);
      seen.push(...page.items.map(({ fleet }) => fleet));
      next = page.next;
    }
    expect(seen).toEqual(Array.from({ length: 7 }, (_, i) => `many-0${i + 1}`));
  });
});

describe("every list", () => {
  it.each(["/agents", "/fleets", "/rollouts", "/audit", "/notices", "/overview", "/gitops/objects", "/gitops/status"])(
    "%s rejects an unknown parameter with a clear message",
    async (url) => {
      const answer = await ask(`${url}?lmit=1`);
      expect(answer.statusCode).toBe(400);
      expect(answer.json<{ detail: string }>().detail).toEqual(mentioning("lmit"));
    },
  );
  it("suggests the name of a misspelled parameter, and names a repeated one", async () => {
    const { detail } = (await ask("/agents?helthy=true")).json<{ detail: string }>();
    expect(detail).toEqual(mentioning("healthy"));
    const twice = (await ask("/agents?host=a&host=b")).json<{ detail: string }>();
    expect(twice.detail).toEqual(mentioning("host", 2));
  });
  it.each(["/agents?host=%00", "/agents?host=a%00b", "/fleets/%00", "/search?q=%00", "/agents?host=%ff%fe"])(
    "rejects the invalid characters in %s with 400",
    async (url) => {
      expect((await ask(url)).statusCode).toBe(400);
    },
  );
  it.each([
    ['{"reason": "\\u0000"}', 400],
    ['{"reason": "\\ud800"}', 400],
    [`${"[".repeat(100_000)}${"]".repeat(100_000)}`, 400],
    [`{"reason": ${'{"a":'.repeat(50_000)}1${"}".repeat(50_000)}}`, 400],
    ['{"__proto__": {"a": 1}}', 400],
    ["{", 400],
    ["", 400],
  ])("answers the body %.30s with %i", async (payload, status) => {
    const headers = { ...api.as.operator, "content-type": "application/json" };
    const answer = await api.app.inject({ method: "POST", url: "/api/v1/rollouts/demo/1/pause", headers, payload });
    expect(answer.statusCode, answer.body.slice(0, 200)).toBe(status);
  });
  it("answers 304 for a matching ETag", async () => {
    for (const url of ["/overview", "/rollouts/demo/1", "/rollouts/demo/1/rows", "/rollouts/demo/1/failures"]) {
      const { headers } = await ask(url);
      expect((await ask(url, { "if-none-match": String(headers["etag"]) })).statusCode, url).toBe(304);
    }
  });
});
