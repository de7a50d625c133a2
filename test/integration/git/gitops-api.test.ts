import { createHmac } from "node:crypto";
import { afterAll, beforeAll, beforeEach, describe, expect, test, onTestFinished, vi } from "vitest";
import { gitopsRoutes } from "../../../src/api/routes/gitops/gitops.ts";
import { gitopsWebhookRoutes } from "../../../src/api/routes/gitops/gitops-webhook.ts";
import { readGitopsState } from "../../../src/store/gitops/gitops.ts";
import { noteNotification } from "../../../src/store/notify/notifications.ts";
import type { Pool } from "../../../src/store/database.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";
import { insertSnapshot } from "../../support/rows/api-rows.ts";

const SECRET = "planted-webhook-secret";
let api: TestApi;
let pool: Pool;
let secret: string | undefined = SECRET;
let poked: string[] = [];
let isTemporalAway = false;

beforeAll(async () => {
  const deps = {
    get pool() {
      return pool;
    },
    now: () => new Date("2026-11-29T02:00:00Z"),
    poke: async (cause: string) => {
      if (isTemporalAway) throw new Error("unavailable");
      poked.push(cause);
    },
    secret: async () => secret,
    perMinute: 60,
  };
  api = await createTestApi({ guarded: () => [gitopsRoutes(deps)], ownCredential: [gitopsWebhookRoutes(deps)] });
  pool = api.database.pool;
});
afterAll(() => api.close());
beforeEach(async () => {
  await pool.query("update gitops_state set delivery_at = null");
  secret = SECRET;
  poked = [];
  isTemporalAway = false;
});

const sign = (body: string, key = SECRET): string => `sha256=${createHmac("sha256", key).update(body).digest("hex")}`;
let sender = 0;
/** Sends each delivery from a new address, so that one test's refusals do not throttle another test. */
const deliver = (headers: Record<string, string | string[]>, payload: string | Buffer = "{}") =>
  api.app.inject({
    method: "POST",
    url: "/api/v1/gitops/webhook",
    remoteAddress: `10.0.0.${(sender += 1) % 250}`,
    headers: { "content-type": "application/json", ...headers },
    payload,
  });

