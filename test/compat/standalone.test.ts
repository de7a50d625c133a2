/**
 * This checkout starts on the standalone data folder of a release, in which a freeze, stops and holds block the fleets
 * (record/standalone-scenario.ts). The tests act only through the API, `myrctl` and Git, and run in order on one
 * installation.
 */
import { randomUUID } from "node:crypto";
import { readlink } from "node:fs/promises";
import { basename, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { editYaml, openDemoRepository } from "../../src/demo/stage/repository.ts";
import { eventually } from "../support/eventually.ts";
import { myrctl } from "../support/myrctl.ts";
import { answerTo, comparable, type Answer } from "./support/answers.ts";
import { exchange, secretOf } from "./support/credentials.ts";
import { INSTALLED_HOST, WAITING_HOST } from "./support/enrolled-host.ts";
import { DEPARTED_HOST, POD, podRoot } from "./support/pod.ts";
import { isFormat3, readJsonFixture, standaloneReleases } from "./support/releases.ts";
import {
  agentOn,
  agentsOf,
  control,
  OFFLINE_HOST,
  rolloutStates,
  startRecordedStandalone,
  startSimulator,
  untilEqual,
  untilStates,
  type Standalone,
} from "./support/standalone.ts";

const RECORDED = {
  "frozen/2": "waiting_window",
  "follower/2": "paused promotion",
  "stranded/2": "paused promotion",
  "rolled-back/2": "rolled_back",
  "rolled-back/3": "paused earlier_stop",
  "aborted/2": "aborted",
  "aborted/3": "paused earlier_stop",
  "no-evidence/2": "paused no_evidence",
  "data-flow/2": "paused data_flow",
  "analysis/2": "paused analysis",
};

describe.each(standaloneReleases())("an upgrade of a standalone installation from %s", (release) => {
  const closers: (() => Promise<unknown>)[] = [];
  let it: Standalone;
  let lastCommit = Promise.resolve();

  beforeAll(async () => void (it = await startRecordedStandalone(release, (close) => closers.push(close))));
  afterAll(async () => {
    for (const close of closers.toReversed()) await close();
  });

  const laterRollouts = async (): Promise<object> =>
    Object.fromEntries(Object.entries(await rolloutStates(it)).filter(([name]) => !name.endsWith("/1")));
  /** The collectors that run this version, by host name without its number. */
  const running = async (version: string): Promise<string[]> =>
    (await agentsOf(it))
      .filter((agent) => agent.kind === "collector" && agent.version === version)
      .map(({ hostName }) => hostName.replace(/-\d+$/, ""))
      .toSorted();
  const onVolume = async (): Promise<string> =>
    basename(await readlink(join(podRoot(it.path), "var/lib/myriarch/install/current")));
  async function commit(fleet: string, spec: object): Promise<void> {
    // Concurrent tests share the work tree.
    lastCommit = lastCommit.then(async () => {
      const repository = await openDemoRepository(join(it.path, "git"));
      await repository.commit(`Change ${fleet}`, async (work) => {
        for (const [key, value] of Object.entries(spec))
          await editYaml(join(work, `fleets/${fleet}.yaml`), ["spec", key], value);
      });
    });
    await lastCommit;
    await control(it, "gitops sync");
  }
  async function send(command: string, rollout: string): Promise<void> {
    const args = [command, rollout, "--reason", "upgraded", "--idempotency-key", randomUUID()];
    const answer = await eventually("a worker answers", async () => {
      const said = await myrctl(args, it.env);
      return !said.err.includes("control_unanswered") && said;
    });
    expect(answer.code, answer.err).toBe(0);
  }
  async function finish(command: string, rollout: string): Promise<void> {
    await send(command, rollout);
    await untilStates(it, { [rollout]: "succeeded" });
  }

  test("finds the freeze, the stops and the holds as they were", async () => {
    // Until their canaries have reconnected, some rollouts also have the hold no_evidence.
    await untilEqual(laterRollouts, RECORDED);
    expect(await it.get("/freezes")).toMatchObject({ items: [{ fleets: ["frozen"], reason: "recorded" }] });
    for (const rollout of ["rolled-back/2", "aborted/2"])
      expect(await it.get(`/rollouts/${rollout}`)).toMatchObject({ endedBy: { reason: "recorded" } });
    expect(await agentOn(it, INSTALLED_HOST, "collector")).toMatchObject({ version: "0.161.0" });
    await control(it, "audit verify");
  });

  const answers = readJsonFixture(release, "standalone-answers.json.gz") as Answer[];
  test.each(answers.map((answer) => [answer.command, answer] as const))(
    "keeps the exit code and JSON fields of %s",
    async (command, recorded) => {
      const { actual, expected } = comparable(recorded, await answerTo(command, release, it.path, it.env));
      expect(actual).toEqual(expected);
    },
  );

  if (isFormat3(release)) {
    test("limits the stored API tokens to their fleet roles", async () => {
      const [team, oncall] = [await secretOf(it, "team"), await secretOf(it, "oncall")];
      expect(await it.request("/api/v1/fleets", team)).toMatchObject({
        body: { items: [{ name: "pods" }, { name: "steady" }] },
      });
      const freeze = (token: string, fleet: string) =>
        it.request("/api/v1/freezes", token, { fleet, reason: "upgraded" });
      const forbidden = { status: 403, body: { code: "forbidden" } };
      expect(await it.request("/api/v1/fleets/frozen", team)).toMatchObject(forbidden);
      expect(await it.request("/api/v1/fleets/frozen", oncall)).toMatchObject({ status: 200 });
      expect(await freeze(oncall, "steady")).toMatchObject(forbidden);
      expect(await freeze(oncall, "pods")).toMatchObject({ status: 200, body: { changed: true } });
      await control(it, "unfreeze --fleet pods");
    });

    test("connects hosts with the credential that enroll wrote", async () => {
      const { items } = await it.get<{ items: { id: string; usedBy: string[] }[] }>(
        `/host-credentials?host=${WAITING_HOST}`,
      );
      expect(items.map(({ usedBy }) => usedBy.toSorted())).toEqual([[WAITING_HOST, INSTALLED_HOST]]);
      expect(await it.get(`/agents/${(await agentOn(it, INSTALLED_HOST, "collector"))?.uid}`)).toMatchObject({
        connected: true,
        credential: { hostCredentialId: items[0]?.id },
      });
    });

    test("keeps a token closed and a host revoked, and accepts the token's other host", async () => {
      const [kept, stolen] = [await secretOf(it, "kept-1"), await secretOf(it, "stolen-1")];
      expect(await exchange(it, "new-1")).toMatchObject({ body: { code: "token_closed" } });
      expect(await exchange(it, "stolen-1", stolen)).toMatchObject({ body: { code: "token_closed" } });
      expect(await exchange(it, "kept-1", kept)).toEqual({ status: 200, body: { secret: null, keepsIdentity: false } });
    });

    test("runs a pod from its volume, in the fleet of its limited token, and does not count a host that left", async () => {
      const pods = (await agentsOf(it)).filter(({ hostName, kind }) => hostName === POD && kind === "collector");
      expect(pods).toMatchObject([{ connected: true, version: "0.161.0", fleet: "pods" }]);
      expect(await onVolume()).toBe("0.161.0");
      expect(await agentOn(it, DEPARTED_HOST, "collector")).toMatchObject({ connected: false, fleet: "pods" });
      expect(await it.get("/fleets/pods")).toMatchObject({ agents: 1, offline: 0 });
    });
  }

  test("rolls out to the host that got a first install, and meanwhile changes no host of a held or frozen fleet", async () => {
    await commit("steady", { version: { target: "0.162.0" } });
    await untilStates(it, { "steady/2": "succeeded" });

    expect(await laterRollouts()).toEqual({ ...RECORDED, "steady/2": "succeeded" });
    // The first two are canaries that the release updated.
    expect(await running("0.162.0")).toEqual(["analysis", "data-flow", "installed", "steady"]);
    const configurations = ["aborted-0001", "aborted-0002"].map(async (host) =>
      JSON.stringify(await it.get(`/agents/${(await agentOn(it, host, "collector"))?.uid}/config`)),
    );
    expect((await Promise.all(configurations)).filter((text) => text.includes("verbosity: detailed"))).toHaveLength(1);
    expect(await it.get("/rollouts/follower/2")).toMatchObject({ promotion: { status: "leader_rolling_out" } });
    expect(await it.get("/rollouts/stranded/2")).toMatchObject({ promotion: { status: "leader_stopped" } });
    expect(await agentOn(it, WAITING_HOST, "updater")).toMatchObject({ firstInstall: { state: "frozen" } });
  });

  test.concurrent("lifts the freeze: the rollout, its follower and the first install finish", async ({ expect }) => {
    await control(it, "unfreeze --fleet frozen");
    await untilStates(it, { "frozen/2": "succeeded", "follower/2": "succeeded" });
    await untilEqual(async () => (await agentOn(it, WAITING_HOST, "collector"))?.version, "0.162.0");
    // The collector connects before its health check ends, and the updater would not stop until then.
    const updater = `/agents/${(await agentOn(it, WAITING_HOST, "updater"))?.uid}`;
    await expect
      .poll(() => it.get(updater))
      .toMatchObject({ packageStatus: { status: "installed", version: "0.162.0" } });
  });

  test.concurrent("promotes past a rolled-back leader, whose stop pauses a new successor until a resume", async () => {
    await finish("promote", "stranded/2");
    await commit("rolled-back", { parameters: { verbosity: "detailed" } });
    await untilStates(it, { "rolled-back/4": "paused earlier_stop" });
    await finish("resume", "rolled-back/4");
  });

  test.concurrent("lifts no_evidence when the canary returns", async () => {
    await startSimulator(it, "offline", (close) => closers.push(close));
    await untilStates(it, { "no-evidence/2": "succeeded" });
    expect(await agentOn(it, OFFLINE_HOST, "collector")).toMatchObject({ version: "0.162.0" });
  });

  test.concurrent("lifts data_flow with resume, for one wave at a time", async () => {
    await send("resume", "data-flow/2");
    await untilEqual(async () => (await it.get<{ wave: number }>("/rollouts/data-flow/2")).wave, 1);
    await untilStates(it, { "data-flow/2": "paused data_flow" });
    await finish("resume", "data-flow/2");
  });

  test.concurrent.each([
    ["earlier_stop", "resume", "aborted/3"],
    ["analysis", "retry", "analysis/2"],
  ])("lifts the hold %s with the control %s", (_, command, rollout) => finish(command, rollout));

  if (isFormat3(release))
    test.concurrent("updates the pod's volume without waiting for the host that left, and then forgets that host", async () => {
      await commit("pods", { version: { target: "0.162.0" } });
      await untilStates(it, { "pods/2": "succeeded" });
      expect(await onVolume()).toBe("0.162.0");
      await commit("pods", { hosts: { ephemeral: true, forgetAfter: "1s" } });
      await untilEqual(() => agentOn(it, DEPARTED_HOST, "collector"), undefined);
    });

  test("leaves no host on the old version", async () => {
    expect(await running("0.161.0")).toEqual([]);
  });
});
