/**
 * Adds fleets with traffic to the standalone installation. `FILTER_ALL` makes their simulated hosts deliver nothing.
 *
 *   declared  #2 brings that filter with an entry in `dataFlow.expected`, and waits for the approval of its only wave
 *   dropping  the same with `expectedDrops`
 *   forecast  #2 brings that filter with a forecast and its `lostServices`, and waits for an approval after its canary
 *   spent     #2 has succeeded with an entry in `dataFlow.expected`, and without the filter
 *   losing    has a delivery incident: since #1, its backend rejects all data
 *
 * `delivery.json` has the incident and the throughput history, as the release showed them.
 */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { keyOfFleet } from "../../../src/store/data-flow/forecasts.ts";
import { eventually } from "../../support/eventually.ts";
import { inFolder } from "../../support/team-repository.ts";
import { FILTER_ALL, readDelivery, untilDelivering } from "../support/delivery.ts";
import { untilStates, type Standalone } from "../support/standalone.ts";
import type { Commit } from "./access-scenario.ts";
import { named, writeObject } from "./scenario.ts";

const BLUEPRINT = {
  parameters: { condition: { type: "string", default: "severity_number < 1" } },
  config: {
    receivers: { otlp: { protocols: { grpc: { endpoint: "127.0.0.1:4317" } } } },
    processors: { filter: { logs: { log_record: ["{{ parameters.condition }}"] } } },
    exporters: { otlp_http: { endpoint: "https://backend.example.com" } },
    service: { pipelines: { logs: { receivers: ["otlp"], processors: ["filter"], exporters: ["otlp_http"] } } },
  },
};
const HOSTS = { declared: 1, dropping: 1, forecast: 2, spent: 1, losing: 1 };
type Name = keyof typeof HOSTS;
const NAMES = Object.keys(HOSTS) as Name[];

export const TRAFFIC = { pattern: "steady", reportEvery: "5s", fastEvery: "1s" };
export const FLOW_GROUPS = NAMES.map((name) => ({
  name,
  hosts: HOSTS[name],
  step: "50ms",
  traffic: TRAFFIC,
  faults: [
    name === "losing"
      ? { kind: "exporter_rejected", version: "0.161.0" }
      : { kind: "filter_drops_all", config: FILTER_ALL.condition },
  ],
}));

const fleetOf = (name: Name, more: object = {}): object => ({
  selector: named(Array.from({ length: HOSTS[name] }, (_, i) => `${name}-000${i + 1}`)),
  blueprint: "flow",
  version: { target: "0.161.0" },
  rolloutPolicy: "direct",
  ...more,
});

export async function writeFlowFleets(work: string): Promise<void> {
  await writeObject(work, "Blueprint", "blueprints/flow", BLUEPRINT);
  for (const name of NAMES) await writeObject(work, "Fleet", `fleets/${name}`, fleetOf(name));
}

async function writeChanges(work: string): Promise<void> {
  const change = async (name: Name, parameters: object, waves: object[], declarations: object): Promise<void> => {
    const dataFlow = { window: "3s", maxWait: "2m", onNoEvidence: "continue", ...declarations };
    await writeObject(work, "RolloutPolicy", `policies/${name}`, { healthWait: "1s", waves, dataFlow });
    await writeObject(work, "Fleet", `fleets/${name}`, fleetOf(name, { parameters, rolloutPolicy: name }));
  };
  const logs = { exporter: "otlp_http", signal: "logs" };
  const expected = [{ ...logs, drop: "100%", reason: "recorded" }];
  const [canary, approved] = [
    { name: "canary", upTo: 1 },
    { name: "all", upTo: "100%", approval: "required" },
  ];
  const objects = [
    inFolder(".", "Blueprint", "flow", BLUEPRINT),
    inFolder(".", "Fleet", "forecast", fleetOf("forecast", { parameters: FILTER_ALL })),
  ];
  const forecast = {
    items: "-100%",
    margin: "10%",
    configuration: keyOfFleet(objects, "forecast"),
    lostServices: ["checkout"],
  };
  await change("declared", FILTER_ALL, [approved], { expected });
  await change("dropping", FILTER_ALL, [approved], { expectedDrops: { logs: "100%" } });
  await change("forecast", FILTER_ALL, [canary, approved], { expected: [{ ...logs, fleet: "forecast", forecast }] });
  await change("spent", { condition: "severity_number < 2" }, [canary], { expected });
}

export async function playFlowScenario(it: Standalone, commit: Commit): Promise<void> {
  await untilStates(it, Object.fromEntries(NAMES.map((name) => [`${name}/1`, "succeeded"])));
  for (const host of ["forecast-0001", "forecast-0002", "spent-0001"]) await untilDelivering(it, host);
  await commit("Declare drops", writeChanges);
  await untilStates(it, {
    "declared/2": "waiting_approval",
    "dropping/2": "waiting_approval",
    "forecast/2": "waiting_approval",
    "spent/2": "succeeded",
  });
}

/** An incident begins about 7 minutes after the loss. */
export async function untilIncident(it: Standalone): Promise<void> {
  console.log("Wait for the incident");
  const hasIncident = async (): Promise<boolean> => (await readDelivery(it)).incident !== undefined;
  await eventually("the incident", hasIncident, 900_000, { pause: () => delay(5_000) });
}

export async function recordDelivery(it: Standalone): Promise<void> {
  await writeFile(join(it.path, "delivery.json"), JSON.stringify(await readDelivery(it)));
}