describe("webhook", () => {
  test("GitLab's token and GitHub's signature over the raw bytes each wake the sync at once [G36][G37]", async () => {
    const body = '{"ref": "refs/heads/main",  "odd": "\u00fc"}';
    expect((await deliver({ "x-gitlab-token": SECRET })).statusCode).toBe(202);
    expect((await deliver({ "x-hub-signature-256": sign(body) }, body)).statusCode).toBe(202);
    expect((await deliver({ "x-hub-signature-256": sign(body), "x-gitlab-token": SECRET }, body)).json()).toMatchObject(
      { accepted: true, note: "starts now" },
    );
    expect(poked).toEqual(["webhook", "webhook", "webhook"]);
    expect((await readGitopsState(pool)).deliveryAt).not.toBeNull();
  });

  const right = sign("{}");
  const refused: [string, Record<string, string | string[]>][] = [
    ["no header at all", {}],
    ["a signature that is too short", { "x-hub-signature-256": "sha256=abc" }],
    ["an empty signature", { "x-hub-signature-256": "" }],
    ["a signature one digit too long", { "x-hub-signature-256": `${right}0` }],
    ["a signature without its algorithm", { "x-hub-signature-256": right.slice("sha256=".length) }],
    ["a signature that says SHA-1", { "x-hub-signature-256": right.replace("sha256", "sha1") }],
    ["a signature of the right length that is not hex", { "x-hub-signature-256": `sha256=${"z".repeat(64)}` }],
    ["a signature with another secret", { "x-hub-signature-256": sign("{}", "other") }],
    ["a signature of another body", { "x-hub-signature-256": sign("{ }") }],
    ["the header twice, both right", { "x-hub-signature-256": [right, right] }],
    ["the header twice, one right", { "x-hub-signature-256": [right, sign("{}", "other")] }],
    ["two signatures in one header", { "x-hub-signature-256": `${right}, ${right}` }],
    ["SHA-1 only", { "x-hub-signature": `sha1=${createHmac("sha1", SECRET).update("{}").digest("hex")}` }],
    ["a wrong token", { "x-gitlab-token": "nope" }],
    ["an empty token", { "x-gitlab-token": "" }],
    ["a truncated token", { "x-gitlab-token": SECRET.slice(0, -1) }],
    ["a token with an extra character", { "x-gitlab-token": `${SECRET}x` }],
    ["the token twice, both right", { "x-gitlab-token": [SECRET, SECRET] }],
    ["two tokens in one header", { "x-gitlab-token": `${SECRET}, ${SECRET}` }],
    ["a wrong token beside a right signature", { "x-gitlab-token": "nope", "x-hub-signature-256": right }],
    ["a wrong signature beside a right token", { "x-gitlab-token": SECRET, "x-hub-signature-256": sign("{ }") }],
    ["a malformed signature beside a right token", { "x-gitlab-token": SECRET, "x-hub-signature-256": "sha256=abc" }],
    ["both wrong", { "x-gitlab-token": "nope", "x-hub-signature-256": sign("{ }") }],
    ["an API token of an admin", {}],
  ];
  test.each(refused)(
    "a delivery with %s gets 401 without a stack trace, and starts no sync [G37]",
    async (what, headers) => {
      const more = what.includes("admin") ? api.as.admin : {};
      const answer = await deliver({ ...headers, ...more });
      expect(answer.statusCode).toBe(401);
      expect(answer.json()).toMatchObject({ code: "unauthenticated" });
      expect(answer.body).not.toMatch(/ at .*\.ts|planted/);
      expect(poked).toEqual([]);
      expect((await readGitopsState(pool)).deliveryAt).toBeNull();
    },
  );

  const NOW_S = Date.parse("2026-11-29T02:00:00Z") / 1_000;
  const KEY = Buffer.alloc(32, 0xfb);
  const SIGNING_TOKEN = `whsec_${KEY.toString("base64")}`;
  /** The headers with which GitLab signs the body `{}` when it has a signing token. */
  const standard = (id: string, timeS = NOW_S, key: Buffer = KEY) => ({
    "webhook-id": id,
    "webhook-timestamp": String(timeS),
    "webhook-signature": `v1,${createHmac("sha256", key).update(`${id}.${timeS}.{}`).digest("base64")}`,
  });
  const basic = (pair: string) => ({ authorization: `Basic ${Buffer.from(pair).toString("base64")}` });

  test.each<[string, number, Record<string, string | string[]>]>([
    ["Bitbucket's signature", 202, { "x-hub-signature": right }],
    ["Bitbucket's signature of another body", 401, { "x-hub-signature": sign("{ }") }],
    ["Bitbucket's signature twice", 401, { "x-hub-signature": [right, right] }],
    ["Azure DevOps", 202, { ...basic(`ado:${SECRET}`), "content-type": "application/json; charset=utf-8" }],
    ["Basic without a user name", 202, basic(`:${SECRET}`)],
    ["Basic with another password", 401, basic(`ado:${SECRET}x`)],
    ["Basic with the secret as the user name", 401, basic(`${SECRET}:`)],
    ["Basic without a colon", 401, basic(SECRET)],
    ["Basic that is not base64", 401, { authorization: "Basic a" }],
    ["a proxy's Basic credentials beside a valid signature", 202, { ...basic("a:b"), "x-hub-signature-256": right }],
    [
      "an unknown signing token beside a valid token",
      202,
      { ...standard("a", NOW_S, Buffer.from("x")), "x-gitlab-token": SECRET },
    ],
    ["a signing token", 202, standard("b")],
    ["a signing token beside an unknown token", 202, { ...standard("c"), "x-gitlab-token": "old" }],
    [
      "one valid signature of three",
      202,
      { ...standard("d"), "webhook-signature": `v2,x v1,AAAA ${standard("d")["webhook-signature"]}` },
    ],
    ["a timestamp five minutes old", 202, standard("e", NOW_S - 300)],
    ["an older timestamp", 401, standard("f", NOW_S - 301)],
    ["a timestamp in the future", 401, standard("g", NOW_S + 301)],
    [
      "an old signature with a new timestamp",
      401,
      { ...standard("h", NOW_S - 900), "webhook-timestamp": String(NOW_S) },
    ],
    ["a signature for another id", 401, { ...standard("i"), "webhook-id": "j" }],
    ["a signature with another key", 401, standard("k", NOW_S, Buffer.alloc(32))],
  ])("a delivery authenticated by %s gets %i", async (_, status, headers) => {
    secret = `${SECRET}\naccept: ${SIGNING_TOKEN}`;
    expect((await deliver(headers)).statusCode).toBe(status);
    expect(poked).toHaveLength(status === 202 ? 1 : 0);
  });

  test("a signed delivery counts once and only for its body; a redelivery has a new timestamp", async () => {
    secret = SIGNING_TOKEN;
    expect((await deliver(standard("once"), "{ }")).statusCode).toBe(401);
    const twice = await Promise.all([deliver(standard("once")), deliver(standard("once"))]);
    expect(twice.map(({ statusCode }) => statusCode).toSorted((a, b) => a - b)).toEqual([202, 401]);
    expect((await deliver(standard("once", NOW_S + 1))).statusCode).toBe(202);
  });

  test("a signing token without a key accepts nothing", async () => {
    secret = "whsec_";
    expect((await deliver(standard("empty", NOW_S, Buffer.alloc(0)))).statusCode).toBe(401);
  });

  test("ignores the case of hex digits and header names, and a wrong SHA-1 beside a valid signature", async () => {
    const upper = `sha256=${sign("{}").slice("sha256=".length).toUpperCase()}`;
    expect((await deliver({ "x-hub-signature-256": upper })).statusCode).toBe(202);
    expect((await deliver({ "X-Hub-Signature-256": right, "x-hub-signature": "sha1=00" })).statusCode).toBe(202);
  });

  test("verifies the signature over the raw bytes, including whitespace and invalid UTF-8 [G37]", async () => {
    const spaced = '{ "a":1 }';
    expect((await deliver({ "x-hub-signature-256": sign('{"a":1}') }, spaced)).statusCode).toBe(401);
    expect((await deliver({ "x-hub-signature-256": sign(spaced) }, spaced)).statusCode).toBe(202);
    const odd = Buffer.from([0x22, 0xff, 0xfe, 0x22]);
    const hex = createHmac("sha256", SECRET).update(odd).digest("hex");
    expect((await deliver({ "x-hub-signature-256": `sha256=${hex}` }, odd)).statusCode).toBe(202);
  });

  test("a rotated secret applies to the next delivery, without a restart", async () => {
    expect((await deliver({ "x-gitlab-token": "rotated-webhook-secret" })).statusCode).toBe(401);
    secret = "rotated-webhook-secret\n";
    expect((await deliver({ "x-gitlab-token": "rotated-webhook-secret" })).statusCode).toBe(202);
    expect((await deliver({ "x-gitlab-token": SECRET })).statusCode).toBe(401);
  });

  test.each<[string, Record<string, string>, string | Buffer]>([
    ["an empty token", { "x-gitlab-token": "" }, "{}"],
    ["no header", {}, "{}"],
    ["another content type", { "content-type": "text/plain" }, "x"],
    ["a large body", {}, Buffer.alloc(1024 ** 2 + 1, 32)],
  ])("without a configured secret, a delivery with %s gets 404", async (_, headers, body) => {
    for (const none of [undefined, "", " \n"]) {
      secret = none;
      const answer = await deliver(headers, body);
      expect([answer.statusCode, answer.json<{ code: string }>().code]).toEqual([404, "webhook_not_configured"]);
    }
  });

  test("an unauthenticated client gets 401 before 413 or 415", async () => {
    expect((await deliver({}, Buffer.alloc(1024 ** 2 + 1, 32))).statusCode).toBe(401);
    expect((await deliver({ "content-type": "text/plain" }, "x")).statusCode).toBe(401);
  });

  test("a body over 1 MiB gets 413, and a body that is not JSON gets 415", async () => {
    const big = Buffer.alloc(1024 ** 2 + 1, 32);
    expect((await deliver({ "x-gitlab-token": SECRET }, big)).statusCode).toBe(413);
    expect((await deliver({ "x-gitlab-token": SECRET, "content-type": "text/plain" }, "x")).statusCode).toBe(415);
    expect(
      (await deliver({ "x-gitlab-token": SECRET, "content-type": "application/x-www-form-urlencoded" }, "payload=x"))
        .statusCode,
    ).toBe(415);
    expect((await deliver({ "x-gitlab-token": SECRET }, '{"ref": ')).statusCode).toBe(415);
    expect((await deliver({ "x-hub-signature-256": sign("payload=x") }, "payload=x")).statusCode).toBe(415);
    expect(poked).toEqual([]);
  });

  test("during a Temporal outage a delivery is stored and acknowledged", async () => {
    isTemporalAway = true;
    await pool.query("update gitops_state set delivery_at = null");
    const answer = await deliver({ "x-gitlab-token": SECRET });
    expect(answer.statusCode).toBe(202);
    expect(answer.json<{ note: string }>().note).toContain("Temporal");
    expect((await readGitopsState(pool)).deliveryAt).not.toBeNull();
  });

  test("refusals are audited, without the secret, and limited per address", async () => {
    const statuses: number[] = [];
    for (let i = 0; i < 22; i += 1) {
      const answer = await api.app.inject({
        method: "POST",
        url: "/api/v1/gitops/webhook",
        remoteAddress: "10.9.9.9",
        headers: { "content-type": "application/json", "x-gitlab-token": "guess" },
        payload: "{}",
      });
      statuses.push(answer.statusCode);
    }
    expect(statuses.slice(0, 20).every((status) => status === 401)).toBe(true);
    expect(statuses.slice(20)).toEqual([429, 429]);
    const { rows } = await pool.query("select outcome, code from audit where action = 'gitops.webhook' limit 1");
    expect(rows).toEqual([{ outcome: "refused", code: "unauthenticated" }]);
    expect(api.log.join("\n")).not.toContain("planted-webhook");
  });

  test("a delivery over the rate limit gets 429 with Retry-After [G38]", async () => {
    // The minute in which deliveries are counted began in an earlier test, and must not end in this one.
    vi.useFakeTimers({ toFake: ["Date"] });
    onTestFinished(() => void vi.useRealTimers());
    const statuses: number[] = [];
    for (let i = 0; i < 70; i += 1) statuses.push((await deliver({ "x-gitlab-token": SECRET })).statusCode);
    expect(statuses).toContain(202);
    expect(statuses.at(-1)).toBe(429);
    expect((await deliver({ "x-gitlab-token": SECRET })).headers["retry-after"]).toMatch(/^\d+$/);
  });
});

