/** The test tiers and the groups that run them (docs/internals/testing.md). */

export type Tier = {
  /** Arguments of `vitest run`, or a Node.js program that records its own counts. */
  run: { vitest: readonly string[] } | { program: readonly string[] };
  /** Roughly how many cores the tier keeps busy. Tiers run side by side while their sum fits into `CAPACITY`. */
  load: number;
  /** Keeps the tier's temporary files in memory, if the machine allows it. */
  inMemory?: boolean;
  /** A Node.js program that takes the tier's command as its arguments and runs it. */
  wrapper?: string;
};

/** In cores. Slightly more than the two of the reference machine, because every tier spends time waiting. */
export const CAPACITY = 2.5;

/**
 * Unit, workflow and integration test files that kill processes, restart, reset or upgrade servers, package, or work at
 * full scale. `npm test` leaves them to `npm run test:system`.
 */
export const SYSTEM_FILES = {
  unit: [
    "scripts/launch.test.ts",
    "src/cli/repo/init.test.ts",
    "src/cli/interrupt.test.ts",
    "src/depot/limits.test.ts",
    "src/depot/node-schedules.test.ts",
    "src/demo/host/demo.test.ts",
    "src/domain/teams/isolation.test.ts",
    "src/git/reader/git-reader.test.ts",
    "src/net/outbound.test.ts",
    "src/sim/data-flow/gate.test.ts",
    "src/updater/install/config-handover.test.ts",
    "src/updater/container/seed.test.ts",
    "src/updater/install/disk-full.test.ts",
    "src/updater/disk/files.test.ts",
    "src/updater/disk/layout.test.ts",
    "src/updater/recovery/recover.test.ts",
    "src/updater/disk/state-files.test.ts",
    "test/scorecard/scorecard.test.ts",
  ],
  workflow: ["catch-up", "rollout-long", "rollout-model"].map((name) => `test/workflow/${name}.test.ts`),
  integration: [
    "access/planted-secrets",
    "access/teams",
    "automation/executors",
    "automation/notifications",
    "database/postgres-connections",
    "database/restore-check",
    "database/sql-check",
    "database/unannounced-restore",
    "depots/depots-download",
    "depots/depots-idle",
    "depots/depots-invariants",
    "depots/depots-life",
    "depots/depots-process",
    "depots/depots-replication",
    "depots/staging-drain",
    "git/commits",
    "git/gitops-crash",
    "git/gitops-same-verdict",
    "git/gitops-webhook",
    "opamp/opamp-replicas",
    "opamp/opamp-sim",
    "releases/version-choice",
    "rollouts/analysis",
    "rollouts/catch-up",
    "rollouts/freeze",
    "rollouts/promotion",
    "rollouts/rollback-archives",
    "rollouts/rollout-after-temporal",
    "rollouts/rollout-agents",
    "rollouts/rollout-artifacts",
    "rollouts/rollout-changes",
    "rollouts/rollout-controls",
    "rollouts/rollout-data-flow",
    "rollouts/rollout-durability",
    "rollouts/rollout-histories",
    "rollouts/rollout-kills",
    "rollouts/rollout-late-end",
    "rollouts/rollout-planner",
    "rollouts/rollout-principals",
    "rollouts/rollout-signals",
    "rollouts/rollout-story",
    "rollouts/rollout-upgrade",
    "rollouts/rollout-windows",
    "server/compose",
    "server/embedded-program",
    "server/proxied-rollout",
    "server/reverse-proxy",
  ].map((name) => `test/integration/${name}.test.ts`),
} as const satisfies Record<string, readonly string[]>;

/**
 * Long tests of installation, packaging and operation, which do not fit into CI's time. `npm run test:slow` runs them.
 * Tests of the rollout guarantees and of compatibility, and the only test of a ledger row, do not belong here.
 */
