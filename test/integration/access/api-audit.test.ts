import { createHash } from "node:crypto";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { verifyAudit } from "../../../src/store/auth/audit-read.ts";
import { appendAudits, audit, canonicalRow, PRUNED, type AuditEntry } from "../../../src/store/auth/audit.ts";
import { transaction } from "../../../src/store/database.ts";
import { createToken, sessionOf } from "../../support/fleet-tokens.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";

let api: TestApi;
beforeAll(async () => {
  api = await createTestApi();
});
afterAll(() => api.close());
beforeEach(async () => {
  await api.database.pool.query(
    `truncate audit, audit_fleets, freezes, sessions restart identity; delete from api_tokens where owner = 'ana'`,
  );
  for (let i = 1; i <= 5; i++)
    await audit(
      api.database.pool,
      {
        principal: `p${i}`,
        action: "rollouts.pause",
        object: "demo/1",
        outcome: "accepted",
        detail: { z: i, a: { d: 1, c: [2] } },
      },
      new Date(Date.UTC(2026, 10, 29, 2, i)),
    );
});

const verify = async (head = "") =>
  (
    await api.app.inject({ url: `/api/v1/audit/verify${head === "" ? "" : `?head=${head}`}`, headers: api.as.viewer })
  ).json<Record<string, unknown>>();
const spoil = (sql: string) => api.database.pool.query(sql);

describe("the audit chain", () => {
  it("verifies when unchanged, and reports its head", async () => {
    expect(await verify()).toMatchObject({
      ok: true,
      rows: 5,
      head: { seq: "5", hash: expect.stringMatching(/^[0-9a-f]{64}$/) },
      firstBad: null,
    });
  });
  it.each([
    ["a changed principal", "update audit set principal = 'mallory' where seq = 3", { seq: "3", because: "changed" }],
    ["a changed detail", `update audit set detail = '{"z": 9}' where seq = 2`, { seq: "2", because: "changed" }],
    [
      "a refusal made to look accepted",
      "update audit set outcome = 'refused' where seq = 4",
      { seq: "4", because: "changed" },
    ],
    [
      "a changed time",
      "update audit set at = at + interval '1 second' where seq = 5",
      { seq: "5", because: "changed" },
    ],
    ["a removed row", "delete from audit where seq = 3", { seq: "4", because: "missing_before" }],
    ["a removed beginning", "delete from audit where seq <= 2", { seq: "3", because: "missing_before" }],
    [
      "a row with hashes of its own",
      "update audit set hash = sha256('x') where seq = 3",
      { seq: "3", because: "changed" },
    ],
  ])("fails verification with %s [V31]", async (_what, sql, firstBad) => {
    await spoil(sql);
    expect(await verify()).toMatchObject({ ok: false, firstBad });
  });
  it("detects truncation against a recorded head [V31]", async () => {
    const { head } = (await verify()) as { head: { hash: string } };
    await spoil("delete from audit where seq >= 4");
    expect(await verify()).toMatchObject({ ok: true, rows: 3 });
    expect(await verify(head.hash)).toMatchObject({ ok: false, firstBad: { seq: null, because: "head_not_found" } });
  });
  it("fails for a removed beginning whatever the prune entry claims, and accepts no pruned head", async () => {
    const { pool } = api.database;
    const { rows } = await pool.query<{ hash: string }>("select encode(hash, 'hex') as hash from audit order by seq");
    const [lastHash, head] = [rows[2]?.hash, rows[4]?.hash];
    expect(await verify(head)).not.toHaveProperty("pruned");
    await spoil("delete from audit where seq <= 3");
    const detail = { deleted: 0, before: new Date(0), lastHash };
    await audit(pool, { ...PRUNED, principal: "system", outcome: "accepted", detail }, new Date(0));
    expect(await verify(head)).toMatchObject({ ok: false, pruned: { rows: 3, until: "2026-11-29T02:04:00.000Z" } });
    expect(await verify(lastHash)).toMatchObject({ ok: false, firstBad: { because: "head_not_found" } });
  });
  it("is checked over more rows than one page", async () => {
    const { pool } = api.database;
    const entry = { principal: "p", action: "a", outcome: "accepted" } as const;
    const entries = Array.from({ length: 2_100 }, (_, i) => ({ ...entry, object: String(i) }));
    await transaction(pool, (tx) => appendAudits(tx, entries, new Date(0)));
    expect(await verifyAudit(pool, { now: new Date() })).toMatchObject({ ok: true, rows: 2_105 });
  });
});

