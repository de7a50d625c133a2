/** One small round of `chaos depot`, over real depot processes. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { SCENARIOS } from "../../../chaos/depot/scenarios.ts";
import { Stage } from "../../../chaos/depot/stage.ts";
import { createTestDatabase, type TestDatabase } from "../../support/database.ts";
import { ownServices } from "../../support/own-services.ts";

let database: TestDatabase;
let stage: Stage;
beforeAll(async () => {
  database = await createTestDatabase();
  const servers = { pool: database.pool, databaseUrl: database.url, temporalAddress: ownServices().temporalAddress };
  stage = await Stage.open(servers, { nodes: 4, artifacts: 8, bytes: 64 * 1_024 });
});
afterAll(async () => {
  await stage.close();
  await database.drop();
});

// The `controllers` scenario and the fixed-size scenarios have their own tests.
test.each(SCENARIOS.filter(({ name, isFixed }) => name !== "controllers" && !isFixed))(
  "$name: the run ends in an allowed state [D19][D21][D24][D25]",
  async (scenario) => {
    expect(await scenario.run(stage, 1)).toBeDefined();
  },
);