export const SLOW_FILES = {
  host: [
    "adoption",
    "adoption-hand-back",
    "ansible",
    "credentials",
    "diagnostics",
    "first-config",
    "gates",
    "reports",
    "tutorial",
    "version-with-config",
  ].map((name) => `test/host/${name}.test.ts`),
  interop: ["catch-up", "forecast-gate", "pipeline-guide", "real-faults", "real-fleet", "real-pod", "watch-readme"].map(
    (name) => `test/interop/${name}.test.ts`,
  ),
  browser: ["add-host", "artifacts", "audit", "frame", "git", "tokens"].map((name) => `test/browser/${name}.test.ts`),
  contract: ["test/contract/api.test.ts"],
  e2e: ["compose", "container", "debian-packages", "depot-faults", "npm-package", "release-files", "standalone"].map(
    (name) => `test/e2e/${name}.test.ts`,
  ),
  integration: [
    "automation/automation-examples",
    "depots/depots-chaos",
    "git/commit-attribution",
    "git/commit-wait",
    "git/git-host-statuses",
    "git/gitops-remotes",
    "git/plan-comment",
    "opamp/reported-values",
    "releases/distributions",
    "rollouts/catch-up-scale",
    "rollouts/rollout-growth",
    "rollouts/sweeps",
    "server/doctor",
    "server/embedded-lifecycle",
    "server/hosted-services",
    "server/lifecycle",
    "server/telemetry-and-rotation",
    "server/unattended-server",
  ].map((name) => `test/integration/${name}.test.ts`),
} as const satisfies Record<string, readonly string[]>;

const project = (name: string, load: number, ...args: string[]): Tier => ({
  run: { vitest: ["--project", name, ...args] },
  load,
  // The other projects pack or mount large files, so they use the disk.
  inMemory: ["unit", "workflow", "integration", "model"].includes(name),
});
/**
 * Defines the tiers `NAME-system`, `NAME-slow` and `NAME-core` (the remaining files). The tier `NAME` has all of them,
 * so that a file can be run without knowing its part.
 */
function split(name: string, load: number): Record<string, Tier> {
  const lists: Record<string, Readonly<Record<string, readonly string[]>>> = { system: SYSTEM_FILES, slow: SLOW_FILES };
  const parts = Object.entries(lists).flatMap(([part, { [name]: files }]) => (files ? [{ part, files }] : []));
  return {
    [name]: project(name, load),
    [`${name}-core`]: project(name, load, ...parts.flatMap(({ files }) => files.map((file) => `--exclude=${file}`))),
    ...Object.fromEntries(parts.map(({ part, files }) => [`${name}-${part}`, project(name, load, ...files)])),
  };
}
const inBox = (...files: string[]): Tier => ({
  ...project("containers", 1, ...files),
  wrapper: "test/containers/support/box.ts",
});
const chaos = (args: string, load: number): Tier => ({ run: { program: ["chaos/main.ts", ...args.split(" ")] }, load });

export const TIERS: Readonly<Record<string, Tier>> = {
  ...split("unit", 1.25),
  ...split("workflow", 1),
  ...split("integration", 1.25),
  ...split("e2e", 1.25),
  model: project("model", 1),
  compat: project("compat", 0.5),
  ...split("contract", 1),
  ...split("browser", 1.25),
  ...split("interop", 0.75),
  ...split("host", 1.75),
  compose: project("compose", 1),
  windows: project("platforms", 1, "test/platforms/windows.test.ts"),
  arm64: project("platforms", 1, "test/platforms/arm64.test.ts"),
  containers: inBox(),
  "collector-image": inBox("test/containers/admission.test.ts", "test/containers/image.test.ts"),
  kubernetes: { ...project("kubernetes", 2), wrapper: "test/kubernetes/support/machine.ts" },
  "chaos-updater": chaos("updater --seed 1 --seconds 30", 0.5),
  "chaos-depot": chaos("depot --seed 1 --seconds 40 --nodes 4 --artifacts 12", 0.5),
  "chaos-system": chaos("system --seed 7 --rounds 1 --hosts 40 --cap 8", 1),
};

/** Run by hand, like the group `slow`. CI runs a part of `containers` as `collector-image`. */
export const OUTSIDE_CI = ["compose", "containers", "kubernetes", "windows", "arm64"];

/** Tiers start in this order, so the long ones come first. */
export const GROUPS = {
  default: ["integration-core", "workflow-core", "unit-core"],
  system: ["integration-system", "e2e-core", "workflow-system", "unit-system"],
  slow: ["host-slow", "interop-slow", "e2e-slow", "integration-slow", "browser-slow", "contract-slow"],
  /** What CI runs after `default`. */
  rest: [
    "host-core",
    "interop-core",
    "e2e-core",
    "integration-system",
    "browser-core",
    "collector-image",
    "model",
    "contract-core",
    "chaos-system",
    "workflow-system",
    "unit-system",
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