describe("status, issues, sync", () => {
  test("each needs a credential; sync needs an operator", async () => {
    for (const url of ["/api/v1/gitops/status", "/api/v1/gitops/issues"]) {
      expect((await api.app.inject({ url })).statusCode).toBe(401);
      expect((await api.app.inject({ url, headers: api.as.viewer })).statusCode).toBe(200);
    }
    const sync = { method: "POST" as const, url: "/api/v1/gitops/sync" };
    expect((await api.app.inject({ ...sync, headers: api.as.viewer })).statusCode).toBe(403);
    expect(poked).toEqual([]);
    const answer = await api.app.inject({ ...sync, headers: api.as.operator });
    expect([answer.statusCode, poked.length]).toEqual([202, 1]);
    const { rows } = await pool.query("select outcome from audit where action = 'gitops.sync'");
    expect(rows).toEqual([{ outcome: "accepted" }]);
  });

  test("the status shows the applied commit, its age, and a rejected revision's issues with file and line [G44]", async () => {
    await insertSnapshot(pool);
    const issue = {
      code: "unknown_field",
      severity: "error",
      file: "fleets/demo.yaml",
      line: 7,
      column: 3,
      path: "spec.blueprnt",
      message: "no",
      hint: "did you mean blueprint?",
    };
    await pool.query("insert into gitops_issues (commit, n, issue) values ('c2', 1, $1)", [JSON.stringify(issue)]);
    await pool.query(
      `update gitops_state set state = 'error', error_code = 'invalid_revision', error_message = 'refused', seen_commit = 'c2',
         rejected_commit = 'c2', applied_at = '2026-11-29T01:59:00Z', checked_at = '2026-11-29T02:00:00Z'`,
    );
    const status = (await api.app.inject({ url: "/api/v1/gitops/status", headers: api.as.viewer })).json<object>();
    expect(status).toMatchObject({
      state: "error",
      error: { code: "invalid_revision" },
      appliedCommit: "c1",
      seenCommit: "c2",
      appliedAgeS: 60,
      author: "kim",
      objects: { Fleet: 1, Blueprint: 0 },
      issues: [issue],
      issuesCommit: "c2",
    });
    const issues = (await api.app.inject({ url: "/api/v1/gitops/issues", headers: api.as.viewer })).json<object>();
    expect(issues).toMatchObject({ commit: "c2", items: [{ ...issue, n: 1, excerpt: null }], next: null, matching: 1 });
  });
});

