/** The policies and helpers that the named examples share. */
import { expect } from "vitest";
import type { Host } from "./hosts.ts";
import type { Fleet, Policy } from "./repository.ts";
import type { World } from "./world.ts";

export const CANARY = { name: "canary", upTo: 1 } as const;
export const REST = { name: "rest", upTo: "100%" } as const;
export const AT_ONCE: Policy = { waves: [] };
export const UNGATED: Policy = { waves: [CANARY, REST] };
export const BAKED: Policy = { waves: [{ ...CANARY, bake: "30m" }, REST] };
export const APPROVED: Policy = { waves: [CANARY, { ...REST, approval: "required" }] };
export const ASKS_FIRST: Policy = { waves: [{ ...REST, approval: "required" }] };
/** In minutes. Waiting this long outlasts any bake, and leaves the maintenance window open or closed as it was. */
export const DAY = 24 * 60;
export const UNTIL_WINDOW_CLOSED = 5 * 60;

/** One bad version and one bad configuration. `good` is the value in the fleet's first commit. */
export const CHANGES = [
  { part: "version", good: { version: "0.160.0" }, bad: { version: "0.162.0" } },
  { part: "configuration", good: { batch: 100 }, bad: { batch: 102 } },
];

export const runs = (host: Host, change: Partial<Fleet>): boolean =>
  Object.entries(change).every(([key, value]) => ({ version: host.version, ...host.config })[key] === value);

export function must<T>(value: T | undefined): T {
  if (value === undefined) throw new Error("the example has not reached the situation that it is about");
  return value;
}

/** Helpers for the world of the running test. */
export const helpersOf = (world: () => World) => ({
  count: (change: Partial<Fleet>): number => world().hosts.filter((host) => runs(host, change)).length,
  hostWith: (change: Partial<Fleet>): Host => must(world().hosts.find((host) => runs(host, change))),
  accept: async (...args: Parameters<World["control"]>): Promise<void> => {
    const applied = await world().control(...args);
    expect(applied, JSON.stringify(applied)).toMatchObject({ outcome: "applied", changed: true });
  },
});
