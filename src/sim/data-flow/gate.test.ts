/** The data flow gate against the simulator's traffic, with the default tolerances. `FLOW_SEEDS=1000` runs more seeds. */
import { expect, test } from "vitest";
import { runVirtualRollout, type VirtualScenario } from "../../../test/support/fakes/virtual-flow-rollout.ts";
import { draw } from "../draw.ts";
import { FLOW_FAULTS, type TrafficSpec } from "./traffic.ts";

const MINUTE = 60_000;
const SEEDS = Array.from({ length: Number(process.env["FLOW_SEEDS"] ?? 50) }, (_, seed) => seed);
const FEW_SEEDS = SEEDS.slice(0, SEEDS.length / 5);
const STEADY: TrafficSpec = { pattern: "steady", perSecond: 80 };

function mixedFleet(seed: number): VirtualScenario {
  const pick = <T>(options: readonly [T, ...T[]], ...keys: (string | number)[]): T =>
    options[Math.floor(draw(seed, "fleet", keys.join()) * options.length)] ?? options[0];
  return {
    seed,
    hosts: Array.from({ length: 10 }, (_, at) => ({
      pattern: pick<TrafficSpec["pattern"]>(["steady", "bursty", "bursty", "idle"], "pattern", at),
      perSecond: pick([0.5, 5, 80, 2_000], "rate", at),
    })),
    waves: [1, 4, 10],
    historyMs: pick([2, 6, 12, 30], "history") * MINUTE,
    restartEveryMs: 15 * MINUTE,
  };
}

test("raises no false alarm in seeded rollouts with bursty, idle and restarting hosts", () => {
  const outcomes = SEEDS.map((seed) => ({ seed, ...runVirtualRollout(mixedFleet(seed)) }));
  expect(outcomes.filter(({ end, heldMs }) => end !== "succeeded" || heldMs.length > 0)).toEqual([]);
  // Check that the gate did evaluate the hosts: busy ones pass, and idle ones never do.
  const hosts = outcomes.flatMap(({ seed, checks }) =>
    checks.map(({ state }, at) => ({ state, ...mixedFleet(seed).hosts[at] })),
  );
  const busy = hosts.filter(({ pattern, perSecond = 0 }) => pattern !== "idle" && perSecond >= 5);
  expect(busy.filter(({ state }) => state === "passed").length / busy.length).toBeGreaterThan(0.9);
  expect(new Set(hosts.filter(({ pattern }) => pattern === "idle").map(({ state }) => state))).toEqual(
    new Set(["no_evidence"]),
  );
}, 600_000);

test.each(FLOW_FAULTS)(
  "stops the fault %s at the canary, within 45 s for steady traffic and 5 min for bursty traffic",
  (fault) => {
    for (const seed of FEW_SEEDS)
      for (const pattern of ["steady", "bursty"] as const) {
        const hosts = [{ ...STEADY, pattern }, STEADY, ...mixedFleet(seed).hosts.slice(7)];
        const { end, endMs, checks, heldMs } = runVirtualRollout({
          seed,
          hosts,
          waves: [1, 5],
          historyMs: 12 * MINUTE,
          fault,
        });
        expect({ seed, end, hosts: checks.length, heldMs }).toEqual({ seed, end: "regressed", hosts: 1, heldMs: [] });
        expect(endMs).toBeLessThanOrEqual(pattern === "steady" ? 45_000 : 5 * MINUTE);
      }
  },
  600_000,
);

test.each([
  ["begins before the rollout", -3 * MINUTE],
  ["begins in the canary's health wait", 10_000],
  ["begins in the bake", 90_000],
  ["begins in the last wave", 200_000],
])(
  "a backend outage that %s holds the rollout, and fails no host; the rollout resumes when the outage ends",
  (_name, fromMs) => {
    for (const seed of FEW_SEEDS) {
      const outage = { fromMs, untilMs: Math.max(0, fromMs) + 6 * MINUTE };
      const hosts = [STEADY, STEADY, ...mixedFleet(seed).hosts.slice(6)];
      const { end, endMs, heldMs } = runVirtualRollout({ seed, hosts, waves: [1, 6], historyMs: 12 * MINUTE, outage });
      expect({ seed, end, isHeld: heldMs.includes(outage.untilMs) }).toEqual({ seed, end: "succeeded", isHeld: true });
      expect(endMs).toBeGreaterThan(outage.untilMs);
    }
  },
  600_000,
);

test("a broken change is reverted once the outage that hid it has ended", () => {
  const outage = { fromMs: -10_000, untilMs: 3 * MINUTE };
  const scenario = { seed: 1, hosts: [STEADY, STEADY], waves: [1, 2], historyMs: 12 * MINUTE, outage };
  const { end, endMs, heldMs } = runVirtualRollout({ ...scenario, fault: "exporter_unreachable" });
  expect({ end, isHeld: heldMs.includes(outage.untilMs) }).toEqual({ end: "regressed", isHeld: true });
  expect(endMs - outage.untilMs).toBeLessThan(90_000);
});
