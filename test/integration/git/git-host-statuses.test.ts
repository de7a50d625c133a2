/** Real API and worker processes that fetch and post as a GitHub App, while the Git host's API fails. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import proto from "@temporalio/proto";
import type { Client } from "@temporalio/client";
import { expect, onTestFinished, test } from "vitest";
import { startPosting } from "../../../src/activities/git-host/watch-commits.ts";
import { editYaml } from "../../../src/demo/stage/repository.ts";
import { parseServerConfig } from "../../../src/domain/config/server-config.ts";
import { examine } from "../../../src/server/doctor/doctor.ts";
import { readDatabaseMetrics } from "../../../src/store/views/metrics.ts";
import { WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { startGitHub } from "../../support/fakes/git-hosts/github.ts";
import { tokenOf } from "../../support/fakes/git-hosts/host.ts";
import { myrctl } from "../../support/myrctl.ts";
import { prepareInstallation } from "../../support/worlds/small-installation.ts";

const onEnd = (close: () => Promise<unknown>): void => onTestFinished(async () => void (await close()), 120_000);
const poll = <T>(read: () => T) => expect.poll(read, { timeout: 240_000, interval: 250 });

async function doctor(configFile: string) {
  const parsed = parseServerConfig(await readFile(configFile, "utf8"), configFile, {});
  if (!parsed.ok) throw new Error("the configuration is invalid");
  const findings = await examine(parsed.settings, { timeoutMs: 60_000, skip: ["releases", "temporal", "git"] });
  return findings.find(({ check }) => check === "commit-status");
}

test("rollouts finish while no status can be posted, and the final statuses arrive later", async () => {
  const it = await prepareInstallation(["0.160.0", "0.161.0", "0.162.0"], onEnd);
  const { configFile } = it.server;
  const host = await startGitHub({ bare: join(it.root, "git/origin.git") });
  onEnd(host.close);
  const privateKeyFile = join(it.root, "app.pem");
  await writeFile(privateKeyFile, host.app.privateKey());
  for (const [key, value] of Object.entries({
    url: host.cloneUrl,
    apiUrl: host.apiUrl,
    web: { kind: "github" },
    credentials: { githubApp: { id: host.app.id, privateKeyFile } },
    commitStatus: { enabled: true },
  }))
    await editYaml(configFile, ["gitops", key], value);
  const column = async (text: string) => (await it.db.pool.query({ text, rowMode: "array" })).rows.flat();
  const rollouts = () => column("select state from rollouts where kind = 'change' order by n");
  const shown = () => Object.fromEntries(host.statuses.map(({ commit, description }) => [commit, description]));
  const unposted = async () =>
    (await readDatabaseMetrics(it.db.pool)).find(({ name }) => name === "myriarch_git_statuses_unposted")?.value;
  const workflow = it.client.workflow.getHandle(WORKFLOW_IDS.commitStatus);
  const commit = (version: string): Promise<string> =>
    it.repository.commit(version, async (work) => {
      await editYaml(join(work, "policies/demo.yaml"), ["spec"], { waves: [], healthWait: "1s" });
      await editYaml(join(work, "fleets/demo.yaml"), ["spec", "version", "target"], version);
    });

  const head = await commit("0.160.0");
  const [worker, api] = await Promise.all([it.start("worker"), it.start("api")]);
  await poll(shown).toEqual({ [head]: "No rollout needed" });
  await poll(async () => (await myrctl(["plan", "--no-forecast"], it.env)).code).toBe(0);
  await it.simulate(2, () => undefined);
  await poll(() => column("select 1 from agents where link = 'linked' and kind = 'updater'")).toHaveLength(2);
  await poll(() => column("select phase from attempts")).toEqual(["succeeded", "succeeded"]);

  // The first rollout starts while a post hangs.
  host.fail("hang");
  const invalid = await commit("latest");
  await poll(() => host.requests.some(({ path }) => path.endsWith(invalid))).toBe(true);
  const first = await commit("0.161.0");
  await poll(rollouts).toEqual(["succeeded"]);

  // The second one runs while the workflow sleeps for an hour.
  host.limitUntil(new Date(Date.now() + 7_200_000));
  host.fail(undefined);
  const timer = async () => (await workflow.fetchHistory()).events?.at(-1)?.timerStartedEventAttributes;
  await poll(async () => Number((await timer())?.startToFireTimeout?.seconds)).toBe(3_600);
  const posts = () => host.requests.filter(({ path }) => path.includes("/statuses/")).length;
  const before = posts();
  const second = await commit("0.162.0");
  await poll(rollouts).toEqual(["succeeded", "succeeded"]);
  await poll(unposted).toBe(3);
  expect([posts(), shown()]).toEqual([before, { [head]: "No rollout needed" }]);
  host.limitUntil(new Date(0));
  expect(await doctor(configFile)).toMatchObject({
    status: "warning",
    detail: expect.stringMatching(/3 commits.*rate limit/),
  });
  const histories = [
    await workflow.fetchHistory(),
    await it.client.workflow.getHandle(WORKFLOW_IDS.gitSync).fetchHistory(),
  ];

  // Pending statuses are still posted after the worker stops and the workflow is terminated.
  worker.signal("SIGTERM");
  await worker.exited;
  await workflow.terminate();
  await it.start("worker");
  await poll(shown).toEqual({
    [head]: "No rollout needed",
    [invalid]: "Invalid; the commit was not applied",
    [first]: "Rolled out",
    [second]: "Rolled out",
  });

  const rollback = await myrctl(["rollback", "demo", "--reason", "test"], it.env);
  expect(rollback).toMatchObject({ code: 0 });
  await poll(shown).toMatchObject({ [first]: "Rolled out", [second]: "A rollout was stopped" });

  await poll(unposted).toBe(0);
  await poll(async () => (await workflow.describe()).status.name).toBe("COMPLETED");
  // Any call to Temporal would throw.
  await startPosting({ pool: it.db.pool, now: () => new Date() }, {} as Client);
  expect(await doctor(configFile)).toMatchObject({ status: "ok" });

  const written = Buffer.concat([
    ...histories.map((history) => proto.temporal.api.history.v1.History.encode(history).finish()),
    await readFile(worker.logFile),
    await readFile(api.logFile),
  ]);
  const secrets = [...host.issued.keys(), ...host.requests.map(tokenOf), host.app.privateKey().slice(100, 150)];
  expect(secrets.filter((secret) => written.includes(secret))).toEqual([]);
}, 900_000);
