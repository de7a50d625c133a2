import { expect, test } from "vitest";
import { analysisChecks } from "../../gitops/kinds/analysis-check.ts";
import { analysisMs, checksOf, freezeCheck, type FrozenCheck } from "./checks.ts";
import { addMeasurement, analysisVerdict, overrideChecks, startCheck, type StartedCheck } from "./progress.ts";
import { readResponse } from "./prometheus-response.ts";

const WRITTEN = { name: "up", provider: "prometheus", query: "up", condition: "result == 1" };
const frozen = (change: object = {}): FrozenCheck[] =>
  (analysisChecks.parse([{ ...WRITTEN, ...change }]) ?? []).map(freezeCheck);
const OUTCOMES = { "+": "passed", "-": "failed", "?": "inconclusive" } as const;
const after = (signs: string, change: object = {}): StartedCheck[] =>
  frozen(change).map((check) =>
    (signs.split("") as (keyof typeof OUTCOMES)[]).reduce(
      (so, sign) => addMeasurement(so, { outcome: OUTCOMES[sign], value: null, message: "", at: "" }, 0),
      startCheck(check, 0),
    ),
  );

test.each<[string, object, string, string]>([
  ["", {}, "running", "wait"],
  ["++", {}, "running", "wait"],
  ["+++", {}, "passed", "pass"],
  ["++-", {}, "failed", "hold"],
  ["-++", { failureLimit: 1 }, "passed", "pass"],
  ["-+-", { failureLimit: 1 }, "failed", "hold"],
  ["+++++-", {}, "failed", "hold"],
  ["+++?", {}, "inconclusive", "hold"],
  ["+++?+", {}, "passed", "pass"],
  ["-++-++-", { failureLimit: 1 }, "passed", "pass"],
  ["+++-+-", { failureLimit: 1 }, "failed", "hold"],
  ["++?", {}, "inconclusive", "hold"],
  ["+??+", {}, "running", "wait"],
  ["?+?", { inconclusiveLimit: 1 }, "running", "wait"],
  ["+??", { inconclusiveLimit: 1 }, "inconclusive", "hold"],
])("after the measurements '%s' with %j, a check is %s", (signs, change, state, is) => {
  const checks = after(signs, change);
  expect([checks[0]?.state, analysisVerdict(checks, 0).is]).toEqual([state, is]);
});

test("a check that has passed keeps measuring, and its result expires", () => {
  const checks = after("+++");
  expect(checks).toMatchObject([{ dueMs: 4 * 60_000 }]);
  expect([5, 6].map((minutes) => analysisVerdict(checks, minutes * 60_000).is)).toEqual(["pass", "wait"]);
});

test.each([
  ["PromQL info: metric might not be a counter", "series"],
  ["PromQL warning: bucket label is missing", "problem"],
])("a response with the warning '%s' gives a %s", (warning, key) => {
  const body = { status: "success", warnings: [warning], data: { resultType: "scalar", result: [0, "1"] } };
  expect(readResponse(200, JSON.stringify(body))).toHaveProperty(key);
});

test("a due time never repeats, and only the last measurements are kept", () => {
  const [check] = after("?".repeat(25), { initialDelay: "0" });
  expect(check).toMatchObject({ dueMs: 25 * 60_000, measurements: { length: 10 } });
});

test("resume overrides the checks that hold the rollout, and the others must still pass", () => {
  const checks = overrideChecks([...after("-"), ...after("?"), ...after("+")]);
  expect(checks.map(({ state }) => state)).toEqual(["overridden", "overridden", "running"]);
  expect(analysisVerdict(checks, 0).is).toBe("wait");
});

test("empty waves pass their checks on, up to the next wave with hosts", () => {
  const waves = [
    { name: "a", analysis: frozen({ name: "first" }) },
    { name: "b", analysis: frozen({ count: 9 }) },
    { name: "c", analysis: frozen() },
    { name: "d", analysis: frozen() },
    { name: "e" },
  ];
  const of = (k: number): FrozenCheck[] => checksOf(waves, k, (earlier) => earlier === 1 || earlier === 2);
  expect(of(3).map(({ name }) => name)).toEqual(["up", "b/up"]);
  expect([analysisMs(of(3)), analysisMs(of(4))]).toEqual([9 * 60_000, 0]);
});

test.each<[object, string]>([
  [{ query: "up > {{ version }}" }, "query"],
  [{ condition: "result[0] > 1" }, "condition"],
  [{ interval: "10ms" }, "interval"],
  [{ count: 2, failureLimit: 2 }, "failureLimit"],
  [{ provider: "https://prometheus.example.com" }, "provider"],
  [{ name: "first" }, "name"],
])("a policy with %j is refused", (change, field) => {
  const { error } = analysisChecks.safeParse([
    { ...WRITTEN, name: "first" },
    { ...WRITTEN, ...change },
  ]);
  expect(error?.issues.map(({ path }) => path)).toEqual([[1, field]]);
});
