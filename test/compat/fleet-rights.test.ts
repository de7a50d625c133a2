/** Fleet roles across releases: a released server must not widen a limited credential, and both share one audit log. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { listAudit, verifyAudit } from "../../src/store/auth/audit-read.ts";
import { audit } from "../../src/store/auth/audit.ts";
import { openPool } from "../../src/store/database.ts";
import { migrate } from "../../src/store/migrate.ts";
import { listNotifications } from "../../src/store/notify/notifications.ts";
import { listEnrollmentTokens } from "../../src/store/auth/tokens.ts";
import { createToken, sessionOf } from "../support/fleet-tokens.ts";
import { createTestApi } from "../support/worlds/api.ts";
import { askReleasedApi } from "./support/released-api.ts";
import { restoreDatabase } from "./support/database.ts";

test("release 0.2.0 grants only global roles, and keeps the limit of a token that it rotates", async () => {
  const folder = await mkdtemp(join(tmpdir(), "myriarch-rights-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  const postgres = await restoreDatabase("0.2.0", folder);
  onTestFinished(() => postgres.stop());
  const api = await createTestApi({ serverUrl: postgres.url, now: () => new Date() });
  onTestFinished(() => api.close());
  const fleetRoles = [{ role: "admin", fleets: ["web"] }];
  const { headers: limited } = await createToken(api, "api", { fleetRoles });
  const { headers: mixed } = await createToken(api, "api", { role: "viewer", fleetRoles });
  const callers = [limited, await sessionOf(api, limited), mixed, await sessionOf(api, mixed)];
  const web = await createToken(api, "enrollment", { name: "web", fleets: ["web"] });
  const any = await createToken(api, "enrollment", { name: "any" });

  const { answers, admitted } = await askReleasedApi({
    url: api.database.url,
    requests: [
      ...callers.map((headers) => ({ url: "/api/v1/me", headers })),
      { url: "/api/v1/tokens/api", headers: api.as.admin },
      { method: "POST", url: `/api/v1/tokens/enrollment/${web.id}/rotate`, headers: api.as.admin },
      { method: "POST", url: "/api/v1/rollouts/web/1/pause", headers: mixed },
      { url: "/api/v1/audit/verify", headers: mixed },
    ],
    enrollmentTokens: [web.token, any.token],
  });

  expect(answers.map(({ status }) => status)).toEqual([401, 401, 200, 200, 200, 201, 403, 200]);
  expect(answers.slice(2, 4)).toMatchObject([{ body: { role: "viewer" } }, { body: { role: "viewer" } }]);
  expect(admitted).toEqual([any.id]);
  expect((await listEnrollmentTokens(api.database.pool)).at(-1)).toMatchObject({ name: "web-2", fleets: ["web"] });
  // Both versions verify each other's audit entries, and the entries that 0.2.0 wrote are attributed to their fleet.
  expect([answers.at(-1)?.body, await verifyAudit(api.database.pool)]).toMatchObject([{ ok: true }, { ok: true }]);
  expect(await listAudit(api.database.pool, { visible: ["web"], limit: 9 })).toMatchObject([{ code: "forbidden" }]);
});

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
  expect(await verifyAudit(pool)).toMatchObject({ ok: true });
  expect(await listNotifications(pool, { visible: ["blocked"], kind: "rollout_aborted", limit: 9 })).toMatchObject([
    { data: { fleet: "blocked" } },
  ]);
});
