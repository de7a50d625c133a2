import { randomUUID } from "node:crypto";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { AuditRetention } from "../../../src/domain/access/audit-retention.ts";
import { auditHead, verifyAudit } from "../../../src/store/auth/audit-read.ts";
import { audit, PRUNED } from "../../../src/store/auth/audit.ts";
import { insertHostCredential } from "../../../src/store/auth/host-credentials.ts";
import { bindUser } from "../../../src/store/auth/users.ts";
import { pruneHistory } from "../../../src/store/history/prune-history.ts";
import { noteWatchedHead } from "../../../src/store/notify/expiring.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";

const DAY_MS = 86_400_000;
const NOW = new Date();
const ago = (days: number): Date => new Date(NOW.getTime() - days * DAY_MS);
let db: TestDatabase;
const column = async (text: string, ...values: unknown[]) =>
  (await db.pool.query({ text, values, rowMode: "array" })).rows.flat() as string[];
const prune = () => pruneHistory(db.pool, { keepHistoryForMs: 30 * DAY_MS }, NOW);

beforeAll(async () => void (db = await createTestDatabase()));
afterAll(() => db.drop());

test("only its own limit shortens the audit log, which still reveals any other deletion", async () => {
  const { pool } = db;
  const add = (days: number) =>
    audit(pool, { principal: "ada", action: `${days}`, object: "fleet/a", outcome: "accepted" }, ago(days));
  const verify = async () => noteWatchedHead(pool, (await auditHead(pool))?.hash ?? null, NOW);
  const shorten = () => pruneHistory(pool, { keepAuditForMs: 30 * DAY_MS, batch: { rollouts: 1, rows: 2 } }, NOW);
  for (const days of [90, 80, 70, 60]) await add(days);
  await verify();
  for (const days of [5, 50]) await add(days);
  await prune();
  expect(await shorten()).toEqual({ deleted: { audit: 2 }, more: true });
  // The last verified entry stays until the next check.
  expect(await shorten()).toEqual({ deleted: { audit: 1 }, more: false });
  await verify();
  // The newest expired entry stays for good, as a proof.
  expect(await shorten()).toEqual({ deleted: { audit: 0 }, more: false });
  const actions = await column("select action from audit_fleets left join audit using (seq) order by seq");
  expect(actions).toEqual(["60", "5", "50"]);
  const check = (retention: AuditRetention) => verifyAudit(pool, { retention, now: NOW });
  const limit = { keepAuditForMs: 30 * DAY_MS };
  expect(await check(limit)).toMatchObject({ ok: true, rows: 5 });
  for (const retention of [{}, { keepAuditForMs: 61 * DAY_MS }])
    expect(await check(retention)).toMatchObject({ ok: false, because: "missing_before", pruned: { until: ago(60) } });

  // A forger, like release 0.6.0, leaves no proof.
  const [lastHash] = await column("delete from audit where action = '60' returning encode(hash, 'hex')");
  await audit(
    pool,
    { ...PRUNED, principal: "system", outcome: "accepted", detail: { before: ago(30), lastHash } },
    NOW,
  );
  expect(await check(limit)).toMatchObject({ ok: false, pruned: { until: ago(5) } });
  expect(await check({ auditPrunedUntilMs: ago(6).getTime() })).toMatchObject({ ok: false });
  const acknowledged = { auditPrunedUntilMs: ago(5).getTime() };
  expect(await check(acknowledged)).toMatchObject({ ok: true });
  await pool.query("delete from audit where action = '5'");
  expect(await check(acknowledged)).toEqual({ ok: false, rows: 0, seq: expect.any(BigInt), because: "missing_before" });
});

test("an ended enrollment token is deleted unless hosts or a successor depend on it", async () => {
  const add = async (name: string, expiresDays: number, after?: string, credential?: "valid" | "revoked") => {
    const [tokenId = ""] = await column(
      `insert into enrollment_tokens (name, hash, created_by, expires_at, successor_of)
       values ($1, $2, 'test', $3, (select id from enrollment_tokens where name = $4)) returning id`,
      name,
      Buffer.from(name),
      ago(expiresDays),
      after,
    );
    const grant = { host: randomUUID(), tokenId, hostName: name, claims: [], issuedAt: ago(99) };
    if (credential) await insertHostCredential(db.pool, name, grant, credential === "valid" ? null : ago(98));
    return `token:${tokenId}`;
  };
  await add("own", 70, undefined, "valid");
  await add("replaced", 60, "own");
  await add("ended", 70);
  await add("unused", 60, "ended", "revoked");
  await column("insert into token_members values (gen_random_uuid(), $1)", await add("members", 50, "replaced"));
  await add("live", -1, "members", "revoked");
  await add("recent", 5);
  await column(
    "insert into agents (uid, kind, kind_reason, credential, first_seen_at, last_seen_at) values (gen_random_uuid(), 'unknown', '', $1, now(), now())",
    await add("shared", 50),
  );
  // Each run deletes the newest token of a line that has ended.
  await prune();
  await prune();
  expect(
    await column(
      "select concat_ws('<', t.name, e.name) from enrollment_tokens t left join enrollment_tokens e on e.id = t.successor_of order by 1",
    ),
  ).toEqual(["live<members", "members<replaced", "own", "recent", "replaced<own", "shared"]);
  expect(await column("select host_name from host_credentials order by 1")).toEqual(["live", "own"]);
});

test("API tokens follow the limit, and records that prevent a repeat stay for 90 days", async () => {
  for (const days of [5, 50, 99]) {
    const [name, at] = [`${days}`, ago(days)];
    await bindUser(db.pool, { issuer: "idp", subject: name, name, now: at });
    await column(
      `with t as (insert into api_tokens (name, owner, role, hash, created_by, revoked_at) values ($1, 'ada', 'admin', $3, 'test', $2)),
         n as (insert into notifications (key, kind, at, data, settled_at) values ($1, 'invalid_revision', $2, '{}', $2))
       insert into idempotency (key, principal, action, at) select 'control:a/' || n || '/pause/' || $1, $1, n, $2 from generate_series(0, 1) n`,
      name,
      at,
      Buffer.from(name),
    );
  }
  await prune();
  expect(await column("select name from api_tokens")).toEqual(["5"]);
  for (const rows of ["name from people", "key from notifications", "principal from idempotency where action = '0'"])
    expect(await column(`select ${rows} order by 1`)).toEqual(["5", "50"]);
  expect(await column("select key from idempotency where action = '1'")).toHaveLength(3);
});
