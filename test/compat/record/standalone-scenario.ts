/**
 * Brings a new standalone installation to the state that is recorded. Rollout #1 of each fleet installed 0.161.0, and
 * #2 brings 0.162.0 unless stated otherwise. No wait may expire, because the recording is used long afterward.
 *
 *   frozen       #2 and the first install of an enrolled host wait for a freeze
 *   follower     #2 waits for its promotion from `frozen`, which has not finished
 *   stranded     #2 waits for its promotion from `rolled-back`, which is stopped
 *   rolled-back  a user rolled #2 back after its canary; #3 has the hold `earlier_stop`
 *   aborted      a user aborted #2, a configuration change, after its canary; #3 has the hold `earlier_stop`
 *   no-evidence  #2 has the hold `no_evidence`: its canary is offline
 *   data-flow    #2 has the hold `data_flow`: its canary has no traffic
 *   analysis     #2 has the hold `analysis`: its check failed
 *   steady       has no #2; one of its hosts got a first install
 *
 * The files `*-scenario.ts` add credentials, an ephemeral fleet, teams, fleets with traffic, data flow checks, deleted
 * workflows, watched hosts, and fleets with and without the gate and counting.
 */
import { mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { editYaml, openDemoRepository, type DemoRepository } from "../../../src/demo/stage/repository.ts";
import { writeYaml } from "../../../src/embedded/files.ts";
import { INSTALLED_HOST, ownSecretFile, startEnrolledHost, WAITING_HOST } from "../support/enrolled-host.ts";
import type { OnEnd } from "../support/installation.ts";
import {
  agentOn,
  agentsOf,
  control,
  disconnectedHosts,
  OFFLINE_HOST,
  startSimulator,
  untilEqual,
  untilStates,
  type Standalone,
} from "../support/standalone.ts";
import { playAccessScenario, type Commit } from "./access-scenario.ts";
import { DEFAULTS_GROUPS, playDefaultsScenario, writeDefaultsFleets } from "./defaults-scenario.ts";
import { playDeletedScenario } from "./deleted-scenario.ts";
import { recordEnrollment } from "./enroll.ts";
import { FLOW_GROUPS, playFlowScenario, recordDelivery, untilIncident, writeFlowFleets } from "./flow-scenario.ts";
import { GATE_GROUPS, playGateScenario, startChecks } from "./gate-scenario.ts";
import { BLUEPRINT, named, writeObject } from "./scenario.ts";
import { playTeamsScenario, TEAM_GROUPS, writeTeamFleets } from "./teams-scenario.ts";
import { playWatchScenario } from "./watch-scenario.ts";

type Fleet = { simulated: number; others?: string[]; policy?: object; change: object };

const FAST = { maxConcurrent: 5, healthWait: "1s" };
const UPGRADE = { version: { target: "0.162.0" } };
const CANARY = { name: "canary", upTo: 1 };
const APPROVAL = { waves: [CANARY, { name: "rest", upTo: "100%", approval: "required" }] };
const APPROVAL_FIRST = { waves: [{ name: "all", upTo: "100%", approval: "required" }] };
const CHECK = { name: "up", provider: "metrics", query: "min(up)", condition: "result == 1", interval: "1s", count: 1 };

const FLEETS: Record<string, Fleet> = {
  frozen: { simulated: 1, others: [WAITING_HOST], change: UPGRADE },
  follower: { simulated: 1, change: { ...UPGRADE, follows: { fleet: "frozen", soak: "1s" } } },
  stranded: { simulated: 1, change: { ...UPGRADE, follows: { fleet: "rolled-back", soak: "1s" } } },
  "rolled-back": { simulated: 2, policy: APPROVAL, change: UPGRADE },
  aborted: { simulated: 2, policy: APPROVAL, change: { parameters: { verbosity: "detailed" } } },
  "no-evidence": {
    simulated: 1,
    others: [OFFLINE_HOST],
    policy: { waves: [{ ...CANARY, selector: named([OFFLINE_HOST]) }], offline: { after: "3s" } },
    change: UPGRADE,
  },
  "data-flow": {
    simulated: 2,
    policy: { waves: [CANARY], dataFlow: { window: "3s", maxWait: "10s" } },
    change: UPGRADE,
  },
  analysis: {
    simulated: 2,
    policy: { waves: [{ ...CANARY, analysis: [CHECK] }], onThreshold: "pause" },
    change: UPGRADE,
  },
  deleted: { simulated: 1, policy: APPROVAL_FIRST, change: UPGRADE },
  vanished: { simulated: 1, policy: APPROVAL_FIRST, change: UPGRADE },
  steady: { simulated: 1, others: [INSTALLED_HOST], change: {} },
};

/** Creates the repository with its blueprint and policies, but no fleets. */
export async function createRepository(folder: string): Promise<DemoRepository> {
  const repository = await openDemoRepository(folder);
  await repository.commit("A blueprint and policies", async (work) => {
    for (const name of await readdir(work)) if (name !== ".git") await rm(join(work, name), { recursive: true });
    for (const name of ["blueprints", "policies", "fleets"]) await mkdir(join(work, name));
    await writeObject(work, "Blueprint", "blueprints/plain", BLUEPRINT);
    await writeObject(work, "RolloutPolicy", "policies/direct", FAST);
    for (const [name, { policy }] of Object.entries(FLEETS))
      if (policy !== undefined) await writeObject(work, "RolloutPolicy", `policies/${name}`, { ...FAST, ...policy });
  });
  return repository;
}

export async function playStandaloneScenario(it: Standalone, repository: DemoRepository, onEnd: OnEnd): Promise<void> {
  let lastCommit = Promise.resolve("");
  // Concurrent scenarios share the work tree.
  const commit: Commit = (message, edit) =>
    (lastCommit = lastCommit.then(async () => {
      console.log(message);
      const hash = await repository.commit(message, edit);
      await control(it, `validate ${repository.work}`);
      await control(it, "gitops sync");
      return hash;
    }));
  await mkdir(join(it.path, "tokens"));
  const hosts = await writeSimulatorScenarios(join(it.path, "sim"));
  const [, offline] = await Promise.all([startSimulator(it, "online", onEnd), startSimulator(it, "offline", onEnd)]);
  await untilEqual(async () => (await agentsOf(it)).length, 2 * hosts);
  await control(it, "tokens limit standalone --fleet *");
  await commit("Every fleet runs 0.161.0", async (work) => {
    await writeFleets(work, false);
    await writeTeamFleets(work);
    await writeFlowFleets(work);
    await writeDefaultsFleets(work);
  });
  await untilStates(it, Object.fromEntries(Object.keys(FLEETS).map((name) => [`${name}/1`, "succeeded"])));

  await offline.stop();
  await untilEqual(() => disconnectedHosts(it), [OFFLINE_HOST]);
  await control(it, "freeze --fleet frozen --reason recorded");
  const playOthers = async (): Promise<void> => {
    await Promise.all([
      playBlocked(it, commit),
      playFlowScenario(it, commit),
      playAccessScenario(it, commit, onEnd),
      playTeamsScenario(it, commit),
      playWatchScenario(it, onEnd),
      playFirstInstalls(it, onEnd),
    ]);
    await playGateScenario(it, commit, onEnd);
    await playDeletedScenario(it, onEnd);
  };
  await Promise.all([playOthers(), playDefaultsScenario(it, commit)]);
  await untilIncident(it);
  await startChecks(it, commit, onEnd);
  await recordDelivery(it);
}

async function playBlocked(it: Standalone, commit: Commit): Promise<void> {
  await commit("Change the fleets", (work) => writeFleets(work, true));
  await untilStates(it, { "rolled-back/2": "waiting_approval", "aborted/2": "waiting_approval" });
  await control(it, "rollback rolled-back/2 --reason recorded");
  await control(it, "abort aborted/2 --reason recorded");
  await untilStates(it, { "rolled-back/2": "rolled_back", "aborted/2": "aborted" });
  await commit("Unrelated changes that keep the stopped ones", async (work) => {
    await editYaml(join(work, "fleets/rolled-back.yaml"), ["spec", "parameters"], { verbosity: "normal" });
    await editYaml(join(work, "fleets/aborted.yaml"), ["spec", "version"], UPGRADE.version);
    for (const name of ["rolled-back", "aborted"])
      await editYaml(join(work, `fleets/${name}.yaml`), ["spec", "rolloutPolicy"], "direct");
  });
  await untilStates(it, {
    "frozen/2": "waiting_window",
    "follower/2": "paused promotion",
    "stranded/2": "paused promotion",
    "rolled-back/3": "paused earlier_stop",
    "aborted/3": "paused earlier_stop",
    "no-evidence/2": "paused no_evidence",
    "data-flow/2": "paused data_flow",
    "analysis/2": "paused analysis",
  });
}

async function playFirstInstalls(it: Standalone, onEnd: OnEnd): Promise<void> {
  console.log("Enroll a host");
  await recordEnrollment(it);
  const token = (await readFile(join(it.path, "data/enroll/token"), "utf8")).trim();
  const { body } = await it.request("/v1/opamp/credential", token, { hostName: INSTALLED_HOST });
  await writeFile(ownSecretFile(it.path, INSTALLED_HOST), (body as { secret: string }).secret, { mode: 0o600 });
  const updater = await startEnrolledHost(it.path, INSTALLED_HOST, it.url);
  onEnd(() => updater.stop());
  await untilEqual(async () => (await agentOn(it, WAITING_HOST, "updater"))?.firstInstall?.state, "frozen");
  await untilEqual(async () => {
    const { items } = await it.get<{ items: { hostName: string; phase: string }[] }>("/rollouts/steady/0/targets");
    return items.find(({ hostName }) => hostName === INSTALLED_HOST)?.phase;
  }, "succeeded");
}

/** Returns the number of hosts. */
async function writeSimulatorScenarios(folder: string): Promise<number> {
  const own = Object.entries(FLEETS).map(([name, { simulated }]) => ({
    name,
    hosts: simulated,
    step: "50ms",
    ...(name === "data-flow" && { traffic: { pattern: "idle", reportEvery: "5s", fastEvery: "1s" } }),
  }));
  const groups = [...own, ...TEAM_GROUPS, ...FLOW_GROUPS, ...GATE_GROUPS, ...DEFAULTS_GROUPS];
  await writeYaml(join(folder, "online.yaml"), { groups });
  await writeYaml(join(folder, "offline.yaml"), { groups: [{ name: "offline", hosts: 1, step: "50ms" }] });
  return groups.reduce((sum, { hosts }) => sum + hosts, 1);
}

async function writeFleets(work: string, isChanged: boolean): Promise<void> {
  for (const [name, { simulated, others = [], policy, change }] of Object.entries(FLEETS))
    await writeObject(work, "Fleet", `fleets/${name}`, {
      selector: named([...Array.from({ length: simulated }, (_, i) => `${name}-000${i + 1}`), ...others]),
      blueprint: "plain",
      version: { target: "0.161.0" },
      rolloutPolicy: isChanged && policy !== undefined ? name : "direct",
      ...(isChanged && change),
    });
}
