/** Rows from before fleet roles are shown only to users with a role on their fleet. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { listAudit, verifyAudit } from "../../src/store/auth/audit-read.ts";
import { audit } from "../../src/store/auth/audit.ts";
import { openPool } from "../../src/store/database.ts";
import { migrate } from "../../src/store/migrate.ts";
import { listNotifications } from "../../src/store/notify/notifications.ts";
import { restoreDatabase } from "./support/database.ts";

test("migration attributes the audit entries and notifications of release 0.3.0 to their fleets", async () => {
  const folder = await mkdtemp(join(tmpdir(), "myriarch-rights-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  const postgres = await restoreDatabase("0.3.0", folder);
  onTestFinished(() => postgres.stop());
  const pool = openPool(postgres.url, () => undefined);
  onTestFinished(() => pool.end());
  const { rows } = await pool.query<{ host: string }>(
    "select host from attempts group by host having min(fleet) = 'demo' and max(fleet) = 'demo' limit 2",
  );
  const [stayed = "", moved = ""] = rows.map(({ host }) => host);
  for (const object of [stayed, moved])
    await audit(pool, { principal: "kim", action: "agents.restart", object, outcome: "accepted" }, new Date());
  await pool.query("update wanted set fleet = 'paused' where host = $1", [moved]);
  await migrate(pool);

  const objectsOf = async (visible: string[] | null) =>
    (await listAudit(pool, { visible, limit: 500 })).map(({ object }) => object);
  const named = (await objectsOf(null)).filter((object) => /^(rollout|fleet)\/demo(\/|$)/.test(object));
  expect(named).toContain("rollout/demo/2");
  expect(await objectsOf(["demo"])).toEqual([stayed, ...named]);
  expect(await objectsOf(["*"])).not.toContain(moved);
  expect(await verifyAudit(pool, { now: new Date() })).toMatchObject({ ok: true });
  expect(await listNotifications(pool, { visible: ["blocked"], kind: "rollout_aborted", limit: 9 })).toMatchObject([
    { data: { fleet: "blocked" } },
  ]);
});
