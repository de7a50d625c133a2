/**
 * Adds the states of the data flow gate to the standalone installation. Each fleet's #2 changes its configuration, and
 * its first host is the canary. These wait for a user:
 *
 *   accepted    a user has accepted a total drop; the canary has passed with it, and the next wave needs an approval
 *   blind       the canary is `unconfirmed`, because the change edits a blind exporter
 *   unanswered  the same, but `returnAfter` has reverted the canary
 *   lost        the canary was reverted for a total drop, within the threshold; an idle host has the change
 *   queued      the canary was reverted for a stalled exporter, and that restart has lost its queue
 *   removal     the change removes an exporter with traffic, and no host has it yet
 *
 * These have checks that the next release must decide:
 *
 *   passing     the canary is `checking`, and delivers
 *   failing     the canary is `checking`, and its filter drops all data
 *   drifted     has no #2; its host came back with an older version, is `checking` in the catch-up, and delivers
 *   outage      the canary had passed, and is in a backend outage that ends with the recording
 *   overdue     like `blind`, with a `returnAfter` that ends after the recording
 */
import { deepStrictEqual } from "node:assert";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { writeYaml } from "../../../src/embedded/files.ts";
import type { HostMemory } from "../../../src/sim/memory.ts";
import { openPool } from "../../../src/store/database.ts";
import { FILTER_ALL, untilDelivering } from "../support/delivery.ts";
import { AWAITING_USER, checksOf, targetsOf } from "../support/gate.ts";
import type { OnEnd } from "../support/installation.ts";
import { control, startSimulator, untilEqual, untilStates, type Standalone } from "../support/standalone.ts";
import type { Commit } from "./access-scenario.ts";
import { TRAFFIC } from "./flow-scenario.ts";
import { named, writeObject } from "./scenario.ts";

type Pipeline = { condition?: string; exporters?: object };
/** `idle`: further canaries, without traffic. */
type Fleet = {
  hosts?: number;
  idle?: string[];
  before?: Pipeline;
  after: Pipeline;
  dataFlow?: object;
  policy?: object;
};

const BACKEND = { otlp_http: { endpoint: "https://backend.example.com" } };
const UNREACHABLE = "https://unreachable.example.com";
const HARMLESS = { condition: "severity_number < 2" };
const overUdp = (endpoint: string): Pipeline => ({ exporters: { syslog: { endpoint, network: "udp" } } });
const BLIND = { before: overUdp("old.example.com"), after: overUdp("new.example.com") };

const FLEETS = {
  accepted: { hosts: 2, after: FILTER_ALL },
  blind: BLIND,
  unanswered: { ...BLIND, dataFlow: { returnAfter: "1s" } },
  lost: { hosts: 2, idle: ["quiet-0001"], after: FILTER_ALL, policy: { failureThreshold: { wave: 1 } } },
  queued: { after: { exporters: { otlp_http: { endpoint: UNREACHABLE } } }, dataFlow: { window: "10s" } },
  removal: { before: { exporters: { ...BACKEND, debug: {} } }, after: { exporters: { debug: {} } } },
  // The server must stop within these times.
  passing: { after: HARMLESS, dataFlow: { window: "40s", onNoEvidence: "hold" } },
  failing: { hosts: 2, after: FILTER_ALL, dataFlow: { window: "40s" } },
  drifted: { after: {}, dataFlow: { window: "60s" } },
  overdue: { ...BLIND, dataFlow: { returnAfter: "60s" } },
  outage: { hosts: 2, after: HARMLESS },
} satisfies Record<string, Fleet>;
type Name = keyof typeof FLEETS;
const NAMES = Object.keys(FLEETS) as Name[];
const CHANGED_LAST: Name[] = ["passing", "failing", "overdue"];

function groupOf(name: Name) {
  const { hosts = 1, before }: Fleet = FLEETS[name];
  const faults = [
    { kind: "filter_drops_all", config: FILTER_ALL.condition },
    { kind: "exporter_unreachable", config: UNREACHABLE },
  ];
  const [exporter] = Object.keys(before?.exporters ?? BACKEND);
  return { name, hosts, step: "50ms", traffic: { ...TRAFFIC, exporter }, faults };
}

/** The simulator `restarted` has the other two fleets. */
export const GATE_GROUPS = [
  ...NAMES.filter((name) => name !== "outage" && name !== "drifted").map(groupOf),
  { name: "quiet", hosts: 1, step: "50ms", traffic: { ...TRAFFIC, pattern: "idle" } },
];

const writeRestarted = ({ path }: Standalone, events: object[] = []): Promise<void> =>
  writeYaml(join(path, "sim/restarted.yaml"), {
    groups: [groupOf("outage"), groupOf("drifted")],
    events,
  });

