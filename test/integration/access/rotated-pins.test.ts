/** An inventory entry that is pinned to an enrollment token also applies to the token's successors. */
import { randomUUID } from "node:crypto";
import { afterAll, beforeAll, expect, test } from "vitest";
import { BRAND } from "../../../src/domain/brand.ts";
import { assignAgents } from "../../../src/domain/fleet/assign.ts";
import { SPECS, type GitObject, type Kind } from "../../../src/domain/gitops/kinds.ts";
import { readNewHosts } from "../../../src/store/agent/first-installs.ts";
import { createEnrollmentToken, revokeToken, rotateEnrollmentToken } from "../../../src/store/auth/tokens.ts";
import { readPlanAgents } from "../../../src/store/fleet/desired-state.ts";
import { pruneTokens } from "../../../src/store/history/prune-tokens.ts";
import { readNamesakes } from "../../../src/store/views/host-attempts.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";

type Token = { id: string; name: string };

const ORIGIN = { createdBy: "test", at: new Date(0) };
const [PINNED, UNPINNED] = [Array(3).fill("pinned"), Array(3).fill("rest")];
let db: TestDatabase;

beforeAll(async () => void (db = await createTestDatabase()));
afterAll(() => db.drop());

async function create(name: string, fleets?: string[]): Promise<Token> {
  const token = await createEnrollmentToken(db.pool, { ...ORIGIN, name, labels: {}, expiresAt: null, fleets });
  if (token === undefined) throw new Error(`the name ${name} is taken`);
  return token;
}

async function rotate({ id }: Token, name?: string): Promise<Token> {
  const token = await rotateEnrollmentToken(db.pool, { ...ORIGIN, id, name, endsAt: null });
  if (typeof token !== "object") throw new Error(`the token ${id} was not rotated`);
  return token;
}

const object = (kind: Kind, name: string, spec: object): GitObject =>
  ({ kind, name, spec: SPECS[kind].parse(spec) }) as GitObject;

/** The fleet of a new host of this token, as the planner, `explain` and a first install see it. */
async function fleetsOf({ id }: Token, pin: string): Promise<unknown[]> {
  const [host, updater] = [randomUUID(), randomUUID()];
  await db.pool.query(
    `insert into agents (uid, kind, attributes, host_name, kind_reason, credential, first_seen_at, last_seen_at)
     select *, $1::uuid::text, '', $3, now(), now() from (values ($1::uuid, 'collector', '{}'), ($2::uuid, 'updater', $4::jsonb)) a`,
    [host, updater, `token:${id}`, { [BRAND.attributes.collectorInstalled]: "false" }],
  );
  const objects = [
    object("Inventory", "i", { entries: [{ host, credential: pin, labels: { tier: "pinned" } }] }),
    object("Fleet", "pinned", { selector: { matchLabels: { tier: "pinned" } }, priority: 1, blueprint: "b" }),
    object("Fleet", "rest", { selector: {}, blueprint: "b" }),
  ];
  const views = [await readPlanAgents(db.pool), await readNamesakes(db.pool, host), await readNewHosts(db.pool)];
  return views.map((agents, at) => assignAgents({ objects }, agents).get(at === 2 ? updater : host)?.fleet);
}

test("a pin by name or ID holds after several rotations", async () => {
  const first = await create("web");
  const second = await rotate(first);
  const third = await rotate(second, "shop");
  expect(await fleetsOf(first, "web")).toEqual(PINNED);
  expect(await fleetsOf(second, "web")).toEqual(PINNED);
  for (const pin of ["web", first.id, `token:${first.id}`, "web-2", "shop"])
    expect(await fleetsOf(third, pin), pin).toEqual(PINNED);
});

test("a pin holds after the old token is revoked and its retention has passed", async () => {
  const first = await create("db");
  const second = await rotate(first);
  const third = await rotate(second);
  for (const { id } of [first, second]) await revokeToken(db.pool, "enrollment", id, ORIGIN.at);
  await pruneTokens(db.pool, new Date(1));
  for (const pin of ["db", "db-2"]) expect(await fleetsOf(third, pin), pin).toEqual(PINNED);
  await expect(create("db")).rejects.toThrow();
});

test("a pin does not hold for a similar name, a predecessor or another successor of the predecessor", async () => {
  const first = await create("edge");
  const similar = await create("edge-2");
  const [second, other] = [await rotate(first), await rotate(first)];
  expect(await fleetsOf(similar, "edge")).toEqual(UNPINNED);
  expect(await fleetsOf(await rotate(similar), "edge")).toEqual(UNPINNED);
  for (const token of [first, other]) expect(await fleetsOf(token, second.name)).toEqual(UNPINNED);
});

test("a pin does not take a successor out of the fleets that its token is limited to", async () => {
  expect(await fleetsOf(await rotate(await create("limited", ["rest"])), "limited")).toEqual(UNPINNED);
});