describe("notifications", () => {
  const page = async (query = "") =>
    (await api.app.inject({ url: `/api/v1/notifications${query}`, headers: api.as.viewer })).json<{
      items: { id: string; kind: string; data: object; deliveredAt: string | null }[];
      next: string | null;
    }>();

  test("are paged newest first for a viewer, with one entry per event", async () => {
    expect((await api.app.inject({ url: "/api/v1/notifications" })).statusCode).toBe(401);
    const at = new Date("2026-11-29T02:00:00Z");
    const note = (n: number) =>
      noteNotification(pool, {
        key: `k:${n}`,
        kind: n === 2 ? "copy_corrupt" : "invalid_revision",
        at,
        data: { n } as never, // the content does not matter here
      });
    expect(await Promise.all([note(1), note(1), note(1)])).toContain(true);
    expect([await note(1), await note(2), await note(3)]).toEqual([false, true, true]);
    const first = await page("?limit=2");
    expect(first.items.map(({ data }) => data)).toEqual([{ n: 3 }, { n: 2 }]);
    expect(first.items[0]).toMatchObject({ at: at.toISOString(), deliveredAt: null });
    const second = await page(`?limit=2&cursor=${first.next}`);
    expect([second.items.map(({ data }) => data), second.next]).toEqual([[{ n: 1 }], null]);
    expect((await page("?kind=copy_corrupt")).items).toHaveLength(1);
    expect((await api.app.inject({ url: "/api/v1/notifications?cursor=x", headers: api.as.viewer })).statusCode).toBe(
      400,
    );
    const openapi = (await api.app.inject({ url: "/api/v1/openapi.json" })).json<{ paths: object }>();
    expect(openapi.paths).toHaveProperty(["/api/v1/notifications"]);
  });
});
