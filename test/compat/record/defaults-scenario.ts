/**
 * Adds fleets whose hosts have traffic and can count by service, to show what an upgrade does with new defaults.
 *
 *   ungated   has no `countServices`, and its policy no `dataFlow`; #2 drops all data, and waits for an approval
 *             after its canary
 *   minimal   has no #2, no `countServices` and no policy
 *   counted   has `countServices`, and no #2
 *   silenced  has `countServices`; #2 drops all data, which its policy declares only as a total, so its canary has
 *             lost services
 */
import { setTimeout as delay } from "node:timers/promises";
import { FILTER_ALL, untilDelivering } from "../support/delivery.ts";
import { untilStates, type Standalone } from "../support/standalone.ts";
import type { Commit } from "./access-scenario.ts";
import { TRAFFIC } from "./flow-scenario.ts";
import { named, writeObject } from "./scenario.ts";

const COUNTING = { countServices: {}, rolloutPolicy: "direct" };
const FLEETS = {
  ungated: { hosts: 2, spec: { rolloutPolicy: "direct" } },
  minimal: { hosts: 1, spec: {} },
  counted: { hosts: 1, spec: COUNTING },
  silenced: { hosts: 2, spec: COUNTING },
};
type Name = keyof typeof FLEETS;
const NAMES = Object.keys(FLEETS) as Name[];
const WAVES = [
  { name: "canary", upTo: 1 },
  { name: "all", upTo: "100%", approval: "required" },
];
/** The gate does not miss a service that it has known for less than 10 minutes. */
const ESTABLISHED_MS = 630_000;

export const DEFAULTS_GROUPS = NAMES.map((name) => ({
  name,
  hosts: FLEETS[name].hosts,
  step: "50ms",
  traffic: TRAFFIC,
  faults: [{ kind: "filter_drops_all", config: FILTER_ALL.condition }],
}));

const hostsOf = (name: Name): string[] => Array.from({ length: FLEETS[name].hosts }, (_, i) => `${name}-000${i + 1}`);

const writeFleet = (work: string, name: Name, more: object = {}): Promise<void> =>
  writeObject(work, "Fleet", `fleets/${name}`, {
    selector: named(hostsOf(name)),
    blueprint: "flow",
    version: { target: "0.161.0" },
    ...FLEETS[name].spec,
    ...more,
  });

export async function writeDefaultsFleets(work: string): Promise<void> {
  for (const name of NAMES) await writeFleet(work, name);
}

export async function playDefaultsScenario(it: Standalone, commit: Commit): Promise<void> {
  const dropAll = (name: Name, policy: object): Promise<string> =>
    commit(`Fleet ${name} drops all data`, async (work) => {
      await writeObject(work, "RolloutPolicy", `policies/${name}`, { healthWait: "1s", waves: WAVES, ...policy });
      await writeFleet(work, name, { parameters: FILTER_ALL, rolloutPolicy: name });
    });
  await untilStates(it, { "counted/1": "succeeded", "silenced/1": "succeeded", "ungated/1": "succeeded" });
  const established = delay(ESTABLISHED_MS);
  await untilStates(it, { "minimal/1": "succeeded" });
  for (const host of NAMES.flatMap(hostsOf)) await untilDelivering(it, host);
  await dropAll("ungated", {});
  await untilStates(it, { "ungated/2": "waiting_approval" });
  await established;
  await dropAll("silenced", { dataFlow: { window: "3s", expectedDrops: { logs: "100%" } } });
  await untilStates(it, { "silenced/2": "paused data_flow" });
}
