/** A host keeps counting by service while it switches to a rotated enrollment token. */
import { randomUUID } from "node:crypto";
import { afterAll, beforeAll, expect, test } from "vitest";
import { BRAND } from "../../../src/domain/brand.ts";
import { COUNTING_NEEDS, hostObstacle } from "../../../src/domain/data-flow/services/support.ts";
import { putComponentSet } from "../../../src/store/agent/agent-components.ts";
import { readPlanAgents } from "../../../src/store/fleet/desired-state.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";

const [PREVIOUS, RUNNING] = ["0.160.0", "0.161.0"];
const ids = { old: randomUUID(), rotated: randomUUID(), other: randomUUID() };
type Token = keyof typeof ids;
let db: TestDatabase;

const putBuild = (token: Token, hash: string, names = COUNTING_NEEDS) =>
  putComponentSet(
    db.pool,
    { credential: `token:${ids[token]}`, hash: Buffer.from(hash), components: { exporters: { otlp_http: {} } }, names },
    new Date(),
  );

beforeAll(async () => {
  db = await createTestDatabase();
  for (const [name, id] of Object.entries(ids))
    await db.pool.query(
      "insert into enrollment_tokens (id, name, hash, created_by, successor_of) values ($1, $2, $3, 'test', $4)",
      [id, name, Buffer.from(name), name === "rotated" ? ids.old : null],
    );
  for (const version of [PREVIOUS, RUNNING]) await putBuild("old", version);
});
afterAll(() => db.drop());

type Host = { collector: Token; updater: Token; build?: string; updaterHost?: string; hostCredential?: string };

/** Whether the host counts at its version, and after a rollback to its previous one. */
async function counts({ collector, updater, build = RUNNING, updaterHost, hostCredential }: Host): Promise<boolean[]> {
  const uid = randomUUID();
  await db.pool.query(
    `insert into agents (uid, host_name, kind, kind_reason, credential, components_hash, previous_version,
       previous_components_hash, first_seen_at, last_seen_at)
     values ($1::uuid, $1::uuid::text, 'collector', '', $2, $3, $4, $5, now(), now())`,
    [uid, `token:${ids[collector]}`, Buffer.from(build), PREVIOUS, Buffer.from(PREVIOUS)],
  );
  const attributes = { [BRAND.attributes.features]: BRAND.features.serviceCounts };
  const link = collector === updater ? "linked" : "mismatch";
  await db.pool.query(
    `insert into agents (uid, host_name, kind, kind_reason, credential, collector_uid, link, attributes, host_credential,
       first_seen_at, last_seen_at)
     values (gen_random_uuid(), $1, 'updater', '', $2, $3, $4, $5, $6, now(), now())`,
    [updaterHost ?? uid, `token:${ids[updater]}`, uid, link, attributes, hostCredential],
  );
  const facts = (await readPlanAgents(db.pool, uid))[0]?.counting;
  return [RUNNING, PREVIOUS].map((it) => facts !== undefined && !hostObstacle(facts, "otelcol-contrib", RUNNING, it));
}

test.each<Host>([
  { collector: "old", updater: "old" },
  { collector: "rotated", updater: "old" },
  { collector: "old", updater: "rotated" },
  { collector: "rotated", updater: "rotated" },
])("a host counts with %o", async (host) => {
  expect(await counts(host)).toEqual([true, true]);
});

test.each<Host>([
  { collector: "other", updater: "other" },
  { collector: "old", updater: "other" },
  { collector: "old", updater: "rotated", updaterHost: "elsewhere" },
  { collector: "old", updater: "rotated", hostCredential: ids.other },
])("a host takes no facts from an unrelated token or host (%#)", async (host) => {
  expect(await counts(host)).toEqual([false, false]);
});

test("the components that were reported with the rotated token take precedence", async () => {
  await putBuild("old", "disputed");
  await putBuild("rotated", "disputed", []);
  expect(await counts({ collector: "rotated", updater: "rotated", build: "disputed" })).toEqual([false, false]);
});
