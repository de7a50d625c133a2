/** Signals and updates on a real Temporal server: resets, their order, unknown names and extra keys. */
import { randomUUID } from "node:crypto";
import type { WorkflowHandle } from "@temporalio/client";
import proto, { type temporal } from "@temporalio/proto";
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import { arrayFromPayloads, defaultPayloadConverter } from "@temporalio/common";
import { offerBatch } from "../../../src/activities/rollout/open-offers.ts";
import { mayHaveUnhandledSignal } from "../../../src/activities/rollout/unhandled-signals.ts";
import { pokeReconcile } from "../../../src/activities/start-workflows.ts";
import { transaction } from "../../../src/store/database.ts";
import { applyMessage } from "../../../src/store/rollout/control-messages.ts";
import { createRolloutControls } from "../../../src/api/temporal/rollout-controls.ts";
import { QUEUES, WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { eventually } from "../../support/eventually.ts";
import { createRolloutWorld, type World } from "../../support/worlds/rollout-world.ts";
import { putArtifact } from "../../support/fakes/row-hosts.ts";
import { CONTINUE_AFTER_SIGNALS } from "../../../src/workflows/controls.ts";
import { freezeFlowPolicy } from "../../../src/domain/data-flow/gate/flow-policy.ts";
import { dataFlow } from "../../../src/domain/gitops/kinds/data-flow.ts";

const { ResetReapplyExcludeType, ResetReapplyType } = proto.temporal.api.enums.v1;
type HistoryEvent = temporal.api.history.v1.IHistoryEvent;

let world: World;
let worker: { stop(): Promise<void> };
/** The rollout that the test controls; 0 is the catch-up. */
let n: number;
beforeAll(async () => {
  world = await createRolloutWorld();
  for (const version of ["0.160.0", "0.161.0"]) await putArtifact(world.pool, version);
  worker = await world.startWorker();
});
afterAll(() => world.close());
beforeEach(async () => {
  n = 1;
  await world.begin("configured");
});

const workflow = (runId?: string): WorkflowHandle =>
  world.client.workflow.getHandle(
    n === 0 ? WORKFLOW_IDS.catchUp(world.fleet) : WORKFLOW_IDS.rollout(world.fleet, n),
    runId,
  );
const currentRun = async (): Promise<string> => (await workflow().describe()).runId;

type Entry = { action: string; outcome: string; claimed: string | null; detail: Record<string, unknown> };
async function entries(): Promise<Entry[]> {
  const { rows } = await world.pool.query<Entry>(
    `select substr(action, 9) as action, outcome, claimed, detail from audit
      where object = $1 and principal <> 'system' order by seq`,
    [`rollout/${world.fleet}/${n}`],
  );
  return rows;
}
const audited = async (): Promise<string[]> =>
  (await entries()).filter(({ claimed }) => claimed !== "barrier").map(({ action, outcome }) => `${action} ${outcome}`);

/**
 * Waits until all earlier controls are handled. An approval waits for them, so it sends an invalid one and awaits the
 * refusal.
 */
async function settle(): Promise<void> {
  const barriers = async (): Promise<number> => (await entries()).filter(({ claimed }) => claimed === "barrier").length;
  const before = await barriers();
  await workflow().signal("approve", { by: "barrier", wave: "no-such-wave" });
  await eventually("the barrier is handled", async () => (await barriers()) > before);
}

async function send(...names: string[]): Promise<void> {
  for (const name of names) await workflow().signal(name, { by: "ops", reason: "test" });
  await settle();
}

const waitsAt = (k: number): Promise<unknown> =>
  world.until(`wave ${k} waits`, async () => (await world.rollout(1)).waves[k]?.state === "waiting_approval");

/** Starts a rollout with three waves of one host, each of which needs an approval. */
async function startRollout(): Promise<void> {
  for (const name of ["h0", "h1", "h2"]) await world.hosts.add(name);
  const waves = [1, 2, "100%"].map((upTo, k) => ({ name: `w${k}`, upTo, approval: "required" }));
  await world.commit("0.161.0", { waves });
  // A worker that an earlier test stopped may have taken a task with it, which Temporal retries only after its timeout.
  const waits = async (): Promise<boolean> =>
    (await world.rollout(1).catch(() => undefined))?.state === "waiting_approval";
  await world.until("it waits for an approval", waits, 200_000);
}

type ResetOptions = { run?: string; after?: (event: HistoryEvent) => unknown; excludeMessages?: boolean };
/**
 * Resets the workflow as `temporal workflow reset` does: to its first workflow task, or the first one after an event.
 */
async function reset({ run, after = () => true, excludeMessages = false }: ResetOptions = {}): Promise<void> {
  const runId = run ?? (await currentRun());
  const events = (await workflow(runId).fetchHistory()).events ?? [];
  const point = events.slice(events.findIndex(after)).find((event) => event.workflowTaskCompletedEventAttributes);
  await world.client.workflowService.resetWorkflowExecution({
    namespace: world.client.options.namespace,
    workflowExecution: { workflowId: workflow().workflowId, runId },
    workflowTaskFinishEventId: point?.eventId ?? null,
    requestId: randomUUID(),
    reason: "test",
    resetReapplyType: ResetReapplyType.RESET_REAPPLY_TYPE_ALL_ELIGIBLE,
    resetReapplyExcludeTypes: excludeMessages
      ? [
          ResetReapplyExcludeType.RESET_REAPPLY_EXCLUDE_TYPE_SIGNAL,
          ResetReapplyExcludeType.RESET_REAPPLY_EXCLUDE_TYPE_UPDATE,
        ]
      : [],
  });
}
const isSignal = (name: string) => (event: HistoryEvent) =>
  event.workflowExecutionSignaledEventAttributes?.signalName === name;
const isPaused = async (): Promise<boolean> => (await world.rollout(n)).holds.operator !== undefined;

async function withoutWorker(work: () => Promise<void>): Promise<void> {
  await worker.stop();
  try {
    await work();
  } finally {
    worker = await world.startWorker();
  }
}

describe("a reset [V21]", () => {
  test.each<[string, ResetOptions]>([
    ["to the start", {}],
    ["to the task that handled the signal", { after: isSignal("approve") }],
  ])("%s does not let the approval of one wave approve the next, nor does a second reset", async (_to, options) => {
    await startRollout();
    await send("approve");
    await waitsAt(1);
    for (let resets = 0; resets < 2; resets += 1) {
      await reset(options);
      await settle();
      expect(Object.keys((await world.rollout(1)).approvals)).toEqual(["0"]);
    }
    expect(await audited()).toEqual(["approve accepted"]);
    await send("approve");
    await waitsAt(2);
  });

  test("repeats no resume, pause or unknown signal, and an equal new signal is obeyed [C25]", async () => {
    await startRollout();
    await send("pause", "resume", "stop");
    await eventually("the unknown signal is audited", async () => (await audited()).length === 3);
    const before = await audited();
    await reset();
    await settle();
    expect(await isPaused()).toBe(false);
    await send("pause");
    await reset();
    await settle();
    expect(await isPaused()).toBe(true);
    expect(await audited()).toEqual([...before, "pause accepted"]);
  });

  test("that excludes signals does not make a new pause look like an old one", async () => {
    await startRollout();
    await send("pause", "resume");
    await reset({ excludeMessages: true });
    await send("pause");
    expect(await isPaused()).toBe(true);
  });

  test("does not accept a refused signal or update that would be valid now", async () => {
    await startRollout();
    await workflow().signal("approve", { wave: "w1" });
    await settle();
    await workflow().signal("rollback", {});
    await expect(workflow().executeUpdate("approve", { args: [{ wave: "w1" }] })).rejects.toMatchObject({
      cause: { type: "control_conflict" },
    });
    await world.control("approve");
    await waitsAt(1);
    await reset();
    await settle();
    expect(await world.rollout(1)).toMatchObject({ state: "waiting_approval", ending: null });
    expect(await audited()).toEqual(["approve refused", "rollback refused", "approve refused", "approve accepted"]);
  });

  test("repeats no control of the API whose request row has expired", async () => {
    await startRollout();
    for (const control of ["pause", "resume", "approve"] as const) await world.control(control);
    await waitsAt(1);
    await world.pool.query("delete from control_requests");
    await reset();
    await settle();
    expect((await world.rollout(1)).state).toBe("waiting_approval");
    expect(await audited()).toEqual(["pause accepted", "resume accepted", "approve accepted"]);
  });

  test("obeys a pause that no worker had handled, and refuses a resume and an approval", async () => {
    await startRollout();
    await withoutWorker(async () => {
      for (const name of ["pause", "resume", "approve"]) await workflow().signal(name, {});
      await reset();
    });
    await settle();
    expect(await audited()).toEqual(["pause accepted", "resume refused", "approve refused"]);
    expect(await world.rollout(1)).toMatchObject({ state: "paused", approvals: {} });
  });

  test("of a run that continued as new after a flood of unknown signals repeats nothing [V33]", async () => {
    await startRollout();
    const first = await currentRun();
    await send("pause", "resume");
    // Stop the worker first. Otherwise the run could continue as new mid-flood and reach the limit a second time.
    await withoutWorker(async () => {
      await Promise.all(Array.from({ length: 200 }, () => workflow().signal("noise")));
    });
    await eventually("it has continued as new", async () => (await currentRun()) !== first);
    const noise = (await entries()).filter(({ action }) => action === "signal");
    expect(noise.filter(({ detail }) => detail["limitReached"] === true)).toHaveLength(1);

    expect(noise.length).toBeLessThan(20);
    await send("pause", "resume", "approve");
    await waitsAt(1);
    const controls = async (): Promise<string[]> => (await audited()).filter((entry) => entry !== "signal refused");
    const before = await controls();
    await reset({ run: first });
    await settle();
    expect(await controls()).toEqual(before);
    expect((await world.rollout(1)).state).toBe("waiting_approval");
  });

  test("of an aborted run does not abort the reopened rollout", async () => {
    await startRollout();
    const first = await currentRun();
    await send("approve");
    await waitsAt(1);
    await workflow().signal("abort", { reason: "test" });
    await workflow(first).result();
    await world.control("retry");
    await world.state(1, "waiting_approval");
    const scheduled = (await workflow(first).fetchHistory()).events ?? [];
    const end = scheduled.findIndex(
      (event) => event.activityTaskScheduledEventAttributes?.activityType?.name === "endRollout",
    );
    const decided = scheduled.slice(0, end).findLast((event) => event.workflowTaskStartedEventAttributes);
    // A reset to the start reapplies the abort signal. After a reset to the last task, the run has already decided to
    // end.
    for (const after of [() => true, (event: HistoryEvent) => String(event.eventId) === String(decided?.eventId)]) {
      await reset({ run: first, after });
      await settle();
      expect(await world.rollout(1)).toMatchObject({ state: "waiting_approval", ending: null });
    }
    expect(await audited()).toEqual(["approve accepted", "abort accepted", "retry accepted"]);
  });

  test("of a catch-up does not let an old resume lift a newer pause", async () => {
    await world.hosts.add("h0");
    await world.commit("0.161.0", { targetTimeout: "300s" });
    await world.state(1, "succeeded");
    n = 0;
    await world.hosts.add("late", "0.160.0", { script: { stopsAt: "installing" } });
    await world.until("it installs", async () =>
      (await world.targets(0)).some(({ attempts }) => attempts.at(-1)?.phase === "installing"),
    );
    await send("pause", "resume");
    await world.control("pause", {}, 0);
    await reset();
    await settle();
    expect(await isPaused()).toBe(true);
    expect(await audited()).toEqual(["pause accepted", "resume accepted", "pause accepted"]);
  });
});

test("signals that wait for the first workflow task are handled in their order [V21]", async () => {
  await startRollout();
  await withoutWorker(async () => {
    await workflow().terminate();
    const args = [{ fleet: world.fleet, n: 1 }];
    await world.client.workflow.start("rollout", {
      workflowId: workflow().workflowId,
      taskQueue: QUEUES.control,
      args,
    });
    for (const name of ["pause", "skip-window", "resume"]) await workflow().signal(name, {});
  });
  await settle();
  expect(await audited()).toEqual(["pause accepted", "skip-window accepted", "resume accepted"]);
  expect(await isPaused()).toBe(false);
});

describe("while no worker runs [C18]", () => {
  const impatient = (control: "pause" | "resume", key: string) =>
    createRolloutControls({ ...world, now: () => new Date(), deadlineMs: 300 }).control(
      world.fleet,
      1,
      control,
      {},
      "ada",
      key,
    );

  test("a resume that got no answer does not undo a later pause, nor does its repetition", async () => {
    await startRollout();
    await send("pause");
    await withoutWorker(async () => {
      await expect(impatient("resume", "first")).rejects.toMatchObject({ code: "control_unanswered" });
      expect(await impatient("pause", "second")).toMatchObject({ status: 200 });
    });
    await expect(world.controls.control(world.fleet, 1, "resume", {}, "ada", "first")).rejects.toMatchObject({
      code: "control_conflict",
    });
    expect(await isPaused()).toBe(true);
    await world.control("resume");
    expect(await isPaused()).toBe(false);
  });

  test("a resume by signal or update does not undo a later pause", async () => {
    await startRollout();
    let update: Promise<unknown> | undefined;
    await withoutWorker(async () => {
      await workflow().signal("resume", {});
      update = workflow()
        .executeUpdate("resume", { args: [{}] })
        .catch((error: unknown) => error);
      await impatient("pause", "only");
    });
    expect(await update).toMatchObject({ cause: { type: "control_conflict" } });
    expect(await audited()).toEqual(["pause accepted", "resume refused", "resume refused"]);
    await workflow().executeUpdate("resume", { args: [{}] });
    expect(await isPaused()).toBe(false);
  });

  test("a rollback does not wait behind a flood of earlier pauses, and they do not pause it", async () => {
    await startRollout();
    await send("approve");
    await waitsAt(1);
    const { runId } = await workflow().describe();
    await withoutWorker(async () => {
      for (let sent = 0; sent < CONTINUE_AFTER_SIGNALS; sent += 1) await workflow().signal("pause", {});
      await workflow().signal("rollback", { reason: "test" });
    });
    await world.state(1, "rolled_back");
    const { events } = await world.client.workflow.getHandle(workflow().workflowId, runId).fetchHistory();
    const children = (events ?? []).map((it) => it.startChildWorkflowExecutionInitiatedEventAttributes?.workflowId);
    expect(children).toContain(`${workflow().workflowId}/wave/back`);
    const applied = (events ?? []).filter(
      (it) => it.activityTaskScheduledEventAttributes?.activityType?.name === "applyControl",
    );
    const controls = applied.map(
      ({ activityTaskScheduledEventAttributes: it }) =>
        arrayFromPayloads(defaultPayloadConverter, it?.input?.payloads)[0],
    );
    expect(controls.slice(2, 4)).toMatchObject([{ control: "pause" }, { control: "rollback" }]);
    await workflow().result();
  });
});

test("unknown, reserved and undecodable signals are refused; extra keys are recorded by name [V33]", async () => {
  await startRollout();
  const undecodable = (signalName: string): Promise<unknown> =>
    world.client.workflowService.signalWorkflowExecution({
      namespace: world.client.options.namespace,
      workflowExecution: { workflowId: workflow().workflowId },
      signalName,
      input: { payloads: [{ metadata: { encoding: Buffer.from("json/plain") }, data: Buffer.from("{oops") }] },
    });
  await workflow().signal("Pause", { by: "ops", token: "s3cret" });
  await workflow().signal("__temporal_stop");
  await undecodable("halt");
  await undecodable("approve");
  await workflow().signal("refresh", { cause: "test" });
  await eventually("the approval is refused", async () => (await audited()).includes("approve refused"));
  await workflow().signal("pause", { by: "alerts", ticket: "INC-1", token: "s3cret" });
  await eventually("all are audited", async () => (await audited()).length === 5);
  const all = await entries();
  const unknown = all.filter(({ action }) => action === "signal");
  expect(new Set(unknown.map(({ outcome, claimed, detail }) => [outcome, claimed, detail["signal"]]))).toEqual(
    new Set([
      ["refused", "ops", "Pause"],
      ["refused", null, "_temporal_stop"],
      ["refused", null, "halt"],
    ]),
  );
  expect(all.filter(({ action }) => action !== "signal")).toMatchObject([
    { action: "approve", outcome: "refused" },
    { action: "pause", outcome: "accepted", detail: { extraKeys: ["ticket", "token"] } },
  ]);
  expect(JSON.stringify(all)).not.toContain("s3cret");
  expect(await isPaused()).toBe(true);
});

test("the API and a signal accept a lost service only by its name", async () => {
  await startRollout();
  const lose = async (name: string): Promise<void> => {
    const hold = { threshold: { at: new Date().toISOString(), by: "system", reason: "lost" } };
    const services = [{ signal: "logs", name, state: "silent", basis: "count", drop: 1, before: 1, after: 0 }];
    await world.pool.query(
      `with checked as (insert into flow_checks (fleet, n, host, wave, offered_at, state, status)
           select fleet, n, host, 0, now(), 'regressed', $2 from attempts where fleet = $1 and n = 1 and phase = 'succeeded'
           on conflict (fleet, n, host) do update set state = excluded.state, status = excluded.status)
       update rollouts set holds = $3, policy = policy || $4 where fleet = $1 and n = 1`,
      [world.fleet, { says: "", allowances: [], services }, hold, { dataFlow: freezeFlowPolicy(dataFlow.parse({})) }],
    );
  };
  const resume = (acceptLoss: string[]) =>
    createRolloutControls({ ...world, now: () => new Date(), deadlineMs: 60_000 }).control(
      world.fleet,
      1,
      "resume",
      { reason: "retired", acceptLoss },
      "ana",
      randomUUID(),
    );
  await send("approve");
  await waitsAt(1);
  await lose("audit");
  await expect(resume(["shop"])).rejects.toMatchObject({ code: "service_loss_not_accepted" });
  await resume(["audit"]);
  await lose("billing");
  await send("resume");
  await workflow().signal("resume", { reason: "retired", acceptLoss: ["billing"] });
  await settle();
  const resumes = (await entries()).filter(({ action }) => action === "resume");
  expect(resumes.map(({ outcome, detail }) => [outcome, detail["changed"], detail["acceptLoss"]])).toEqual([
    ["refused", undefined, undefined],
    ["accepted", true, ["audit"]],
    ["refused", undefined, undefined],
    ["accepted", true, ["billing"]],
  ]);
});

describe("a stop that Temporal has accepted, and the workflow has not applied yet", () => {
  const oneAtATime = { waves: [{ name: "all", upTo: "100%" }], maxConcurrent: 1 };
  const offered = async () =>
    (await world.pool.query("select from offers where fleet = $1 and n = 1", [world.fleet])).rowCount;

  test("keeps the wave from offering to the next host", async () => {
    for (const name of ["a", "b"]) await world.hosts.add(name, "0.160.0", { script: "silent" });
    await world.commit("0.161.0", oneAtATime);
    await world.until("one host has its offer", async () => (await offered()) === 1);
    const asked = vi.spyOn(world.client.workflow, "getHandle");
    await transaction(world.pool, async (tx) => {
      // Applying a control begins with this table.
      await tx.query("lock table idempotency");
      await world.signal("pause");
      for (const name of ["a", "b"]) world.hosts.script(name, "ok");
      for (const name of ["a", "b"]) await world.hosts.kick(name);
      await world.until("that host has succeeded", async () => (await world.rollout(1)).counts.succeeded === 1);
      asked.mockClear();
      await eventually("the wave tries again", async () => asked.mock.calls.length >= 3 || (await offered()) === 2);
    });
    asked.mockRestore();
    await world.state(1, "paused");
    expect(await offered()).toBe(1);
  });

  const wave = () => world.client.workflow.getHandle(WORKFLOW_IDS.wave(world.fleet, 1, 0));
  const terminate = () => workflow().terminate();
  /** As if a worker had died with the task. Temporal keeps the cancellation out of the history until it times out. */
  async function cancelDuringTask() {
    const { namespace } = world.client.options;
    await wave().signal("refresh", {});
    await eventually("the wave's task has started", async () => {
      if ((await wave().describe()).raw.pendingWorkflowTask?.startedTime) return true;
      const poll = () =>
        world.client.workflowService.pollWorkflowTaskQueue({ namespace, taskQueue: { name: QUEUES.control } });
      await world.client.withDeadline(Date.now() + 3_000, poll).catch(() => undefined);
      return false;
    });
    await wave().cancel();
  }
  test.each<[string, () => Promise<unknown>, () => Promise<unknown>, string, string]>([
    ["a pause survives a termination", () => world.signal("pause"), terminate, "paused", "pause"],
    ["a cancellation survives a termination", () => workflow().cancel(), terminate, "aborted", "abort"],
    [
      "a pause survives a reset that excludes signals",
      () => world.signal("pause"),
      () => reset({ excludeMessages: true }),
      "paused",
      "pause",
    ],
    ["a wave's cancellation survives its rollout's termination", () => wave().cancel(), terminate, "paused", "pause"],
    ["so does one that arrived during a lost workflow task", cancelDuringTask, terminate, "paused", "pause"],
    ["a wave's cancellation survives its rollout's reset", () => wave().cancel(), () => reset(), "paused", "pause"],
    ["a cancellation survives a reset", () => workflow().cancel(), () => reset(), "aborted", "abort"],
    [
      "a wave's cancellation survives its termination",
      () => wave().cancel(),
      () => wave().terminate(),
      "paused",
      "pause",
    ],
  ])("%s", async (_what, stop, lose, state, control) => {
    for (const name of ["a", "b"]) await world.hosts.add(name, "0.160.0", { script: "silent" });
    await world.commit("0.161.0", oneAtATime);
    await world.until("one host has its offer", async () => (await offered()) === 1);
    await withoutWorker(async () => {
      await stop();
      await lose();
    });
    await pokeReconcile(world.client, "a lost workflow");
    for (const name of ["a", "b"]) world.hosts.script(name, "ok");
    for (const name of ["a", "b"]) await world.hosts.kick(name);
    await world.state(1, state);
    expect(await audited()).toEqual([`${control} accepted`]);
    const forward = "select from offers where fleet = $1 and n = 1 and direction = 'forward' and kind = 'package'";
    expect((await world.pool.query(forward, [world.fleet])).rowCount).toBe(1);
  });

  async function deleteWorkflow(handle = workflow()) {
    const { workflowId, runId } = await handle.describe();
    const { namespace } = world.client.options;
    await world.client.workflowService.deleteWorkflowExecution({ namespace, workflowExecution: { workflowId, runId } });
    await eventually("its history is gone", () =>
      handle.describe().then(
        () => false,
        () => true,
      ),
    );
  }
  const marks = async () =>
    (
      await world.pool.query("select from rollout_workflows where (fleet, n) = ($1, $2) and namespace_id is not null", [
        world.fleet,
        n,
      ])
    ).rowCount;
  async function startSilent() {
    for (const name of ["a", "b"]) await world.hosts.add(name, "0.160.0", { script: "silent" });
    await world.commit("0.161.0", oneAtATime);
    await world.until("one host has its offer", async () => (await offered()) === 1 && (await marks()) === 1);
  }
  async function letHostsAnswer(...names: string[]) {
    await pokeReconcile(world.client, "a lost workflow");
    for (const name of names) world.hosts.script(name, "ok");
    for (const name of names) await world.hosts.kick(name);
  }

  test("may have been deleted with the workflow, so the rollout is paused until it is resumed", async () => {
    await startSilent();
    await withoutWorker(async () => {
      await world.signal("abort");
      await deleteWorkflow();
    });
    await letHostsAnswer("a", "b");
    await world.state(1, "paused");
    await world.until("the first host has succeeded", async () => (await world.rollout(1)).counts.succeeded === 1);
    expect([await offered(), (await world.rollout(1)).holds.operator?.by]).toEqual([1, "system"]);
    await world.control("resume");
    await world.state(1, "succeeded");
  });

  test.each<[string, () => Promise<unknown>]>([
    ["runs on", async () => {}],
    ["is terminated", terminate],
    ["is reset", () => reset()],
  ])("may have been deleted with a wave whose rollout %s", async (_what, lose) => {
    await startSilent();
    await withoutWorker(async () => {
      await wave().cancel();
      await deleteWorkflow(wave());
      await lose();
    });
    await letHostsAnswer("a", "b");
    await world.state(1, "paused");
    await world.until("the first host has succeeded", async () => (await world.rollout(1)).counts.succeeded === 1);
    expect(await offered()).toBe(1);
    await world.control("resume");
    await world.state(1, "succeeded");
  });

  test("is assumed only once for a deleted wave", async () => {
    await startSilent();
    await withoutWorker(async () => {
      await deleteWorkflow(wave());
      await terminate();
      const search = () => mayHaveUnhandledSignal({ ...world, now: () => new Date() }, { fleet: world.fleet, n });
      await search();
      expect(await isPaused()).toBe(true);
      const resume = { control: "resume", key: "resume", principal: "ada", via: "signal" } as const;
      await applyMessage(world.pool, { fleet: world.fleet, n, ...resume }, new Date());
      await search();
      expect(await isPaused()).toBe(false);
    });
  });

  test("is not assumed for a wave that was deleted after it had ended", async () => {
    await startRollout();
    await send("approve");
    await waitsAt(1);
    await eventually("the rollout has the wave's result", async () =>
      (await workflow().fetchHistory()).events?.some((it) => it.childWorkflowExecutionCompletedEventAttributes),
    );
    await withoutWorker(async () => {
      await deleteWorkflow(wave());
      await terminate();
      await mayHaveUnhandledSignal({ ...world, now: () => new Date() }, { fleet: world.fleet, n });
      expect(await isPaused()).toBe(false);
    });
  });

  test("is not assumed after the loss of Temporal's database, so the rollout continues", async () => {
    await startSilent();
    await withoutWorker(async () => {
      await deleteWorkflow();
      await world.pool.query("update rollout_workflows set namespace_id = 'lost' where fleet = $1", [world.fleet]);
    });
    await letHostsAnswer("a", "b");
    await world.state(1, "succeeded");
  });

  test("may have been deleted with a running catch-up, but not with one that had ended", async () => {
    await world.hosts.add("a", "0.160.0");
    await world.commit("0.161.0", oneAtATime);
    await world.state(1, "succeeded");
    n = 0;
    const isIdle = async () => (await workflow().describe()).status.name === "COMPLETED";
    await world.hosts.add("b", "0.160.0");
    await world.until(
      "b has caught up",
      async () => (await world.hosts.versions())["0.161.0"] === 2 && (await isIdle()),
    );
    await deleteWorkflow();
    await world.hosts.add("c", "0.160.0", { script: "silent" });
    await world.until("the next round runs", async () => (await marks()) === 1);
    expect((await world.rollout(0)).holds).toEqual({});
    await withoutWorker(deleteWorkflow);
    await letHostsAnswer("c");
    await world.state(0, "paused");
    await world.until("c has caught up", async () => (await world.rollout(0)).counts.succeeded === 2);
    await world.hosts.add("d", "0.160.0");
    await world.until("d is planned", async () => (await world.targets(0)).some(({ hostName }) => hostName === "d"));
    const scope = { fleet: world.fleet, n, k: null, direction: "forward" } as const;
    await transaction(world.pool, (tx) => offerBatch(tx, scope, 10, new Date(), async () => null));
    const offers = await world.pool.query("select from offers where host = $1", [world.hosts.find("d").uid]);
    expect(offers.rowCount).toBe(0);
    await world.control("resume", {}, 0);
    await world.until("d has caught up", async () => (await world.hosts.versions())["0.161.0"] === 4);
  });

  test("that may have been deleted also pauses the next commit's rollout", async () => {
    await startSilent();
    await withoutWorker(deleteWorkflow);
    await letHostsAnswer("a", "b");
    await world.state(1, "paused");
    await world.commit("0.161.0", oneAtATime, {}, { verbosity: "detailed" });
    const next = await world.state(2, "paused", "succeeded");
    expect(next).toMatchObject({ state: "paused", holds: { operator: { kind: "deleted_workflow" } } });
    await world.control("resume", {}, 2);
    await world.state(2, "succeeded");
  });

  test("a termination cancels the running wave, which pauses nothing, also after a reset", async () => {
    await world.hosts.add("a", "0.160.0", { script: "silent" });
    await world.commit("0.161.0", oneAtATime);
    await world.until("the host has its offer", async () => (await offered()) === 1);
    const after = (event: HistoryEvent) => event.childWorkflowExecutionStartedEventAttributes;
    await withoutWorker(async () => {
      await terminate();
      const isCancelled = (event: HistoryEvent) => event.workflowExecutionCancelRequestedEventAttributes;
      await eventually("the wave is cancelled", async () => (await wave().fetchHistory()).events?.some(isCancelled));
      await reset({ after });
      await terminate();
      await mayHaveUnhandledSignal({ ...world, now: () => new Date() }, { fleet: world.fleet, n });
      expect(await audited()).toEqual([]);
    });
  });

  test("a pause that was handled and resumed is not applied again after a termination", async () => {
    await startRollout();
    await send("pause");
    await send("resume");
    const terminated = await currentRun();
    await terminate();
    await pokeReconcile(world.client, "a lost workflow");
    await eventually("it runs again", async () => (await currentRun()) !== terminated);
    await settle();
    expect([await audited(), await isPaused()]).toEqual([["pause accepted", "resume accepted"], false]);
  });

  test("is noticed while no worker runs", async () => {
    await world.hosts.add("a", "0.160.0");
    await world.commit("0.161.0", { waves: [{ name: "all", upTo: "100%", approval: "required" }] });
    await world.state(1, "waiting_approval");
    const isWaiting = () => mayHaveUnhandledSignal({ ...world, now: () => new Date() }, { fleet: world.fleet, n });
    await worker.stop();
    await world.signal("pause");
    expect(await isWaiting()).toBe(true);
    worker = await world.startWorker();
    await world.state(1, "paused");
    await expect.poll(isWaiting).toBe(false);
  });
});
