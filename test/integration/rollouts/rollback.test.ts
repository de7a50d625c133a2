/** Rollbacks through the API, on real workflows: without Temporal, behind a newer rollout, and of a whole fleet. */
import { Client, Connection } from "@temporalio/client";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { createRolloutControls } from "../../../src/api/temporal/rollout-controls.ts";
import { listAudit } from "../../../src/store/auth/audit-read.ts";
import { WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { putArtifact } from "../../support/fakes/row-hosts.ts";
import { createChoiceWorld, type ChoiceWorld } from "../../support/worlds/choice-world.ts";
import type { World } from "../../support/worlds/rollout-world.ts";

let at: ChoiceWorld;
let world: World;
let worker: { stop(): Promise<void> };
beforeAll(async () => {
  at = await createChoiceWorld();
  ({ world } = at);
  for (const version of ["0.160.0", "0.161.0", "0.162.0"]) await putArtifact(world.pool, version);
  worker = await world.startWorker();
});
afterAll(() => at.close());
beforeEach(async () => {
  await world.begin("configured");
  for (const name of ["h0", "h1"]) await world.hosts.add(name);
});

const url = (): string => `/api/v1/fleets/${world.fleet}/rollback`;
const preview = async (query = ""): Promise<unknown> =>
  (await at.api.app.inject({ url: url() + query, headers: at.api.as.viewer })).json();
const rollBack = (body: object = {}, headers: object = {}) =>
  at.api.app.inject({
    method: "POST",
    url: url(),
    headers: { ...at.api.as.operator, ...headers },
    payload: { reason: "drops spans", ...body },
  });

test.each(["control", "signal"] as const)(
  "a fleet rollback aborts the newer rollout and its workflow, goes no further back, and is undone by a %s",
  async (send) => {
    const { fleet } = world;
    await world.commit("0.161.0");
    await world.state(1, "succeeded");
    await world.commit("0.162.0", { waves: [{ name: "all", upTo: "100%", approval: "required" }] });
    await world.state(2, "waiting_approval");
    expect(await preview()).toMatchObject({
      rollout: `${fleet}/1`,
      allowed: true,
      undoes: [`${fleet}/2`],
      returning: 2,
      groups: [{ hostNames: ["h0", "h1"], fromVersion: "0.161.0", toVersion: "0.160.0", obstacle: null }],
    });
    for (const to of [1, 2, 9]) expect(await preview(`?to=${to}`)).toMatchObject({ allowed: false, rollout: null });
    expect((await rollBack({ rollout: `${fleet}/2` })).statusCode).toBe(409);
    expect((await rollBack({ reason: undefined })).json()).toMatchObject({ code: "reason_required" });

    const key = { "idempotency-key": `once-${send}` };
    expect((await rollBack({}, key)).json()).toMatchObject({ rollout: `${fleet}/1`, changed: true });
    expect((await world.rollout(2)).state).toBe("aborted");
    expect(await world.state(1, "rolled_back")).toMatchObject({ back: 2, notRolledBack: 0 });
    expect(await world.client.workflow.getHandle(WORKFLOW_IDS.rollout(fleet, 2)).result()).toEqual({
      state: "aborted",
    });
    expect((await world.state(3, "paused")).holds).toHaveProperty("earlier_stop");
    expect((await rollBack()).statusCode).toBe(409);
    expect(await world.hosts.versions()).toEqual({ "0.160.0": 2 });

    await expect(world.control("resume", { reason: "a false alarm" }, 3)).rejects.toThrow("--reapply");
    // A rollout's row exists a moment before its workflow.
    const successor = world.client.workflow.getHandle(WORKFLOW_IDS.rollout(fleet, 3));
    await world.until("it has a workflow", () => successor.describe().then(Boolean, () => false));
    await world[send]("resume", { reapply: true, reason: "a false alarm" }, 3);
    await world.state(3, "waiting_approval");
    await world.control("approve", {}, 3);
    await world.state(3, "succeeded");
    expect((await rollBack({}, key)).json()).toMatchObject({ rollout: `${fleet}/1` });
    expect((await world.rollout(3)).state).toBe("succeeded");
  },
);

test.each(["rollback", "revert"])("a %s does not wait for hosts in their health wait", async (how) => {
  await world.commit("0.161.0", { healthWait: "1h", targetTimeout: "2h" });
  await world.until("both are watched", async () => (await world.rollout(1)).counts.health_wait === 2);
  await (how === "rollback" ? rollBack() : world.commit("0.160.0"));
  await world.until("both have returned", async () => (await world.hosts.versions())["0.160.0"] === 2);
  expect((await world.targets(1)).map(({ attempts }) => attempts[0]?.phase)).toEqual(["cancelled", "cancelled"]);
});

test("a rollback without Temporal is audited, stops the change, and finishes when Temporal is back", async () => {
  await world.commit("0.161.0", {
    waves: [
      { name: "canary", upTo: 1 },
      { name: "all", upTo: "100%", approval: "required" },
    ],
  });
  await world.state(1, "waiting_approval");
  await worker.stop();
  const connection = Connection.lazy({ address: "127.0.0.1:1" });
  const client = new Client({ connection });
  const controls = createRolloutControls({ pool: world.pool, client, now: () => new Date(), deadlineMs: 200 });
  const result = await controls.control(world.fleet, 1, "rollback", { reason: "drops spans" }, "ada", "1");
  await connection.close();
  expect(result).toMatchObject({ status: 202, answer: { changed: true, state: "rolling_back", pending: true } });
  expect(result.answer.waiting).toContain("Temporal");
  expect(await listAudit(world.pool, { action: "rollout.rollback", before: undefined, limit: 1 })).toMatchObject([
    { object: `rollout/${world.fleet}/1`, principal: "ada", outcome: "accepted" },
  ]);
  worker = await world.startWorker();
  expect(await world.state(1, "rolled_back")).toMatchObject({ back: 1, notRolledBack: 0 });
  expect(world.hosts.sent.flatMap(({ version }) => version ?? [])).toEqual(["0.161.0", "0.160.0"]);
});