describe("the API token of an audited request", () => {
  const get = (path: string) => api.app.inject({ url: `/api/v1${path}`, headers: api.as.viewer });
  const post = (path: string, headers: Record<string, string>, payload: object = {}) =>
    api.app.inject({ method: "POST", url: `/api/v1${path}`, headers, payload });
  const create = () => createToken(api, "api", { name: "laptop", role: "operator", owner: "ana" });

  it("is recorded for changes and refusals, also when it is used through a session", async () => {
    const { id, headers } = await create();
    for (const as of [headers, await sessionOf(api, headers)]) {
      await post("/freezes", as, { reason: "incident" });
      await post("/tokens/api", as);
      await post("/freezes", as, { reason: 7 });
    }
    const codes = ["invalid_request", "forbidden", null, "invalid_request", "forbidden", null, null];
    for (const filter of ["principal=ana", "token=laptop", `token=${id}`])
      expect((await get(`/audit?${filter}`)).json()).toMatchObject({
        items: codes.map((code) => ({ principal: "ana", token: { id, name: "laptop" }, code })),
      });
    expect((await get("/audit?principal=p1")).json()).toMatchObject({ items: [{ token: null }] });
  });

  it("does not let its session open another session", async () => {
    expect((await post("/session", await sessionOf(api, (await create()).headers))).statusCode).toBe(400);
  });

  it("is covered by the hash, which can be recomputed from the export's existing fields", async () => {
    const { id, headers } = await create();
    await post("/freezes", headers, { reason: "incident" });
    const last = (await get("/audit/export")).body.trim().split("\n").at(-1) ?? "";
    const { token, ...row } = JSON.parse(last) as AuditEntry & { at: string; prevHash: string; hash: string };
    expect(token).toEqual({ id, name: "laptop" });
    const hash = createHash("sha256")
      .update(row.prevHash, "hex")
      .update(canonicalRow(new Date(row.at), row));
    expect(hash.digest("hex")).toBe(row.hash);
    await spoil("update audit set detail = detail - 'apiToken' where principal = 'ana'");
    expect(await verify()).toMatchObject({ ok: false, firstBad: { because: "changed" } });
  });
});

describe("the audit list", () => {
  it("has the newest first and pages without a gap", async () => {
    const seen: string[] = [];
    let next: string | null = "";
    while (next !== null) {
      const answer: { body: string } = await api.app.inject({
        url: `/api/v1/audit?limit=2${next === "" ? "" : `&cursor=${next}`}`,
        headers: api.as.viewer,
      });
      const body = JSON.parse(answer.body) as { items: { principal: string }[]; next: string | null };
      seen.push(...body.items.map(({ principal }) => principal));
      next = body.next;
    }
    expect(seen).toEqual(["p5", "p4", "p3", "p2", "p1"]);
  });
  it.each([
    ["principal=p2", ["p2"]],
    ["outcome=refused", []],
    ["object=demo/1&action=rollouts.pause&limit=1", ["p5"]],
  ])("is filtered by %s", async (query, principals) => {
    const { items } = (await api.app.inject({ url: `/api/v1/audit?${query}`, headers: api.as.viewer })).json<{
      items: { principal: string }[];
    }>();
    expect(items.map(({ principal }) => principal)).toEqual(principals);
  });
});
