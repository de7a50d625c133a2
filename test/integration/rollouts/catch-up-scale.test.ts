/** Catch-up of a thousand hosts. */
import proto from "@temporalio/proto";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { CHANNELS } from "../../../src/domain/channels.ts";
import { notify } from "../../../src/store/database.ts";
import { WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { putArtifact } from "../../support/fakes/row-hosts.ts";
import { catchUpSteps } from "../../support/worlds/catch-up-steps.ts";
import { createRolloutWorld, type World } from "../../support/worlds/rollout-world.ts";

let world: World;
const { watchCap, one, mostInFlight, settled, proven, everybodyIsBack } = catchUpSteps(() => world);
beforeAll(async () => {
  world = await createRolloutWorld();
  for (const version of ["0.160.0", "0.161.0", "0.162.0"]) await putArtifact(world.pool, version);
  await watchCap();
  await world.startWorker();
});
afterAll(() => world.close());
beforeEach(() => world.begin());

describe("a thousand hosts", () => {
  const CAP = 100;
  const THOUSAND = 1_000;

  test("that reconnect within a minute are all updated in arrival order, within the limit, with small histories [V37]", async () => {
    const policy = { maxConcurrent: CAP, targetTimeout: "300s" };
    await proven(1, policy);
    // Give the hosts a configuration from the start. Without one they would count as new and take no slot.
    const config = await one<string>("select config_hash::text from wanted where fleet = $1");
    await world.pool.query(
      `alter table agents alter remote_config_hash set default '${config}', alter remote_config_status set default 1`,
    );
    await world.hosts.addMany("away", THOUSAND, { connected: false });
    await notify(world.pool, CHANNELS.agents);
    const waiting = () =>
      one<number>("select count(*)::int from attempts where fleet = $1 and n = 0 and phase = 'pending'");
    await world.until("a thousand wait for their hosts", async () => (await waiting()) === THOUSAND);
    await everybodyIsBack();
    await world.until("some have begun", async () => (await waiting()) < THOUSAND);
    for (const name of ["late0", "late1", "late2"]) await world.hosts.add(name);
    await world.until(
      "everybody has caught up",
      async () => (await world.hosts.versions())["0.161.0"] === THOUSAND + 4,
      800_000,
    );
    await settled("0.161.0", THOUSAND + 4);
    expect(await mostInFlight()).toBeLessThanOrEqual(CAP);
    expect(await inTurn()).toEqual({ targets: THOUSAND + 4, tries: 1, early: 0 });
    const most = await historyOf(WORKFLOW_IDS.catchUp(world.fleet));
    console.log(`catch-up of 1,000 hosts, ${CAP} at once: ${JSON.stringify(most)}`);
    expect(most.events).toBeLessThan(4_000);
    expect(most.bytes).toBeLessThan(4 * 1024 ** 2);
  }, 900_000);
});

/** Counts the targets that got an offer, the most attempts of any target, and the targets offered out of order. */
async function inTurn(): Promise<Record<string, number>> {
  const { rows } = await world.pool.query<Record<string, number>>(
    `with o as (select t.ord, min(f.opened_at) as at, count(distinct f.attempt)::int as tries from targets t
        join offers f using (fleet, n, host) where fleet = $1 and n = 0 and f.direction = 'forward' group by t.ord)
     select count(*)::int as targets, max(tries) as tries,
       (select count(*)::int from (select at, max(at) over (order by ord rows between unbounded preceding and 1 preceding) as before
         from o) x where x.at < x.before) as early from o`,
    [world.fleet],
  );
  return rows[0] ?? {};
}

/** The number of runs of a workflow, and the largest history of any run in events and in bytes. */
async function historyOf(workflowId: string): Promise<{ runs: number; events: number; bytes: number }> {
  const most = { runs: 0, events: 0, bytes: 0 };
  for await (const { runId } of world.client.workflow.list({ query: `WorkflowId = '${workflowId}'` })) {
    const history = await world.client.workflow.getHandle(workflowId, runId).fetchHistory();
    most.runs += 1;
    most.events = Math.max(most.events, history.events?.length ?? 0);
    most.bytes = Math.max(most.bytes, proto.temporal.api.history.v1.History.encode(history).finish().byteLength);
  }
  if (most.runs === 0) throw new Error(`${workflowId} never ran`);
  return most;
}
