/** Version choices that race with the planner, with a revision being applied, and with each other. */
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { planAll } from "../../../src/activities/plan/plan-fleets.ts";
import { transaction } from "../../../src/store/database.ts";
import { readSnapshot } from "../../../src/store/gitops/gitops.ts";
import { listRollouts, lockFleet } from "../../../src/store/rollout/rollouts.ts";
import { createChoiceWorld, type ChoiceWorld } from "../../support/worlds/choice-world.ts";
import { putArtifact } from "../../support/fakes/row-hosts.ts";

let at: ChoiceWorld;
beforeAll(async () => {
  at = await createChoiceWorld(); // No worker runs, so only the tests call the planner.
  for (const version of ["0.160.0", "0.161.0", "0.162.0"]) await putArtifact(at.world.pool, version);
});
afterAll(() => at.close());
beforeEach(async () => {
  await at.world.begin();
  await at.world.hosts.add("h0", "0.160.0");
  await at.commit(FRAME);
});

const FRAME = { choice: { range: ">=0.160.0 <0.163.0", default: "0.161.0" } };
const NARROW = { choice: { range: ">=0.160.0 <0.162.0", default: "0.161.0" } };
const put = (version: string, reason = "CVE fix") =>
  at.api.app.inject({
    method: "PUT",
    url: `/api/v1/fleets/${at.world.fleet}/version`,
    headers: at.api.as.operator,
    payload: { version, reason },
  });
const snapshot = async () => {
  const found = await readSnapshot(at.world.pool);
  if (found === undefined) throw new Error("no snapshot");
  return found;
};
const plan = async (of?: Awaited<ReturnType<typeof snapshot>>) =>
  planAll({ pool: at.world.pool, now: () => new Date() }, of ?? (await snapshot()), () => undefined);
const versions = async () =>
  (await listRollouts(at.world.pool, { fleet: at.world.fleet }))
    .filter(({ kind }) => kind === "change")
    .map(({ version, state }) => [version, state]);
/** Resolves once a query that contains `statement` is waiting for a lock. */
const blocked = (statement: string) =>
  at.world.until(`${statement} waits`, async () => {
    const { rows } = await at.world.pool.query(
      `select from pg_stat_activity where datname = current_database() and wait_event_type = 'Lock' and query like $1`,
      [`%${statement}%`],
    );
    return rows.length > 0;
  });

test("a plan that started before the choice leaves the fleet to the next plan", async () => {
  let stale: Promise<unknown> | undefined;
  await transaction(at.world.pool, async (tx) => {
    await lockFleet(tx, at.world.fleet);
    stale = plan();
    await blocked("into fleets (name)");
    expect((await put("0.162.0")).statusCode).toBe(200);
  });
  await stale;
  expect(await versions()).toEqual([]);
  await plan();
  expect(await versions()).toEqual([["0.162.0", "preparing"]]);
});

test("planning an outdated snapshot starts no rollout after a newer commit has dropped the choice", async () => {
  expect((await put("0.162.0")).statusCode).toBe(200);
  const before = await snapshot();
  await at.commit(NARROW);
  await plan(before);
  expect(await versions()).toEqual([]);
  await plan();
  expect(await versions()).toEqual([["0.161.0", "preparing"]]);
});

test("a choice waits for a revision being applied, and is checked against its allowed range", async () => {
  let choosing: ReturnType<typeof put> | undefined;
  await transaction(at.world.pool, async (tx) => {
    await tx.query("select from gitops_state for update");
    choosing = put("0.162.0");
    await blocked("from gitops_state for share");
    await tx.query(
      `update snapshots set objects = jsonb_set(objects, array[(select (n - 1)::text from jsonb_array_elements(objects)
          with ordinality as o(object, n) where object->>'kind' = 'Fleet'), 'spec', 'version', 'choice', 'range'], '"<0.162.0"')
        where commit = (select applied_commit from gitops_state)`,
    );
  });
  const answer = await choosing;
  expect(answer?.statusCode, answer?.body).toBe(422);
  expect(answer?.json()).toMatchObject({ code: "version_not_allowed" });
});

test("of ten concurrent choices one wins, and each is audited with its predecessor", async () => {
  const answers = await Promise.all(
    Array.from({ length: 10 }, (_, i) => put(i % 2 === 0 ? "0.162.0" : "0.160.0", `reason ${i}`)),
  );
  expect(answers.map(({ statusCode }) => statusCode)).toEqual(answers.map(() => 200));
  const { rows } = await at.world.pool.query<{ version: string; reason: string }>(
    "select version, reason from version_choices where fleet = $1",
    [at.world.fleet],
  );
  const audits = await at.world.pool.query<{ detail: { version: string; reason: string; previous: string | null } }>(
    "select detail from audit where action = 'fleet.version.choose' and object = $1 order by seq",
    [`fleet/${at.world.fleet}`],
  );
  expect(audits.rows).toHaveLength(10);
  const details = audits.rows.map(({ detail }) => detail);
  expect(rows).toMatchObject([{ version: details.at(-1)?.version, reason: details.at(-1)?.reason }]);
  expect(details.map(({ previous }) => previous)).toEqual([
    null,
    ...details.slice(0, -1).map(({ version }) => version),
  ]);
  await plan();
  expect(await versions()).toHaveLength(rows[0]?.version === "0.160.0" ? 0 : 1);
});

test("concurrent plans of the same choice create one rollout", async () => {
  expect((await put("0.162.0")).statusCode).toBe(200);
  await Promise.all([plan(), plan(), plan()]);
  expect(await versions()).toEqual([["0.162.0", "preparing"]]);
});
