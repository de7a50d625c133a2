/** The test tiers and the groups that run them (README, "Tests"). */

export type Tier = {
  /** Arguments of `vitest run`, or a Node.js program that records its own counts. */
  run: { vitest: readonly string[] } | { program: readonly string[] };
  /** About how many cores it keeps busy. Tiers run side by side while their sum fits into `CAPACITY`. */
  load: number;
};

/** A little more than the two cores that the times are measured on, since every tier also waits. */
export const CAPACITY = 2.5;

/** Integration files that kill processes, restart servers or run a whole installation. `npm test` leaves them out. */
export const SYSTEM_FILES: readonly string[] = [
  "compose",
  "depots-chaos",
  "depots-idle",
  "embedded-lifecycle",
  "executors",
  "gitops-crash",
  "lifecycle",
  "notifications",
  "opamp-replicas",
  "reverse-proxy",
  "rollout-after-temporal",
  "rollout-durability",
  "staging-drain",
].map((name) => `test/integration/${name}.test.ts`);

const project = (name: string, load: number, ...args: string[]): Tier => ({
  run: { vitest: ["--project", name, ...args] },
  load,
});
const chaos = (args: string): Tier => ({ run: { program: ["chaos/main.ts", ...args.split(" ")] }, load: 1 });

export const TIERS: Readonly<Record<string, Tier>> = {
  unit: project("unit", 1.5),
  workflow: project("workflow", 1),
  services: project("integration", 1.5, ...SYSTEM_FILES.map((file) => `--exclude=${file}`)),
  processes: project("integration", 1, ...SYSTEM_FILES),
  /** `services` and `processes` as one run, so that a file can be named without knowing its tier. */
  integration: project("integration", 2),
  e2e: project("e2e", 0.75),
  compat: project("compat", 1),
  contract: project("contract", 1),
  browser: project("browser", 1.25),
  interop: project("interop", 0.5),
  host: project("host", 0.5),
  "chaos-updater": chaos("updater --seed 1 --seconds 60"),
  "chaos-depot": chaos("depot --seed 1 --seconds 40 --nodes 4 --artifacts 12"),
  "chaos-system": chaos("system --seed 7 --rounds 1 --hosts 40 --cap 8"),
};

/** Tiers start in this order, so the long ones come first. */
export const GROUPS = {
  default: ["services", "workflow", "unit"],
  system: ["processes", "e2e"],
  /** Everything that `default` leaves out. */
  rest: [
    "host",
    "interop",
    "e2e",
    "processes",
    "browser",
    "contract",
    "chaos-system",
    "compat",
    "chaos-updater",
    "chaos-depot",
  ],
} as const satisfies Record<string, readonly string[]>;

/** The first waiting tier that fits beside the running ones. A tier always fits when nothing runs. */
export function nextToStart<T extends { load: number }>(waiting: readonly T[], running: readonly T[]): T | undefined {
  const load = running.reduce((sum, tier) => sum + tier.load, 0);
  return waiting.find((tier) => running.length === 0 || load + tier.load <= CAPACITY);
}
