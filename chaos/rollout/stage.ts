/**
 * An installation whose processes can be killed individually, and simulated hosts that record their events in a
 * journal.
 */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Credentials } from "../../src/demo/stage/credentials.ts";
import { opampOf } from "../../src/demo/stage/real-host.ts";
import { editYaml } from "../../src/demo/stage/repository.ts";
import { createTourApi, type TourApi } from "../../src/demo/tour/api.ts";
import { createFacts } from "../../src/demo/tour/facts.ts";
import type { JournalEntry } from "../../src/sim/journal.ts";
import { startSimulation, type Simulation } from "../../src/sim/run.ts";
import { parseScenario } from "../../src/sim/scenario.ts";
import { createLink, type Link } from "../system/link.ts";
import { DEPOTS, REAL_HOSTS } from "../system/plan.ts";
import { startRealHost, type RealHost } from "../system/real-host.ts";
import { install, type Closers, type Installation, type Links } from "./installation.ts";
import { CONFIG_NUMBER, seededRandom, VERSIONS, type Goal, type Scale } from "./plan.ts";

export const FLEET = "demo";
/** The duration of each update step, and of a collector start. */
const STEP_MS = 100;
/** The share of hosts on which every new version fails to start. */
const SICK_SHARE = "2%";
export const SICK = "sick";
const SETTLE_MS = 300_000;

/** `system` has three depots instead of one, demo hosts beside the simulated ones, and a network that can be broken. */
export type Part = "rollout" | "system";
export type Stage = Installation & {
  part: Part;
  scale: Scale;
  api: TourApi;
  simulation: Simulation;
  realHosts: readonly RealHost[];
  links: Links | undefined;
  /** The desired version and configuration. Configurations are identified by number. */
  goal: Goal;
  configs: Map<string, number>;
  /** The simulated hosts' events since a round last cleared them. */
  journal: JournalEntry[];
  /** Polls until `look` returns true. Tolerates servers that are down in the meantime. */
  until(what: string, look: () => Promise<boolean>, withinMs?: number): Promise<void>;
  close(): Promise<void>;
};

const { until } = createFacts(
  () => undefined,
  () => performance.now(),
);
const settled: Stage["until"] = async (what, look, withinMs = SETTLE_MS) =>
  void (await until(what, look, { withinMs }));

/** Starts everything, and waits until every host runs the first version and has a configuration. */
export async function openStage(
  part: Part,
  dataDir: string,
  scale: Scale,
  seed: number,
  log: (line: string) => void,
): Promise<Stage> {
  const closers: Closers = [];
  const close = async (): Promise<void> => {
    for (const one of closers.toReversed()) await one();
  };
  try {
    const isSystem = part === "system";
    const links = isSystem ? openLinks(seed, closers) : undefined;
    const depots = isSystem ? DEPOTS.length : 1;
    const cachesDownloads = !isSystem || seed % 2 === 0;
    const installation = await install({ dataDir, depots, cachesDownloads, links, closers, log });
    const { url, publicUrl: serverUrl, credentials, trustedRootFile } = installation;
    await settled("the API is ready", async () => (await fetch(`${url}/readyz`)).ok);
    const realHosts: RealHost[] = [];
    closers.push(() => Promise.all(realHosts.map((host) => host.stop())));
    const { enrollmentTokenFile } = credentials;
    for (const name of isSystem ? REAL_HOSTS : [])
      realHosts.push(await startRealHost({ name, dataDir, serverUrl, enrollmentTokenFile, trustedRootFile }, log));
    const journal: JournalEntry[] = [];
    const simulation = await simulate(serverUrl, credentials, scale, seed, (entry) => journal.push(entry));
    closers.push(() => simulation.stop());
    const stage: Stage = {
      ...installation,
      part,
      scale,
      api: createTourApi(url, credentials.adminToken),
      simulation,
      realHosts,
      links,
      goal: { version: VERSIONS[0], config: 0 },
      configs: new Map(simulation.account().map(({ name }) => [name, 0])),
      journal,
      until: settled,
      close,
    };
    await configureEverybody(stage);
    return stage;
  } catch (error) {
    await close();
    throw error;
  }
}

