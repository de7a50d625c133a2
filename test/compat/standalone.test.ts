/**
 * This checkout starts on the standalone data folder of a release, in which a freeze, stops and holds block the fleets
 * (record/standalone-scenario.ts). The tests act only through the API, `myrctl` and Git, and run in order on one
 * installation.
 */
import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { readFile, readlink } from "node:fs/promises";
import { basename, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { editYaml, openDemoRepository } from "../../src/demo/stage/repository.ts";
import type { WatchedReport } from "../../src/domain/api-schemas/watched.ts";
import { COUNTING_NAME } from "../../src/domain/collector/counting.ts";
import { eventually } from "../support/eventually.ts";
import { myrctl } from "../support/myrctl.ts";
import { answerTo, recordedAnswers } from "./support/answers.ts";
import { exchange, secretOf } from "./support/credentials.ts";
import { FILTER_ALL, readDelivery, untilDelivering, untilReporting, type Delivery } from "./support/delivery.ts";
import { INSTALLED_HOST, ownSecretFile, WAITING_HOST } from "./support/enrolled-host.ts";
import { expectSameAnswer } from "./support/expect-intended.ts";
import { AWAITING_USER, checksOf, targetsOf } from "./support/gate.ts";
import { DEPARTED_HOST, POD, podRoot } from "./support/pod.ts";
import { isFormat3, isFormat4, isFormat5, isFormat6, latestRelease, standaloneReleases } from "./support/releases.ts";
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
import { CAPABILITIES, startWatched, UNSEEN_HOST, WATCHED_HOSTS } from "./support/watched.ts";

const BLOCKED = {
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
const SINCE_0_4 = {
  "declared/2": "waiting_approval",
  "dropping/2": "waiting_approval",
  "forecast/2": "waiting_approval",
  "spent/2": "succeeded",
  "pay-db/2": "succeeded",
};
const SINCE_0_5 = { ...AWAITING_USER, "deleted/2": "paused operator", "vanished/2": "paused operator" };
const SINCE_0_6 = { "ungated/2": "waiting_approval", "silenced/2": "paused data_flow" };
/** The rollouts whose data flow checks are decided after the upgrade, without a user. */
const UNDECIDED = new Set(["passing/2", "failing/2", "outage/2", "overdue/2"]);
const SIMULATED = /-\d{4}$/;
const SERVICES = ["audit", "checkout", "payments", "search"];
/** The fleets with traffic, and those of teams. They have tests of their own. */
const OTHER_FLEETS = /^(declared|dropping|forecast|spent|losing|ungated|minimal|counted|silenced|pay-|shop-)/;
const GATE_FLEETS = new Set([...Object.keys(AWAITING_USER), ...UNDECIDED, "drifted/0"].map((it) => it.split("/")[0]));

describe.each(standaloneReleases())("an upgrade of a standalone installation from %s", (release) => {
  const closers: (() => Promise<unknown>)[] = [];
  const recordedStates = {
    ...BLOCKED,
    ...(isFormat4(release) && SINCE_0_4),
    ...(isFormat5(release) && SINCE_0_5),
    ...(isFormat6(release) && SINCE_0_6),
  };
  const startedAt = new Date().toISOString();
  let it: Standalone;
  let readyAt: string;
  let lastCommit = Promise.resolve();

  beforeAll(async () => {
    it = await startRecordedStandalone(release, (close) => closers.push(close));
    readyAt = new Date().toISOString();
  });
  afterAll(async () => {
    for (const close of closers.toReversed()) await close();
  });

  const laterRollouts = async (): Promise<object> =>
    Object.fromEntries(
      Object.entries(await rolloutStates(it)).filter(([name]) => !name.endsWith("/1") && !UNDECIDED.has(name)),
    );
  /** The collectors that run this version, by host name without its number. */
  const running = async (version: string): Promise<string[]> =>
    (await agentsOf(it))
      .filter((agent) => agent.kind === "collector" && agent.version === version)
      .filter(({ fleet }) => !OTHER_FLEETS.test(fleet ?? "") && !GATE_FLEETS.has(fleet ?? ""))
      .map(({ hostName }) => hostName.replace(/-\d+$/, ""))
      .toSorted();
  const onVolume = async (): Promise<string> =>
    basename(await readlink(join(podRoot(it.path), "var/lib/myriarch/install/current")));
  async function commit(fleet: string, spec: object, folder = "fleets"): Promise<void> {
    // Concurrent tests share the work tree.
    lastCommit = lastCommit.then(async () => {
      const repository = await openDemoRepository(join(it.path, "git"));
      await repository.commit(`Change ${fleet}`, async (work) => {
        for (const [key, value] of Object.entries(spec))
          await editYaml(join(work, `${folder}/${fleet}.yaml`), ["spec", key], value);
      });
    });
    await lastCommit;
    await control(it, "gitops sync");
  }
  async function send(command: string, rollout: string, ...flags: string[]): Promise<void> {
    const args = [command, rollout, ...flags, "--reason", "upgraded", "--idempotency-key", randomUUID()];
    const answer = await eventually("a worker answers", async () => {
      const said = await myrctl(args, it.env);
      return !/control_unanswered|need not be repeated/.test(said.err) && said;
    });
    expect(answer.code, answer.err).toBe(0);
  }
  async function finish(command: string, rollout: string, ...flags: string[]): Promise<void> {
    await send(command, rollout, ...flags);
    await untilStates(it, { [rollout]: "succeeded" });
  }

  const list = async <T>(path: string): Promise<T[]> => (await it.get<{ items: T[] }>(path)).items;
  const notifiedAt = async (kind: string, fleet?: string): Promise<string[]> =>
    (await list<{ at: string; data: { fleet?: string } }>(`/notifications?kind=${kind}`))
      .filter(({ data }) => fleet === undefined || data.fleet === fleet)
      .map(({ at }) => at);
  const configOf = async (host: string): Promise<string> =>
    JSON.stringify(await it.get(`/agents/${(await agentOn(it, host, "collector"))?.uid}/config`));
  const fleetOf = async (host: string) => (await agentOn(it, host, "collector"))?.fleet;

  test("finds the freeze, the stops and the holds as they were", async () => {
    // Until their canaries have reconnected, some rollouts also have the hold no_evidence.
    await untilEqual(laterRollouts, recordedStates);
    expect(await it.get("/freezes")).toMatchObject({ items: [{ fleets: ["frozen"], reason: "recorded" }] });
    for (const rollout of ["rolled-back/2", "aborted/2"])
      expect(await it.get(`/rollouts/${rollout}`)).toMatchObject({ endedBy: { reason: "recorded" } });
    expect(await agentOn(it, INSTALLED_HOST, "collector")).toMatchObject({ version: "0.161.0" });
    await control(it, "audit verify");
  });

  if (release === latestRelease())
    test.each(recordedAnswers().standalone.map((answer) => [answer.command, answer] as const))(
      "keeps the exit code and JSON fields of %s",
      // Some fields appear only once the hosts have reported to the new server. The commands change nothing.
      (command, recorded) =>
        vi.waitFor(async () => expectSameAnswer(recorded, await answerTo(command, release, it.path, it.env)), {
          timeout: 120_000,
          interval: 1_000,
        }),
    );

  test("shows every stored fleet and rollout, and each kind of host", async () => {
    const routes = [
      "/tokens/api",
      "/tokens/enrollment",
      "/gitops/status",
      "/gitops/issues",
      "/watched/report",
      ...(await list<{ name: string }>("/fleets")).map(({ name }) => `/fleets/${name}`),
      ...Object.keys(await laterRollouts()).flatMap((name) => [`/rollouts/${name}`, `/rollouts/${name}/targets`]),
      ...(await agentsOf(it))
        .filter(({ hostName }) => hostName === DEPARTED_HOST || !SIMULATED.test(hostName))
        .flatMap(({ uid }) => [`/agents/${uid}`, `/agents/${uid}/explain`]),
    ];
    for (const route of routes) await expect(it.get(route), route).resolves.toBeDefined();
    await control(it, "hosts versions");
  });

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
        `/host-credentials?host=${INSTALLED_HOST}`,
      );
      const clones = existsSync(ownSecretFile(it.path, INSTALLED_HOST)) ? [] : [WAITING_HOST];
      expect(items.map(({ usedBy }) => usedBy.toSorted())).toEqual([[...clones, INSTALLED_HOST]]);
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

  if (isFormat4(release)) {
    test("opens the configuration of an offline watched host, and gives restarted ones their rows and one group", async () => {
      await expect
        .poll(async () => (await it.get<WatchedReport>("/watched/report")).groups)
        .toMatchObject([{ hosts: 2, pipelines: [{ name: "logs", exporters: ["otlp_http"] }] }]);
      const watched = (await agentsOf(it)).filter(({ kind }) => kind === "watched");
      expect(watched.map(({ hostName }) => hostName).toSorted()).toEqual([...WATCHED_HOSTS, UNSEEN_HOST]);
      expect(watched.filter(({ firstSeenAt }) => firstSeenAt > startedAt)).toEqual([]);
      const unseen = watched.find(({ hostName }) => hostName === UNSEEN_HOST);
      expect(JSON.stringify(await it.get(`/agents/${unseen?.uid}/config`))).toContain("https://other.example.com");
    });

    test("lets a watch-only token neither enroll a host nor bring a supervisor into a fleet", async () => {
      const asked = await it.request("/v1/opamp/credential", await secretOf(it, "watch"), { hostName: "new-1" });
      expect(asked).toMatchObject({ body: { code: "token_watch_only" } });
      await startWatched(it, "supervised-1", (close) => closers.push(close), CAPABILITIES.supervisor);
      await expect
        .poll(async () => (await agentsOf(it)).filter(({ hostName }) => hostName === "supervised-1"))
        .toMatchObject([{ kind: "watched", fleet: null }]);
    });
  }

  test("rolls out to the host that got a first install, and meanwhile changes no host of a held or frozen fleet", async () => {
    await commit("steady", { version: { target: "0.162.0" } });
    await untilStates(it, { "steady/2": "succeeded" });

    expect(await laterRollouts()).toEqual({ ...recordedStates, "steady/2": "succeeded" });
    // The first two are canaries that the release updated.
    expect(await running("0.162.0")).toEqual(["analysis", "data-flow", "installed", "steady"]);
    const configurations = ["aborted-0001", "aborted-0002"].map(configOf);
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
    await finish("resume", "rolled-back/4", "--reapply");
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

  if (isFormat4(release)) {
    test.concurrent("withholds a team's changes and keeps hosts with their team, until the other team consents", async ({
      expect,
    }) => {
      await startSimulator(it, "late", (close) => closers.push(close));
      await untilEqual(() => fleetOf("late-0001"), "pay-db");
      // This code has applied a commit by now.
      expect(await it.get("/gitops/status")).toMatchObject({
        withheld: [{ team: "shop", fleets: ["shop-db", "shop-eu", "shop-web"] }],
        issues: expect.arrayContaining([expect.objectContaining({ code: "host_of_other_team", team: "shop" })]),
      });
      expect((await notifiedAt("team_violation")).map((at) => at < startedAt)).toEqual([true]);
      expect(await fleetOf("ledger-0001")).toBe("pay-db");
      // Only the team that is not withheld has the change of the shared blueprint.
      expect(await configOf("ledger-0001")).toContain("verbosity: normal");
      expect(await configOf("web-0001")).toContain("verbosity: basic");

      await commit("pay-db", { yieldsTo: ["shop-db"] }, "payments");
      if (isFormat5(release)) {
        // A user paused the withheld commit before the upgrade.
        await untilStates(it, { "shop-web/2": "paused earlier_stop" });
        expect(await configOf("web-0001")).toContain("verbosity: basic");
        await send("resume", "shop-web/2");
      }
      await untilStates(it, { "shop-web/2": "succeeded" });
      expect(await configOf("web-0001")).toContain("verbosity: detailed");
      await untilEqual(() => Promise.all(["ledger-0001", "late-0001"].map(fleetOf)), ["shop-db", "pay-db"]);
      expect(await it.get("/gitops/status")).not.toHaveProperty("withheld");
    });

    test.concurrent.for([
      ["declared", "declared-0001"],
      ["dropping", "dropping-0001"],
      ["forecast", "forecast-0001"],
    ] as const)("passes the drop that the policy of the fleet %s allows", async ([fleet, host], { expect }) => {
      await untilDelivering(it, host);
      await finish("approve", `${fleet}/2`);
      expect(await list(`/rollouts/${fleet}/2/targets`)).toContainEqual(
        expect.objectContaining({
          hostName: host,
          phase: "succeeded",
          dataFlow: expect.objectContaining({
            after: expect.objectContaining({ logs: expect.objectContaining({ sent: 0 }) }),
          }),
        }),
      );
    });

    test.concurrent("shows what the canary measured for a forecast", async ({ expect }) => {
      expect(await it.get("/rollouts/forecast/2")).toMatchObject({
        forecasts: [
          {
            exporter: "otlp_http",
            forecast: { items: -1 },
            canary: { wave: 0, hosts: 1, items: -1 },
            ...(isFormat5(release) && { lostServices: ["checkout"] }),
          },
        ],
      });
    });

    test.concurrent("reverts the same drop where the release has used up its declaration", async ({ expect }) => {
      await untilDelivering(it, "spent-0001");
      await commit("spent", { parameters: FILTER_ALL });
      await untilStates(it, { "spent/3": "paused threshold" });
      expect(await list("/rollouts/spent/3/targets")).toMatchObject([{ dataFlow: { state: "regressed" } }]);
    });

    test.concurrent("continues the throughput history and the incident, without a second notification", async ({
      expect,
    }) => {
      const recorded = JSON.parse(await readFile(join(it.path, "delivery.json"), "utf8")) as Delivery;
      const ratesOf = ({ failing, delivering }: Delivery): (number | null)[][] =>
        [...failing.signals, ...delivering.signals].flatMap(({ received, exporters }) => [
          received,
          ...exporters.flatMap(({ sent, failed }) => [sent, failed]),
        ]);
      const minutesOf = (delivery: Delivery) => ratesOf(delivery).map((rates) => rates.filter((rate) => rate !== null));
      const length = minutesOf(recorded)[0]?.length ?? 0;
      // The release left the sums of its last minutes for this code to add.
      const now = await eventually(
        "a further minute",
        async () => {
          const delivery = await readDelivery(it);
          return (minutesOf(delivery)[0]?.length ?? 0) > length && delivery;
        },
        180_000,
        { pause: () => delay(1_000) },
      );

      expect(minutesOf(now).map((rates) => rates.slice(0, length))).toEqual(minutesOf(recorded));
      expect(now.failing.signals).toMatchObject([{ signal: "logs", exporters: [{ id: "otlp_http" }] }]);
      const { since, losses } = recorded.incident ?? {};
      expect(now.incident).toMatchObject({ since, losses, rollout: 1 });
      expect((await notifiedAt("delivery_stopped", "losing")).map((at) => at < startedAt)).toEqual([true]);
    });
  }

  if (isFormat5(release)) {
    const untilChecks = (rollout: string, ...checks: string[]) => untilEqual(() => checksOf(it, rollout), checks);

    test.concurrent.for([
      ["deleted/2", "before"],
      ["vanished/2", "during"],
    ] as const)(
      "pauses %s, whose workflow was deleted %s the upgrade, until a resume",
      async ([rollout, when], { expect }) => {
        const { holds } = await it.get<{ holds: { operator: { at: string; by: string } } }>(`/rollouts/${rollout}`);
        expect([holds.operator.by, holds.operator.at < startedAt]).toEqual(["system", when === "before"]);
        await send("resume", rollout);
        await untilStates(it, { [rollout]: "waiting_approval" });
        await finish("approve", rollout);
      },
    );

    test.concurrent("keeps the drop that a user accepted, for the canary and the next wave", async ({ expect }) => {
      await untilChecks("accepted/2", "succeeded passed", "pending");
      await untilDelivering(it, "accepted-0002");
      await finish("approve", "accepted/2");
      const dropped = { phase: "succeeded", dataFlow: { state: "passed", after: { logs: { sent: 0 } } } };
      expect(await targetsOf(it, "accepted/2")).toMatchObject([dropped, dropped]);
    });

    test.concurrent.for([
      ["blind", "succeeded unconfirmed"],
      ["removal", "pending"],
    ] as const)("lifts the data_flow hold of the fleet %s with resume", async ([fleet, check], { expect }) => {
      expect(await checksOf(it, `${fleet}/2`)).toEqual([check]);
      await finish("resume", `${fleet}/2`);
      expect(await targetsOf(it, `${fleet}/2`)).toMatchObject([{ phase: "succeeded" }]);
    });

    test.concurrent("holds a change for its loss although an idle host has it, until a resume accepts the loss", async ({
      expect,
    }) => {
      expect(await checksOf(it, "lost/2")).toEqual(["rolled_back regressed", "pending", "succeeded no_evidence"]);
      await send("resume", "lost/2");
      await untilStates(it, { "lost/2": "waiting_approval" });
    });

    test.concurrent("shows the queue that a revert has lost", async ({ expect }) => {
      expect(await it.get("/rollouts/queued/2")).toMatchObject({ queueLoss: { hosts: 1, isCertain: true } });
    });

    test.concurrent.for([
      ["unanswered", "before"],
      ["overdue", "during"],
    ] as const)(
      "holds the fleet %s, whose returnAfter ended %s the upgrade, with its canary reverted",
      async ([fleet], { expect }) => {
        await untilChecks(`${fleet}/2`, "rolled_back regressed");
        await untilStates(it, { [`${fleet}/2`]: "paused data_flow threshold" });
        expect(await configOf(`${fleet}-0001`)).toContain("old.example.com");
      },
    );

    test.concurrent("lifts the hold for a backend outage that ended during the upgrade", async ({ expect }) => {
      await untilChecks("outage/2", "succeeded passed", "pending");
      await untilStates(it, { "outage/2": "waiting_approval" });
      await finish("approve", "outage/2");
      expect(await checksOf(it, "outage/2")).toEqual(["succeeded passed", "succeeded passed"]);
    });

    test.concurrent("passes the running checks of a canary and of a catch-up, without a new attempt", async ({
      expect,
    }) => {
      // In the recording of 0.6.0, the catch-up's check ended before the server stopped.
      for (const rollout of ["passing/2", ...(release === "0.6.0" ? [] : ["drifted/0"])]) {
        await untilChecks(rollout, "succeeded passed");
        const [target] = await targetsOf(it, rollout);
        const times = [target?.attempts.at(-1)?.offeredAt, target?.dataFlow?.measuredAt];
        expect(times.map((at) => at && at > startedAt)).toEqual([false, true]);
      }
      await untilStates(it, { "passing/2": "succeeded" });
    });

    test.concurrent("reverts a canary whose running check finds a drop from the stored baseline", async ({
      expect,
    }) => {
      await untilChecks("failing/2", "rolled_back regressed", "pending");
      await untilStates(it, { "failing/2": "paused no_evidence threshold" });
      const [canary] = await targetsOf(it, "failing/2");
      expect(canary?.attempts.at(-1)).toMatchObject({ failureClass: "data_flow" });
      expect(canary).toMatchObject({
        dataFlow: { before: { logs: { sent: expect.closeTo(80, -1) } }, after: { logs: { sent: 0 } } },
      });
      expect(await configOf("failing-0001")).not.toContain(FILTER_ALL.condition);
    });
  }

  if (isFormat6(release)) {
    const counts = async (host: string): Promise<boolean> => (await configOf(host)).includes(COUNTING_NAME);
    /** The hosts that got an offer or restarted after the upgrade. */
    async function changedAmong(hosts: string[]): Promise<string[]> {
      const changed: string[] = [];
      for (const host of hosts) {
        await untilReporting(it, host);
        const agent = `/agents/${(await agentOn(it, host, "collector"))?.uid}`;
        const attempts = await list<{ offeredAt: string | null }>(`${agent}/attempts`);
        const { current } = await it.get<{ current: { collectorStartedAt: string } }>(`${agent}/flow`);
        if (attempts.some(({ offeredAt }) => (offeredAt ?? "") > startedAt) || current.collectorStartedAt > readyAt)
          changed.push(host);
      }
      return changed;
    }

    test.concurrent("finishes an ungated rollout without checks, restarts no other host, and counts from a fleet's next rollout", async ({
      expect,
    }) => {
      const hosts = ["ungated-0001", "ungated-0002", "minimal-0001", "counted-0001", "losing-0001"];
      const pending = (await targetsOf(it, "ungated/2")).find(({ phase }) => phase === "pending")?.hostName ?? "";
      // The gate would revert this host, because the change drops all its data.
      await untilDelivering(it, pending);
      await finish("approve", "ungated/2");
      expect(await checksOf(it, "ungated/2")).toEqual(["succeeded", "succeeded"]);
      expect(await configOf(pending)).toContain(FILTER_ALL.condition);
      // This code has applied commits for other fleets by now.
      expect(await changedAmong(hosts)).toEqual([pending]);
      expect(await Promise.all(hosts.map(counts))).toEqual([false, false, false, true, false]);
      const rollouts = Object.keys(await laterRollouts());
      expect(rollouts.filter((name) => /^(ungated|minimal|counted|losing)\//.test(name))).toEqual(["ungated/2"]);

      await commit("minimal", { parameters: { condition: "severity_number < 2" } });
      await untilEqual(() => counts("minimal-0001"), true);
    });

    test.concurrent("keeps the hold for lost services, until a resume names them", async ({ expect }) => {
      expect(await myrctl(["resume", "silenced/2", "--reason", "upgraded"], it.env)).toMatchObject({ code: 1 });
      await send("resume", "silenced/2", ...SERVICES.flatMap((name) => ["--accept-loss", name]));
      await untilStates(it, { "silenced/2": "waiting_approval" });
    });
  }

  test("leaves no host on the old version", async () => {
    expect(await running("0.161.0")).toEqual([]);
  });
});
