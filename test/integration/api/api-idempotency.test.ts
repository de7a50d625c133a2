import { randomUUID } from "node:crypto";
import type { FastifyPluginAsync } from "fastify";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { createConfigCipher } from "../../../src/api/opamp/effective-config/encryption.ts";
import { claimCall, LEASE_MS, renewCallLease, KEPT_MS } from "../../../src/store/auth/idempotent-calls.ts";
import { hashSecret } from "../../../src/store/auth/tokens.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";

const start = new Date("2026-11-29T02:14:07.123Z");
let api: TestApi;
/** How many times the test routes ran to completion. */
let done = 0;
let begun: () => void = () => undefined;
let barrier: Promise<void> = Promise.resolve();
let fails: Error | undefined;
const slow = (): FastifyPluginAsync[] => [
  async (app) => {
    app.post("/slow", async (_request, reply) => {
      begun();
      await barrier;
      if (fails !== undefined) throw fails;
      done += 1;
      return reply.code(201).send({ done });
    });
    app.delete("/nothing-to-say", async (_request, reply) => {
      done += 1;
      return reply.code(204).send();
    });
  },
];
beforeAll(async () => {
  api = await createTestApi({ guarded: slow });
});
afterAll(() => api.close());
beforeEach(() => {
  done = 0;
  barrier = Promise.resolve();
  begun = () => undefined;
  fails = undefined;
  api.clock.now = start;
});

type Call = { key?: string; payload?: object; as?: "operator" | "admin"; url?: string; app?: TestApi["app"] };
const post = ({ key = randomUUID(), payload, as = "admin", url = "/api/v1/slow", app = api.app }: Call) =>
  app.inject({
    method: "POST",
    url,
    headers: { ...api.as[as], "idempotency-key": key },
    ...(payload !== undefined && { payload }),
  });
const newToken = (key: string, name: string) =>
  post({ key, url: "/api/v1/tokens/api", payload: { name, role: "viewer" } });
const count = async (sql: string) =>
  (await api.database.pool.query<{ n: bigint }>(`select count(*) as n from ${sql}`)).rows[0]?.n;

describe("requests with the same idempotency key and content", () => {
  it("get the same response, including its secret, and run only once", async () => {
    const key = randomUUID();
    const first = await newToken(key, "once");
    const again = await newToken(key, "once");
    expect(first.statusCode).toBe(201);
    expect([again.statusCode, again.body]).toEqual([201, first.body]);
    expect([first.headers["idempotent-replayed"], again.headers["idempotent-replayed"]]).toEqual([undefined, "true"]);
    expect(again.headers["content-type"]).toBe(first.headers["content-type"]);
    expect(again.headers["cache-control"]).toBe("no-store");
    expect(await count("api_tokens where name = 'once'")).toBe(1n);
    expect(await count("audit where object = 'api/once'")).toBe(1n);
  });
  it("sent 20 times at once run once, and waiting callers get the same response [P5]", async () => {
    const key = randomUUID();
    const answers = await Promise.all(Array.from({ length: 20 }, () => post({ key, payload: { n: 1 } })));
    expect(done).toBe(1);
    for (const { statusCode } of answers) expect([201, 409]).toContain(statusCode);
    expect((await post({ key, payload: { n: 1 } })).json()).toEqual({ done: 1 });
  });
  it("run once even if the response has no body", async () => {
    const headers = { ...api.as.admin, "idempotency-key": randomUUID() };
    const call = () => api.app.inject({ method: "DELETE", url: "/api/v1/nothing-to-say", headers });
    expect([(await call()).statusCode, (await call()).statusCode, done]).toEqual([204, 204, 1]);
  });
  it("run again after a day", async () => {
    const key = randomUUID();
    await post({ key });
    api.clock.now = new Date(start.getTime() + KEPT_MS - 1_000);
    await post({ key });
    expect(done).toBe(1);
    api.clock.now = new Date(start.getTime() + KEPT_MS + 1_000);
    await post({ key });
    expect(done).toBe(2);
  });
});

describe("different requests with the same idempotency key", () => {
  it.each<[string, Call]>([
    ["body", { payload: { n: 2 } }],
    ["path", { payload: { n: 1 }, url: "/api/v1/tokens/api" }],
    ["query", { payload: { n: 1 }, url: "/api/v1/slow?x=1" }],
  ])("are refused and not run if the %s differs", async (_what, other) => {
    const key = randomUUID();
    await post({ key, payload: { n: 1 } });
    const answer = await post({ key, ...other });
    expect(answer.json()).toMatchObject({ status: 422, code: "idempotency_key_reused", requestId: expect.anything() });
    expect(done).toBe(1);
  });
  it("from another user are independent", async () => {
    const key = randomUUID();
    await post({ key, as: "admin" });
    expect((await post({ key, as: "operator", payload: { n: 9 } })).json()).toEqual({ done: 2 });
  });
});