async function writeFleets(work: string, names: Name[], stage: "before" | "after"): Promise<void> {
  for (const name of names) {
    const { hosts = 1, idle = [], dataFlow, policy, ...pipelines }: Fleet = FLEETS[name];
    const { condition = "severity_number < 1", exporters = BACKEND } = pipelines[stage] ?? {};
    const logs = { receivers: ["otlp"], processors: ["filter"], exporters: Object.keys(exporters) };
    await writeObject(work, "Blueprint", `blueprints/${name}`, {
      config: {
        receivers: { otlp: { protocols: { grpc: { endpoint: "127.0.0.1:4317" } } } },
        processors: { filter: { logs: { log_record: [condition] } } },
        exporters,
        service: { pipelines: { logs } },
      },
    });
    await writeObject(work, "RolloutPolicy", `policies/${name}`, {
      healthWait: "1s",
      waves: [
        { name: "canary", upTo: 1 + idle.length, selector: named([`${name}-0001`, ...idle]) },
        ...(hosts > 1 ? [{ name: "all", upTo: "100%", approval: "required" }] : []),
      ],
      dataFlow: { window: "3s", onNoEvidence: "continue", ...dataFlow },
      ...policy,
    });
    await writeObject(work, "Fleet", `fleets/${name}`, {
      selector: named([...Array.from({ length: hosts }, (_, i) => `${name}-000${i + 1}`), ...idle]),
      blueprint: name,
      version: { target: "0.161.0" },
      rolloutPolicy: stage === "before" ? "direct" : name,
    });
  }
}

export async function playGateScenario(it: Standalone, commit: Commit, onEnd: OnEnd): Promise<void> {
  await writeRestarted(it);
  const simulator = await startSimulator(it, "restarted", onEnd);
  await commit("Fleets for the data flow gate", (work) => writeFleets(work, NAMES, "before"));
  await untilStates(it, Object.fromEntries(NAMES.map((name) => [`${name}/1`, "succeeded"])));
  for (const name of NAMES) await untilDelivering(it, `${name}-0001`);
  const first = NAMES.filter((name) => !CHANGED_LAST.includes(name));
  await commit("Changes that the gate stops", (work) => writeFleets(work, first, "after"));
  await untilStates(it, { "accepted/2": "paused no_evidence threshold" });
  await control(it, "resume accepted/2 --reason recorded");
  await untilStates(it, { ...AWAITING_USER, "outage/2": "waiting_approval" });
  await untilEqual(async () => "queueLoss" in (await it.get<object>("/rollouts/queued/2")), true);
  await simulator.stop();
}

/** The last step before the server stops. */
export async function startChecks(it: Standalone, commit: Commit, onEnd: OnEnd): Promise<void> {
  await downgrade(it, "drifted-0001");
  await writeRestarted(it, [{ at: "0s", do: "backend_outage", for: "1h", groups: ["outage"] }]);
  await startSimulator(it, "restarted", onEnd);
  await writeRestarted(it);
  await untilEqual(() => checksOf(it, "outage/2"), ["succeeded backend", "pending"]);
  await untilEqual(() => checksOf(it, "drifted/0"), ["health_wait checking"]);
  await commit("Changes that the gate is checking", (work) => writeFleets(work, CHANGED_LAST, "after"));
  await untilStates(it, {
    "passing/2": "running",
    "failing/2": "running",
    "overdue/2": "paused data_flow",
    "outage/2": "paused data_flow",
  });
  for (const rollout of ["passing/2", "failing/2", "drifted/0"])
    await untilEqual(async () => (await targetsOf(it, rollout))[0]?.dataFlow?.measuredAt !== undefined, true);
  await untilEqual(async () => {
    const { waves } = await it.get<{ waves: { dataFlow?: { returnsAt?: string } }[] }>("/rollouts/overdue/2");
    return waves[0]?.dataFlow?.returnsAt !== undefined;
  }, true);
}

async function downgrade({ path }: Standalone, name: string): Promise<void> {
  const file = join(path, "sim/restarted.json");
  const state = JSON.parse(await readFile(file, "utf8")) as { hosts: HostMemory[] };
  const older = { version: "0.160.0", installed: undefined, answer: undefined, attempt: undefined };
  const hosts = state.hosts.map((host) => (host.name === name ? { ...host, ...older } : host));
  await writeFile(file, JSON.stringify({ ...state, hosts }));
}

/** Fails if a check got its verdict before the server had stopped. */
export async function assertChecksRunning(databaseUrl: string, onEnd: OnEnd): Promise<void> {
  const pool = openPool(databaseUrl, () => undefined);
  onEnd(() => pool.end());
  const sql = "select fleet, state from flow_checks where due_at is not null and fleet = any($1)";
  const { rows } = await pool.query<{ fleet: string; state: string }>(sql, [NAMES]);
  deepStrictEqual(Object.fromEntries(rows.map(({ fleet, state }) => [fleet, state])), {
    accepted: "passed",
    blind: "unconfirmed",
    lost: "no_evidence",
    passing: "checking",
    failing: "checking",
    drifted: "checking",
    outage: "backend",
    overdue: "unconfirmed",
  });
}
