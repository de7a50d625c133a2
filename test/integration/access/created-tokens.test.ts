/** Revoking an API token revokes the tokens that it created, and locks nobody out by surprise. */
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { transaction } from "../../../src/store/database.ts";
import { createToken, sessionOf } from "../../support/fleet-tokens.ts";
import { mentioning } from "../../support/mentioning.ts";
import { myrctl } from "../../support/myrctl.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";

let api: TestApi;
beforeAll(async () => void (api = await createTestApi({ now: () => new Date() })));
afterAll(() => api.close());

type Token = Awaited<ReturnType<typeof createToken>>;
type Caller = Pick<Token, "headers">;

const create = ({ headers }: Caller, kind: "api" | "enrollment", body: object): Promise<Token> =>
  createToken({ ...api, as: { ...api.as, admin: headers } }, kind, body);
const newAdmin = (owner: string): Promise<Token> => createToken(api, "api", { name: owner, owner, role: "admin" });
const revoke = ({ id }: Token, query = "", headers: Record<string, string> = api.as.admin) =>
  api.app.inject({ method: "DELETE", url: `/api/v1/tokens/api/${id}${query}`, headers });
const statuses = (...tokens: Token[]): Promise<number[]> =>
  Promise.all(tokens.map(async ({ headers }) => (await api.app.inject({ url: "/api/v1/me", headers })).statusCode));

test("revoking a token revokes what it created, also through a session or another token, but cuts off no host", async () => {
  const stolen = await newAdmin("eve");
  const session = { headers: (await sessionOf(api, stolen.headers)) as Token["headers"] };
  const first = await create(stolen, "api", { name: "made-up-1", owner: "x", role: "admin" });
  const second = await create(session, "api", { name: "made-up-2", owner: "y", role: "operator" });
  const third = await create(first, "api", { name: "made-up-3", owner: "z", role: "operator" });
  await create(first, "enrollment", { name: "unused" });
  const used = await create(stolen, "enrollment", { name: "used" });
  await api.database.pool.query(
    "insert into agents (uid, kind, kind_reason, credential) values (gen_random_uuid(), 'collector', 'test', $1)",
    [`token:${used.id}`],
  );
  await api.app.inject({ method: "POST", url: `/api/v1/tokens/enrollment/${used.id}/rotate`, headers: stolen.headers });

  const names = ["made-up-1", "made-up-2", "made-up-3", "unused", "used-2"];
  expect((await revoke(stolen)).json()).toMatchObject({
    alsoRevoked: names.map((name) => ({ name })),
    kept: [{ name: "used", reason: "has_hosts" }],
  });
  expect(await statuses(stolen, first, second, third)).toEqual([401, 401, 401, 401]);
  const valid = await api.database.pool.query("select name from enrollment_tokens where revoked_at is null");
  expect(valid.rows).toEqual([{ name: "used" }]);
  const audited = await api.database.pool.query("select from audit where detail->>'revokedWith' = 'eve'");
  expect(audited.rowCount).toBe(names.length);
});

test("the rotation of an admin token revokes nothing until the admin has chosen", async () => {
  const old = await newAdmin("ada");
  const ci = await create(old, "api", { owner: "ci", name: "ci", role: "viewer" });
  const next = await create(old, "api", { role: "admin" });

  for (const { headers } of [next, old])
    expect((await revoke(old, "", headers)).json()).toMatchObject({
      code: "token_has_created",
      detail: mentioning("api/ci", "--created keep"),
    });
  expect(await statuses(old, ci, next)).toEqual([200, 200, 200]);
  await revoke(old, "?created=keep", next.headers);
  await revoke(old, "", next.headers);
  expect(await statuses(old, ci, next)).toEqual([401, 200, 200]);
  await revoke(old, "?created=revoke", next.headers);
  expect(await statuses(ci, next)).toEqual([401, 200]);
});

test("myrctl previews the revocation, and names what it revoked or kept", async () => {
  const admin = await newAdmin("bea");
  const bot = await create(admin, "api", { name: "bot", owner: "bot", role: "viewer" });
  const folder = await mkdtemp(join(tmpdir(), "created-tokens-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, "token"), api.tokens.admin, { mode: 0o600 });
  const to = ["--server", await api.app.listen({ host: "127.0.0.1", port: 0 }), "--token-file", join(folder, "token")];
  const run = (...flags: string[]) => myrctl(["tokens", "revoke", "api", admin.id, ...flags, ...to]);

  expect(await run("--dry-run")).toMatchObject({ code: 0, out: mentioning("api/bot") });
  expect(await statuses(admin, bot)).toEqual([200, 200]);
  expect(await run("--created", "keep")).toMatchObject({ code: 0, out: mentioning("api/bot") });
  expect(await statuses(admin, bot)).toEqual([401, 200]);
  expect(await run("--created", "revoke")).toMatchObject({ code: 0, out: mentioning("api/bot") });
  expect(await statuses(bot)).toEqual([401]);
});

test("the upgrade finds the creators of existing tokens in the audit log", async () => {
  const admin = await create(await newAdmin("lin"), "api", { owner: "kim", role: "admin" });
  const { id } = await create(admin, "enrollment", {});
  await api.app.inject({ method: "POST", url: `/api/v1/tokens/enrollment/${id}/rotate`, headers: admin.headers });
  const all = "select id, ancestors from api_tokens union all select id, ancestors from enrollment_tokens order by id";
  const { rows } = await api.database.pool.query(all);
  expect(rows).toContainEqual({ id, ancestors: [admin.id, expect.any(String), expect.any(String)] });

  const migration = new URL("../../../src/store/migrations/0167-token-ancestors.sql", import.meta.url);
  await transaction(api.database.pool, async (tx) => {
    await tx.query(`alter table api_tokens drop ancestors; alter table enrollment_tokens drop ancestors;
      alter table sessions drop account`);
    await tx.query(await readFile(migration, "utf8"));
  });
  expect((await api.database.pool.query(all)).rows).toEqual(rows);
});