function openLinks(seed: number, closers: Closers): Links {
  const open = (name: string): Link => {
    const link = createLink(seededRandom(seed, name).chance);
    closers.push(() => link.close());
    return link;
  };
  return { api: open("api"), postgres: open("postgres"), temporal: open("temporal"), depots: open("depots") };
}

async function simulate(
  url: string,
  { enrollmentTokenFile }: Credentials,
  { hosts }: Scale,
  seed: number,
  journal: (entry: JournalEntry) => void,
): Promise<Simulation> {
  const scenario = parseScenario(
    `seed: ${seed}
hosts: ${hosts}
failedRetryBackoff: 1s
groups:
  - {name: host, share: 98%, version: ${VERSIONS[0]}, step: ${STEP_MS}ms}
  - {name: ${SICK}, share: ${SICK_SHARE}, version: ${VERSIONS[0]}, step: ${STEP_MS}ms, faults: [{kind: rolled_back}]}
`,
    "chaos",
  );
  if (!scenario.ok) throw new Error(scenario.issues.map(({ message }) => message).join("; "));
  const silent = { info: () => undefined, warn: () => undefined };
  const token = (await readFile(enrollmentTokenFile, "utf8")).trim();
  const simulation = await startSimulation({
    server: opampOf(url),
    token,
    scenario: scenario.scenario,
    journal,
    log: silent,
  });
  await simulation.allConnected(AbortSignal.timeout(SETTLE_MS));
  return simulation;
}

export const HEALTH_WAIT_MS = 1_000;

/** The `target` timeout is longer than any injected outage. */
const policyOf = (cap: number | string): string => `apiVersion: myriarch.dev/v1alpha1
kind: RolloutPolicy
metadata: {name: chaos}
spec:
  waves:
    - {name: canary, upTo: 1}
    - {name: tenth, upTo: "10%"}
    - {name: half, upTo: "50%"}
  maxConcurrent: ${JSON.stringify(cap)}
  healthWait: ${HEALTH_WAIT_MS / 1_000}s
  dataFlow: false
  targetTimeout: 3m
  failureThreshold: {rollout: "20%"}
`;
const POLICY = ["policies", "chaos.yaml"] as const;
const FLEET_FILE = ["fleets", `${FLEET}.yaml`] as const;
const BLUEPRINT = ["blueprints", "demo.yaml"] as const;

/** Writes the desired version and configuration number into the Git working copy `work`. */
export async function writeGoal(work: string, { version, config }: Goal): Promise<void> {
  await editYaml(join(work, ...FLEET_FILE), ["spec", "version", "target"], version);
  const attribute = { key: "chaos", value: String(config), action: "upsert" };
  await editYaml(join(work, ...BLUEPRINT), ["spec", "config", ...CONFIG_NUMBER], attribute);
}

async function configureEverybody(stage: Stage): Promise<void> {
  const { repository, api, simulation, scale, goal } = stage;
  const agents = 2 * (scale.hosts + stage.realHosts.length);
  await settled("all hosts are enrolled", async () => (await api.agents()).length === agents);
  await repository.commit("The fleet", async (work) => {
    await writeFile(join(work, ...POLICY), policyOf("100%"));
    await editYaml(join(work, ...FLEET_FILE), ["spec", "rolloutPolicy"], "chaos");
    await writeGoal(work, goal);
  });
  await settled("all hosts are configured", async () => {
    const account = simulation.account();
    const fleet = await api.fleet(FLEET);
    return fleet?.configPending === 0 && account.every(({ collector }) => collector.config?.status === "applied");
  });
  await repository.commit("Waves, few at a time", (work) => writeFile(join(work, ...POLICY), policyOf(scale.cap)));
  stage.journal.splice(0);
}
