/** Generates the hosts of a scenario. The same scenario and seed always give the same hosts. */
import { shuffled } from "./draw.ts";
import type { Fault } from "./fault.ts";
import type { TrafficSettings } from "./data-flow/traffic.ts";
import { countsOf, type Group, type Scenario, type Timing } from "./scenario.ts";

export type HostProfile = {
  seed: number;
  /** The host's position among all hosts of the scenario, from 0. */
  index: number;
  name: string;
  group: string;
  /** The host name from which the initial instance UIDs are derived. For a clone, it is another host's name. */
  uidOf: string;
  transport: "websocket" | "http";
  distribution: string;
  os: string;
  arch: string;
  /** The initial collector version, used if the state file has no entry for the host. */
  version: string;
  attributes: Readonly<Record<string, string>>;
  /** The available components, such as `receivers/otlp`. If undefined, the collector does not report them. */
  components: readonly string[] | undefined;
  download: "real" | "hash";
  configHandover: boolean;
  /** If absent, the host's updater sends no data flow reports. */
  traffic?: TrafficSettings | undefined;
  timing: Timing;
  /** The group's faults that were assigned to this host. */
  faults: readonly Fault[];
};

export function planHosts(scenario: Scenario): HostProfile[] {
  const counts = countsOf(scenario);
  return scenario.groups
    .flatMap((group, i) => planGroup(scenario.seed, group, counts[i] ?? 0))
    .map((host, index) => ({ ...host, index }));
}

function planGroup(seed: number, group: Group, count: number): Omit<HostProfile, "index">[] {
  const names = Array.from({ length: count }, (_, i) => `${group.name}-${String(i + 1).padStart(4, "0")}`);
  const versions = versionsOf(seed, group, count);
  const faulty = group.faults.map((fault, i) => ({ fault, hosts: chosen(seed, names, fault, `${group.name} ${i}`) }));
  return names.map((name, i) => {
    const faults = faulty.filter(({ hosts }) => hosts.has(name)).map(({ fault }) => fault);
    const isClone = faults.some(({ kind }) => kind === "clone");
    return {
      ...group,
      seed,
      name,
      group: group.name,
      uidOf: isClone ? (names[0] ?? name) : name,
      version: versions[i] ?? group.version,
      faults,
    };
  });
}

/** Picks `share` of the names that match `hosts`, rounded. A nonzero share picks at least one. */
export function chosen(
  seed: number,
  names: readonly string[],
  { hosts, share }: Pick<Fault, "hosts" | "share">,
  question: string,
): Set<string> {
  const fitting = names.filter((name) => hosts.test(name));
  if (share === 1) return new Set(fitting);
  const many = share === 0 ? 0 : Math.max(1, Math.round(fitting.length * share));
  const order = shuffled(fitting.length, seed, "share", question).slice(0, many);
  return new Set(order.map((i) => fitting[i] ?? ""));
}

/** The initial version of each host, by index in the group. Versions are assigned in proportion to their weights. */
function versionsOf(seed: number, { name, versions, version }: Group, count: number): string[] {
  const entries = Object.entries(versions);
  const total = entries.reduce((sum, [, weight]) => sum + weight, 0);
  if (total === 0) return Array.from({ length: count }, () => version);
  const result: string[] = [];
  for (const [position, i] of shuffled(count, seed, "version", name).entries()) {
    let upTo = 0;
    result[i] = entries.find(([, weight]) => (upTo += weight) * count > position * total)?.[0] ?? version;
  }
  return result;
}
