/** What `plan` says before a revert is what the planner does, and `explain` gives each cause once. */
import { expect, test } from "vitest";
import { previewPlan } from "../../src/activities/plan/plan-preview.ts";
import { showStatus } from "../../src/api/views/show-status.ts";
import { explanationText } from "../../src/cli/commands/rollout/explain.ts";
import { useDatabase, type Database } from "./support/database.ts";
import { APPROVED, must } from "./support/examples.ts";
import type { Host } from "./support/hosts.ts";
import { objectsOf, withChange } from "./support/repository.ts";
import { World } from "./support/world.ts";

let database: Database;
let world: World;
useDatabase((it) => (database = it));

const [GOOD, CHANGED] = [100, 102];

async function pass(minutes: number): Promise<void> {
  for (let minute = 0; minute < minutes; minute += 2) await world.wait(2);
}

async function change(hosts: Partial<Host>, minutes = 4): Promise<void> {
  world = await World.create(database, { hosts: 3, hasFlow: true });
  await world.commit({ batch: GOOD });
  await pass(6);
  for (const host of world.hosts) Object.assign(host, hosts);
  await world.commit({ batch: CHANGED, policy: { ...APPROVED, dataFlow: {} } });
  await pass(minutes);
}

const lose = () => change({ losesWith: CHANGED });
const crash = () => change({ cannotRun: ({ batch }) => batch === CHANGED });

test.each<[string, () => Promise<unknown>, number, boolean | null]>([
  ["a revert after the gate's own", lose, GOOD, false],
  ["a fix after the gate's revert", lose, CHANGED + 2, true],
  ["a revert after a failed start", crash, GOOD, false],
  ["a revert after an abort", () => lose().then(() => world.control("abort")), GOOD, false],
  ["a revert of a changed canary", () => change({}), GOOD, true],
  [
    "a revert after a rollback",
    () =>
      change({})
        .then(() => world.control("rollback"))
        .then(() => pass(4)),
    GOOD,
    false,
  ],
  ["a revert before the canary has answered", () => change({ behavior: "slow" }, 0), GOOD, null],
])("plan knows whether %s starts a rollout", async (_, prepare, batch, startsRollout) => {
  await prepare();
  const { n } = must(world.newest);
  const objects = objectsOf({ ...world.git, fleets: withChange(world.git.fleets, "edge", { batch }) });
  const { fleets } = await previewPlan(database.pool, { commit: null, objects }, world.clock.tick());
  expect(fleets).toMatchObject([{ startsRollout }]);
  await world.commit({ batch });
  await pass(2);
  expect([null, must(world.newest).n > n]).toContain(startsRollout);
});

async function explain(host: Host): Promise<string> {
  const at = { pool: database.pool, temporalLinks: { namespace: "" }, now: world.clock.tick() };
  const { problems } = await showStatus(at, null, { agent: host.uid });
  return explanationText(await world.explain(host), 1_000, problems);
}

async function cutOff(): Promise<void> {
  await change({});
  for (const host of world.hosts) host.isQueueing = true;
  await pass(6);
}

test.each([
  ["a reverted loss", lose, /failed to send/g],
  ["a failed start", crash, /configuration: the host could not apply|\(Canary/g],
  ["an outage", cutOff, /cannot send/g],
])("explain gives the cause of %s once on each host", async (_, prepare, cause) => {
  await prepare();
  for (const host of world.hosts) expect((await explain(host)).match(cause)).toHaveLength(1);
});