describe("while the first request with a key is in progress", () => {
  it("a repeat on another replica gets 409, and later the first response [P5]", async () => {
    const world = { database: api.database, controls: { control: () => Promise.reject(new Error("not asked")) } };
    const other = await createTestApi({ guarded: slow, world, tokens: false, now: () => api.clock.now });
    try {
      const key = randomUUID();
      const opened = Promise.withResolvers<void>();
      const started = new Promise<void>((resolve) => void (begun = resolve));
      barrier = opened.promise;
      const first = post({ key });
      await started;
      const meanwhile = await post({ key, app: other.app });
      expect(meanwhile.json()).toMatchObject({ status: 409, code: "idempotency_in_progress" });
      expect(meanwhile.headers["retry-after"]).toBe("1");
      expect((await post({ key, payload: { n: 2 }, app: other.app })).json()).toMatchObject({ status: 422 });
      opened.resolve();
      expect((await first).json()).toEqual({ done: 1 });
      expect((await post({ key, app: other.app })).json()).toEqual({ done: 1 });
    } finally {
      await other.close();
    }
  });
  it("a dead process's claim expires, but a live one's does not", async () => {
    const { pool } = api.database;
    const call = { principal: "p", keyHash: hashSecret(randomUUID()) };
    const after = (ms: number): Date => new Date(start.getTime() + ms);
    const claim = async (ms: number) => (await claimCall(pool, call, hashSecret("r"), after(ms), true)).do;
    expect(await claim(0)).toBe("go");
    expect(await claim(LEASE_MS - 1)).toBe("wait");
    await renewCallLease(pool, call, after(LEASE_MS - 1));
    expect(await claim(LEASE_MS + 1)).toBe("wait");
    expect(await claim(2 * LEASE_MS)).toBe("go");
    expect((await claimCall(pool, call, hashSecret("other"), after(9 * LEASE_MS), true)).do).toBe("other_request");
  });
});

describe("a refused or failed request", () => {
  it("is evaluated again with the same key", async () => {
    await newToken(randomUUID(), "taken");
    const key = randomUUID();
    expect((await newToken(key, "taken")).statusCode).toBe(409);
    await api.database.pool.query("delete from api_tokens where name = 'taken'");
    expect((await newToken(key, "taken")).statusCode).toBe(201);
    fails = new Error("planted");
    const again = randomUUID();
    expect((await post({ key: again })).statusCode).toBe(500);
    fails = undefined;
    expect((await post({ key: again })).json()).toEqual({ done: 1 });
  });
  it.each(["", "a b", "ä", "x".repeat(201)])("an invalid key is reported: %j", async (key) => {
    const answer = await post({ key });
    expect(answer.json()).toMatchObject({ status: 400, code: "invalid_request" });
    expect(done).toBe(0);
  });
});

describe("the stored response", () => {
  it("reveals neither its secret nor the key, and needs both keys to decrypt [P5]", async () => {
    const key = randomUUID();
    const { token } = (await newToken(key, "sealed")).json<{ token: string }>();
    const { rows } = await api.database.pool.query<{ answer: Buffer; all: string }>(
      "select answer, to_jsonb(c)::text as all from idempotent_calls c where key_hash = $1",
      [hashSecret(key)],
    );
    const [row] = rows;
    const dump = `${row?.all}${row?.answer.toString("latin1")}`;
    for (const secret of [token, key]) expect(dump).not.toContain(secret);
    const open = (server: string, salt: string) =>
      createConfigCipher([new TextEncoder().encode(server)], "myriarch idempotent answer v1", salt).open(
        row?.answer ?? Buffer.of(),
      );
    expect(open("key of this test", key)?.toString()).toContain(token);
    expect(open("key of this test", randomUUID())).toBeUndefined();
    expect(open("another server's key", key)).toBeUndefined();
    expect(api.log.join("")).not.toContain(token);
  });
  it("is bounded per principal, oldest first, and gone after a day", async () => {
    const { pool } = api.database;
    await pool.query(
      `insert into idempotent_calls (principal, key_hash, request_hash, at, status)
       select 'busy', sha256(n::text::bytea), '', $1::timestamptz - n * interval '1 second', 200 from generate_series(1, 10100) n`,
      [start],
    );
    await pool.query(
      "insert into idempotent_calls (principal, key_hash, request_hash, at, status) values ('old', 'x', '', $1, 200)",
      [new Date(start.getTime() - KEPT_MS - 1)],
    );
    // One claim in 64, selected by its key hash, also prunes old rows. This hash is one of those.
    const call = { principal: "busy", keyHash: Buffer.alloc(32, 1) };
    await claimCall(pool, call, hashSecret("r"), start, true);
    expect(await count("idempotent_calls where principal = 'busy'")).toBeLessThanOrEqual(10_002n);
    expect(await count("idempotent_calls where principal = 'busy' and at < timestamptz '2026-11-28T23:27:00Z'")).toBe(
      0n,
    );
    expect(await count("idempotent_calls where principal = 'old'")).toBe(0n);
  });
});

describe("controls of rollouts", () => {
  it("deduplicate repeats themselves; only a different request with the same key is refused", async () => {
    const key = randomUUID();
    const pause = (payload: object) => post({ key, url: "/api/v1/rollouts/demo/1/pause", payload, as: "operator" });
    expect((await pause({ reason: "fire" })).statusCode).toBe(200);
    expect((await pause({ reason: "fire" })).statusCode).toBe(200);
    expect(api.calls.filter((call) => call.key === key)).toHaveLength(2);
    expect((await pause({ reason: "other" })).json()).toMatchObject({ status: 422, code: "idempotency_key_reused" });
    expect(api.calls.filter((call) => call.key === key)).toHaveLength(2);
  });
});

describe("sessions", () => {
  it("are not replayed for a repeated idempotency key", async () => {
    const key = randomUUID();
    const open = async () => (await post({ key, url: "/api/v1/session" })).headers["set-cookie"];
    expect(await open()).not.toBe(await open());
    expect(await count(`idempotent_calls where answer is not null and key_hash = sha256('${key}')`)).toBe(0n);
  });
});
