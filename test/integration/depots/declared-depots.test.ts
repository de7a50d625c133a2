import { afterAll, beforeAll, expect, test } from "vitest";
import type { DeclaredDepot } from "../../../src/domain/config/depots.ts";
import { transaction } from "../../../src/store/database.ts";
import { declareDepot } from "../../../src/store/depot/declared-depots.ts";
import { removeDepot } from "../../../src/store/depot/depot-lifecycle.ts";
import { depotById, registerDepot } from "../../../src/store/depot/depots.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";

let database: TestDatabase;
beforeAll(async () => void (database = await createTestDatabase()));
afterAll(() => database.drop());

const NOW = new Date("2026-01-01T00:00:00Z");
const at = (nodeId: string, host = nodeId) => ({ nodeId, controlUrl: `http://${host}:1`, readUrl: `http://${host}:2` });
const declare = (depot: DeclaredDepot) => declareDepot(database.pool, depot, NOW);
const additions = async (nodeId: string) =>
  (await database.pool.query("select from audit where action = 'depot.add' and object = $1", [nodeId])).rowCount;

test("replicas that start together register and audit a depot once", async () => {
  const results = await Promise.all([1, 2, 3].map(() => declare({ ...at("new"), zone: "a" })));
  expect(results.toSorted()).toEqual(["registered", "unchanged", "unchanged"]);
  expect(await depotById(database.pool, "new")).toMatchObject({ ...at("new"), zone: "a", state: "active" });
  expect(await additions("new")).toBe(1);
});

test("new addresses apply, while a drain and an undeclared zone stay", async () => {
  await registerDepot(database.pool, { ...at("moved"), zone: "b" });
  await database.pool.query("update depots set state = 'draining' where node_id = 'moved'");
  expect(await declare(at("moved", "elsewhere"))).toBe("registered");
  const expected = { ...at("moved", "elsewhere"), zone: "b", state: "draining" };
  expect(await depotById(database.pool, "moved")).toMatchObject(expected);
});

test("a restart does not bring back a removed depot", async () => {
  await declare(at("gone"));
  await transaction(database.pool, (tx) => removeDepot(tx, "gone", { by: "ada", reason: "dead" }, {}, NOW));
  expect(await declare(at("gone", "elsewhere"))).toBe("removed");
  expect(await depotById(database.pool, "gone")).toBeUndefined();
  expect(await additions("gone")).toBe(1);
});
