/** Plans a round's faults from its seed, and the expected changes from the hosts' state. */
import { draw } from "../../src/sim/draw.ts";
import type { Expected } from "./check.ts";
import { VICTIMS, type Victim } from "./servers.ts";

export const VERSIONS = ["0.161.0", "0.162.0"] as const;
/** The YAML path of the attribute that carries a configuration's number. */
export const CONFIG_NUMBER = ["processors", "resource", "attributes", 2] as const;

export type Scale = { hosts: number; cap: number };
/** What the commit changes. */
export type Changes = "version" | "config" | "both";
export type Plan = {
  changes: Changes;
  kills: { atMs: number; victims: Victim[]; outageMs: number }[];
  pauses: { atMs: number; forMs: number }[];
  /** The approximate duration without faults. */
  usualMs: number;
};

const UP_TO = [10, 50, 100];
const PER_BATCH_MS = 2_500;
const LONGEST_OUTAGE_MS = 4_000;

/** A seeded random generator. Each `purpose` gets its own sequence. */
export function seededRandom(seed: number, purpose: string) {
  let drawn = 0;
  const chance = (): number => draw(seed, purpose, String((drawn += 1)));
  const between = (least: number, most: number): number => least + Math.floor(chance() * (most - least + 1));
  const pick = <T>(of: readonly [T, ...T[]]): T => of[between(0, of.length - 1)] ?? of[0];
  return { chance, between, pick };
}

/** The cumulative host count at the end of each wave. */
export const waveEndsOf = (targets: number): number[] => [
  1,
  ...UP_TO.map((percent) => Math.ceil((targets * percent) / 100)),
];

/** The plan's times are relative to the rollout's creation. */
export function planRound(seed: number, { hosts, cap }: Scale): Plan {
  const { between, pick } = seededRandom(seed, "round");
  const changes = pick(["version", "version", "config", "both"] as const);
  const sizes = waveEndsOf(hosts);
  const batches = sizes.reduce((sum, size, i) => sum + Math.ceil((size - (sizes[i - 1] ?? 0)) / cap), 0);
  const usualMs = batches * PER_BATCH_MS;
  const kills = Array.from({ length: between(2, 5) }, () => ({
    atMs: between(0, usualMs),
    // One kill in five hits all processes at once.
    victims: between(1, 5) === 1 ? [...VICTIMS] : [pick(VICTIMS)],
    outageMs: between(0, LONGEST_OUTAGE_MS),
  })).toSorted((a, b) => a.atMs - b.atMs);
  const pauses = Array.from({ length: between(0, 2) }, (_, i) => ({
    atMs: between(0, usualMs / 2) + (i * usualMs) / 2,
    forMs: between(500, 6_000),
  }));
  return { changes, kills, pauses, usualMs };
}

export type HostState = { host: string; version: string; config: number; isSick: boolean };
export type Goal = { version: string; config: number };

/**
 * The expected changes on each affected host. A sick host rolls back any new version, and the configuration with it.
 */
export function expectedOf(states: readonly HostState[], goal: Goal): Expected[] {
  return states.flatMap(({ host, version, config, isSick }): Expected[] => {
    const [moves, configures] = [version !== goal.version, config !== goal.config];
    if (!moves && !configures) return [];
    const fails = moves && isSick;
    // An upgrade fails on the package, before any configuration. A downgrade gets the configuration first, and then its
    // revert.
    const isDown = goal.version.localeCompare(version, "en", { numeric: true }) < 0;
    const configs = !configures ? 0 : !fails ? 1 : isDown ? 2 : 0;
    return [{ host, attempts: moves ? 1 : 0, fails, configs }];
  });
}
