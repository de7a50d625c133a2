/**
 * An upgrade as a user does it: this checkout starts on the data folder of a release, in the middle of its rollouts
 * (record/scenario.ts). The tests share one installation and run in order.
 */
import { readFile, readlink, rm } from "node:fs/promises";
import { basename, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { editYaml } from "../../src/demo/stage/repository.ts";
import type { CommitStatus } from "../../src/domain/api-schemas/commit.ts";
import { eventually } from "../support/eventually.ts";
import { myrctl } from "../support/myrctl.ts";
import { answerTo, recordedAnswers } from "./support/answers.ts";
import { ONLINE_FAILURES, onlineCommands } from "./support/commands.ts";
import { describeStall } from "./support/describe-stall.ts";
import { expectSameAnswer } from "./support/expect-intended.ts";
import {
  OLD_HOST,
  PARKED,
  REPLAY_MS,
  quarantinedOn,
  startInstallation,
  UPGRADED_HOST,
  type Agent,
  type Installation,
} from "./support/installation.ts";
import { isFormat4, latestRelease, recordedReleases } from "./support/releases.ts";

type Rollout = { fleet: string; n: number; kind: string; state: string; holds: object };
type Target = { hostName: string; phase: string; attempts: unknown[] };
type Run = { workflowId: string; runId: string; type: string };

describe.each(recordedReleases())("an upgrade from %s", (release) => {
  const closers: (() => Promise<unknown>)[] = [];
  let it: Installation;
  let startedAt: Date;
  /** The workflow runs that were open when the release stopped. */
  const openRuns: Run[] = [];

  beforeAll(async () => {
    startedAt = new Date();
    it = await startInstallation(release, (close) => closers.push(close));
    for await (const { workflowId, runId, type, startTime, closeTime } of it.temporal.workflow.list())
      if (startTime < startedAt && (closeTime ?? startedAt) >= startedAt) openRuns.push({ workflowId, runId, type });
  });
  afterAll(async () => {
    for (const close of closers.toReversed()) await close();
  });

  const list = async <T>(path: string): Promise<T[]> => (await it.get<{ items: T[] }>(path)).items;
  const states = async (): Promise<Record<string, string>> => {
    const changes = (await list<Rollout>("/rollouts")).filter(({ kind }) => kind === "change");
    return Object.fromEntries(changes.map(({ fleet, n, state }) => [`${fleet}/${n}`, state]));
  };
  const untilSucceeded = (rollout: string): Promise<boolean> =>
    eventually(`${rollout} to succeed`, async () => (await states())[rollout] === "succeeded", REPLAY_MS, {
      pause: () => delay(250),
      explain: () => describeStall(it, rollout),
    });
  const installedOn = async (host: string): Promise<string> =>
    basename(await readlink(join(it.path, "hosts", host, "install", "current")));
  async function expectFinishedWithoutRestart(rollout: string): Promise<void> {
    await untilSucceeded(rollout);
    const { workflowId = "", runId } = openRuns.find((run) => run.workflowId === `rollout/${rollout}`) ?? {};
    // This follows continue-as-new, and would throw if the original run had failed.
    expect(await it.temporal.workflow.getHandle(workflowId, runId).result()).toMatchObject({
      state: "succeeded",
    });
    const targets = await list<Target>(`/rollouts/${rollout}/targets`);
    expect(new Set(targets.map(({ phase, attempts }) => `${phase} ${attempts.length}`))).toEqual(
      new Set(["succeeded 1"]),
    );
  }

  test("finds the rollouts, the blocked fleet and the hosts as they were, and starts nothing [C11]", async () => {
    // Until the gates see the updated hosts again, a rollout may have the hold no_evidence, and `resume` then needs a reason.
    await expect
      .poll(async () => (await list<Rollout>("/rollouts")).flatMap(({ holds }) => Object.keys(holds)), {
        interval: 250,
      })
      .not.toContain("no_evidence");
    expect(await states()).toEqual({
      "demo/1": "succeeded",
      "demo/2": "waiting_approval",
      "paused/1": "succeeded",
      "paused/2": "paused",
      "blocked/1": "succeeded",
      "blocked/2": "aborted",
    });
    expect(await it.get("/fleets/blocked")).toMatchObject({ held: { n: 2 } });
    expect(await quarantinedOn(it.path, UPGRADED_HOST)).toEqual([]);
    // An agent that lost its identity would be listed a second time.
    expect((await list<Agent>("/agents")).filter(({ connected }) => !connected)).toEqual([]);
    expect([await installedOn(UPGRADED_HOST), await installedOn(OLD_HOST)]).toEqual(["0.161.0", "0.161.0"]);
  });

  test("shows what the stored rollouts change", async () => {
    expect(await it.get("/rollouts/demo/2/changes")).toMatchObject({
      version: { changes: [{ from: "0.161.0", to: "0.162.0" }] },
    });
    expect(await it.get("/rollouts/demo/0/changes")).toMatchObject({
      configuration: { groups: [{ firstConfiguration: true, removed: 0 }], unavailable: 0 },
    });
  });

  test.each([
    ["demo/2", "rolling_out"],
    ["paused/2", "paused"],
    ["blocked/2", "stopped"],
  ])("the status of the commit behind %s lists that rollout as %s", async (rollout, state) => {
    const { commit } = await it.get<{ commit: string }>(`/rollouts/${rollout}`);
    // The commit is known once the first Git sync has read the history.
    await expect
      .poll(async () => (await it.get<CommitStatus>(`/commits/${commit}`)).fleets, { interval: 500 })
      .toContainEqual(expect.objectContaining({ rollout, state }));
  });

  test("replays every workflow that was open", async () => {
    expect(openRuns.map(({ type }) => type)).toEqual(
      expect.arrayContaining([
        "rollout",
        "wave",
        "gitSync",
        "reconcile",
        ...(isFormat4(release) ? ["sweeps", "historyRetention"] : []),
      ]),
    );
    for (const { workflowId, runId } of openRuns) {
      const handle = it.temporal.workflow.getHandle(workflowId, runId);
      // Only a worker that has replayed the history can answer. Temporal refuses queries while it retries a workflow task.
      await expect
        .poll(() => handle.query("__stack_trace"), { interval: 500, message: workflowId })
        .toEqual(expect.any(String));
      expect((await handle.describe()).status.name, workflowId).not.toBe("FAILED");
    }
  });

  if (release === "0.3.0")
    test("wakes the workflows that were parked when the server died, in their original runs", async () => {
      const parked = openRuns.filter(({ workflowId }) => PARKED.includes(workflowId));
      expect(parked).toHaveLength(PARKED.length);
      const hasWorked = async ({ workflowId, runId }: Run): Promise<boolean> => {
        const { events } = await it.temporal.workflow.getHandle(workflowId, runId).fetchHistory();
        return (events ?? []).some(
          ({ eventTime, workflowTaskCompletedEventAttributes: completed }) =>
            Boolean(completed) && Number(eventTime?.seconds) * 1_000 >= startedAt.getTime(),
        );
      };
      await expect.poll(() => Promise.all(parked.map(hasWorked)), { interval: 500 }).toEqual([true, true, true]);
    });

  if (release === latestRelease())
    test.each(recordedAnswers().online.map((answer) => [answer.command, answer] as const))(
      "keeps the exit code and JSON fields of %s",
      async (command, recorded) => expectSameAnswer(recorded, await answerTo(command, release, it.path)),
    );
  else
    test("reads and changes the stored rows with today's commands", async () => {
      const failures: Record<string, number> = {};
      for (const command of await onlineCommands(it.get)) {
        const { exitCode } = await answerTo(command, release, it.path);
        if (exitCode !== 0) failures[command] = exitCode;
      }
      expect(failures).toEqual(ONLINE_FAILURES);
    });

  test.concurrent("finishes the paused rollout after a signal", async () => {
    await it.temporal.workflow.getHandle("rollout/paused/2").signal("resume", { by: "a script" });
    await expectFinishedWithoutRestart("paused/2");
  });

  test.concurrent("finishes the waiting rollout after an approval, on a host with the release's updater state", async () => {
    const approve = ["approve", "demo/2", "--wave", "rest", "--idempotency-key", "once"];
    const said = await eventually("a worker answers", async () => {
      const answer = await myrctl(approve, { MYRIARCH_DATA: it.path });
      return !answer.err.includes("control_unanswered") && answer;
    });
    expect(said).toMatchObject({ code: 0 });
    await expectFinishedWithoutRestart("demo/2");
    expect(await installedOn(UPGRADED_HOST)).toBe("0.162.0");
  });

  test.concurrent("unblocks the fleet with a new version and configuration, on a host that still runs the release's updater", async () => {
    await it.stage.repository.commit("Skip the bad version", async (work) => {
      await rm(join(work, "fleets/invalid.yaml"));
      await editYaml(join(work, "fleets/blocked.yaml"), ["spec", "version", "target"], "0.162.0");
      await editYaml(join(work, "fleets/blocked.yaml"), ["spec", "parameters"], { verbosity: "detailed" });
    });
    await untilSucceeded("blocked/3");
    const { commit } = await it.get<{ commit: string }>("/rollouts/blocked/3");
    const waited = await myrctl(["wait", "--commit", commit, "--timeout", "2m", "--json"], { MYRIARCH_DATA: it.path });
    expect(JSON.parse(waited.out)).toMatchObject({ state: "rolled_out", fleets: [{ rollout: "blocked/3" }] });
    expect(await it.get("/fleets/blocked")).toMatchObject({ held: null });
    expect(await installedOn(OLD_HOST)).toBe("0.162.0");
    expect(await readFile(join(it.path, "hosts", OLD_HOST, "supervisor", "effective.yaml"), "utf8")).toContain(
      "verbosity: detailed",
    );
  });
});
