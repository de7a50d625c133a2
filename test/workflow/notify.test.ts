/** Notification delivery over time: retries, isolation between receivers, and giving up. */
import { ApplicationFailure } from "@temporalio/common";
import type { TestWorkflowEnvironment } from "@temporalio/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { NoticeActivities } from "../../src/activities/notify/notice-watch.ts";
import type { NotifyActivities } from "../../src/activities/notify/notify.ts";
import { MOST_TRIES, retryDelayMs } from "../../src/domain/notify/retry.ts";
import { poke, QUEUES } from "../../src/temporal/messages.ts";
import { createTimeSkippingEnvironment } from "../support/workflows/time-skipping.ts";
import { historySize, withWorkers } from "../support/workflows/workflow-run.ts";
import { bundleOf } from "../support/workflows/bundles.ts";

let environment: TestWorkflowEnvironment;
beforeAll(async () => {
  environment = await createTimeSkippingEnvironment();
});
afterAll(() => environment.teardown());

/** Runs the `notify` workflow for one notification to completion. */
async function runNotify(id: string, activities: NotifyActivities): Promise<void> {
  const workflowBundle = await bundleOf();
  const input = { workflowId: `notify/${id}`, taskQueue: QUEUES.control, args: [{ id }] };
  await withWorkers({ env: environment, workflowBundle, activities, queues: [QUEUES.notify] }, () =>
    environment.client.workflow.execute("notify", input),
  );
}

test("a failing receiver is retried with backoff for a day, and does not delay another receiver", async () => {
  const at: number[] = [];
  const closed: unknown[] = [];
  const activities: NotifyActivities = {
    routeNotification: async () => ({ title: "it", targets: ["good", "never"] }),
    deliverNotification: async ({ target }) => {
      if (target === "good") return;
      at.push(await environment.currentTimeMs());
      const attempt = at.length;
      throw ApplicationFailure.create({
        type: "notification_unreachable",
        message: "away",
        nextRetryDelay: retryDelayMs(attempt, null),
      });
    },
    giveUpDelivery: async (it) => void closed.push(it),
    settleNotification: async (id) => void closed.push(id),
  };
  await runNotify("1", activities);
  expect(closed).toEqual([{ id: "1", target: "never", because: "tries" }, "1"]);
  expect(at).toHaveLength(MOST_TRIES);
  // Round the gaps, because elapsed real time adds to each one.
  const gaps = at.slice(1).map((time, i) => Math.floor((time - (at[i] ?? 0) + 500) / 10_000) * 10);
  expect(gaps.slice(0, 4)).toEqual([10, 20, 40, 80]);
  expect(gaps.at(-1)).toBe(1_800);
  const { history } = { history: await environment.client.workflow.getHandle("notify/1").fetchHistory() };
  expect(history.events?.length).toBeLessThan(40);
});

test("the notice watch checks every six hours and on a wake signal, also after continue-as-new", async () => {
  const at: number[] = [];
  let wake: () => void = () => undefined;
  const activities: NoticeActivities = {
    watchExpiry: async () => {
      at.push(await environment.currentTimeMs());
      return { certificates: 1, unread: [], opened: 0 };
    },
    watchAudit: async () => {
      wake();
      return { whole: true, rows: 3 };
    },
  };
  const looks = async (count: number): Promise<void> => {
    while (at.length < count) await new Promise<void>((resolve) => (wake = resolve));
  };
  await withWorkers({ env: environment, workflowBundle: await bundleOf(), activities, queues: [] }, async () => {
    const options = { workflowId: "notice-watch", taskQueue: QUEUES.control, args: [{ looksPerRun: 2 }] };
    const handle = await environment.client.workflow.start("noticeWatch", options);
    await looks(1);
    await environment.sleep(6 * 3_600_000 + 1_000);
    await looks(2);
    await environment.sleep(6 * 3_600_000 + 1_000);
    await looks(3);
    await handle.signal(poke, { cause: "test" });
    await looks(4);
    expect((await environment.client.workflow.getHandle("notice-watch").describe()).runId).not.toBe(
      handle.firstExecutionRunId,
    );
    await environment.client.workflow.getHandle("notice-watch").terminate();
  });
  expect(at.slice(1).map((time, i) => Math.round((time - (at[i] ?? 0)) / 3_600_000))).toEqual([6, 6, 0]);
});

const MOST_EVENTS = 2_000;
const MOST_BYTES = 4 * 1024 ** 2;
test("the history stays small with 50 failing receivers [V30]", async () => {
  const targets = Array.from({ length: 50 }, (_, i) => `receiver-${i}`);
  const activities: NotifyActivities = {
    routeNotification: async () => ({ title: "it", targets }),
    deliverNotification: async () => {
      throw ApplicationFailure.create({ type: "notification_refused", message: "no", nonRetryable: true });
    },
    giveUpDelivery: async () => undefined,
    settleNotification: async () => undefined,
  };
  await runNotify("50", activities);
  const size = await historySize(environment, "notify/50");
  console.log(`notify, 50 receivers that fail: ${JSON.stringify(size)}`);
  expect(size.events).toBeLessThan(MOST_EVENTS);
  expect(size.bytes).toBeLessThan(MOST_BYTES);
});

test("the notice watch continues as new before wake signals make its history long [V30]", async () => {
  let looks = 0;
  let wake: () => void = () => undefined;
  const activities: NoticeActivities = {
    watchExpiry: async () => ({ certificates: 1, unread: ["a", "b"], opened: 2 }),
    watchAudit: async () => {
      looks += 1;
      wake();
      return { whole: true, rows: 3 };
    },
  };
  await withWorkers({ env: environment, workflowBundle: await bundleOf(), activities, queues: [] }, async () => {
    const options = { workflowId: "notice-watch-long", taskQueue: QUEUES.control, args: [{}] };
    const handle = await environment.client.workflow.start("noticeWatch", options);
    const at = environment.client.workflow.getHandle("notice-watch-long");
    for (let look = 1; look <= 101; look += 1) {
      while (looks < look) await new Promise<void>((resolve) => (wake = resolve));
      await at.signal(poke, { cause: "test" });
    }
    expect((await at.describe()).runId).not.toBe(handle.firstExecutionRunId);
    const size = await historySize(environment, "notice-watch-long", handle.firstExecutionRunId);
    console.log(`notice-watch, a hundred looks that were poked: ${JSON.stringify(size)}`);
    expect(size.events).toBeLessThan(MOST_EVENTS);
    expect(size.bytes).toBeLessThan(MOST_BYTES);
    await at.terminate();
  });
});
