import { expect, test } from "vitest";
import { mentioning } from "../../../../test/support/mentioning.ts";
import type { FlowSample } from "../summary.ts";
import { topologyOf } from "../topology.ts";
import { dataFlow, keyOfDeclaration } from "../../gitops/kinds/data-flow.ts";
import { acceptedFor } from "./accepted.ts";
import { baselineOf, NO_BASELINE } from "./baseline.ts";
import { pendingRemovals } from "./carriers.ts";
import { checkHost } from "./check-host.ts";
import { changeBetween, type FlowChange } from "./flow-change.ts";
import { startCheck, type FlowCheck, type FlowState } from "./flow-check.ts";
import { freezeFlowPolicy, type Allowance, type FlowPolicy } from "./flow-policy.ts";
import { declaredForecasts, describeForecast, resultOf, withCanary } from "./forecasts.ts";
import { forecastWarnings } from "./preview-flow.ts";
import { streamsOf } from "./touched-streams.ts";

const [KEY, OTHER] = ["3f2a9c1b7d20", "aaaaaaaaaaaa"];
const entry = (forecast: object, more = {}) => ({
  fleet: "shop",
  exporter: "otlp",
  signal: "logs",
  forecast: { configuration: KEY, ...forecast },
  ...more,
});

function policyOf(expected: object[], isUsed = false): FlowPolicy {
  const policy = { ...freezeFlowPolicy(dataFlow.parse({ expected })), configuration: KEY };
  return { ...policy, forecasts: declaredForecasts(policy, "shop", isUsed ? (policy.declared ?? []) : []) };
}

const configOf = (processors: string[], exporters = ["otlp"]) =>
  topologyOf({
    exporters: { otlp: { endpoint: "a" }, "otlp/new": { endpoint: "a" }, vendor: { endpoint: "b" } },
    service: { pipelines: { logs: { receivers: ["in"], processors, exporters } } },
  });
const changeTo = (processors: string[], exporters?: string[], before = configOf([])): FlowChange =>
  changeBetween(before, configOf(processors, exporters), true);
const [FILTERED, UNCHANGED] = [changeTo(["filter"]), changeTo([])];

type Traffic = { passes: number; size?: number; fails?: boolean; exporter?: string };

function sampleOf({ passes, size = 100, fails = false, exporter = "otlp" }: Traffic, accepted: number) {
  const passed = Math.round(accepted * passes);
  const [sent, failed] = fails ? [0, passed] : [passed, 0];
  const signal = "logs" as const;
  return {
    receivers: [{ id: "in", signal, accepted, refused: 0 }],
    processors: [{ id: "filter", signal, incoming: accepted, outgoing: passed }],
    exporters: [{ id: exporter, signal, sent, failed, bytes: sent * size, queueSize: 0, queueCapacity: 1000 }],
    memoryBytes: null,
    restarts: 0,
  };
}

type Case = Traffic & {
  wave?: number;
  change?: FlowChange;
  allowances?: Allowance[];
  rate?: number;
  /** The share that the exporter got before the change. */
  passed?: number;
  /** The collector lost most data in this many of its 20 minutes before the change. */
  lostMinutes?: number;
};

/** The check after five minutes, or at its regression. Wave 0 is the canary. */
function run(forecast: object, it: Case, more = {}): FlowCheck {
  const { wave = 0, change = FILTERED, allowances = [], rate = 80, passed = 1, lostMinutes = 0 } = it;
  const samplesOf = (traffic: Traffic, run: string, fromS: number, count: number, length: number): FlowSample[] =>
    Array.from({ length: count }, (_, at) => {
      const uptimeMs = (at + 1) * length * 1000;
      return {
        ...sampleOf(traffic, rate * length),
        run,
        uptimeMs,
        atMs: fromS * 1000 + uptimeMs,
        windowMs: length * 1000,
      };
    });
  const past = [
    ...samplesOf({ passes: 0.1 }, "old", -1200, lostMinutes, 60),
    ...samplesOf({ passes: passed }, "old", -1200, 20, 60).slice(lostMinutes),
  ];
  const baseline = baselineOf(past, 0) ?? NO_BASELINE;
  const own = policyOf([entry(forecast, more)]);
  const policy = { ...own, allowances, forecasts: (own.forecasts ?? []).map((one) => ({ ...one, canaryWave: 0 })) };
  const facts = { baseline, change, policy, wave, offeredMs: 0, changedMs: 0, isWaived: false, comparisonHosts: [] };
  let check = startCheck(baseline, undefined);
  for (let count = 1; count <= 30 && check.state !== "regressed"; count += 1)
    ({ check } = checkHost({ ...facts, check, samples: samplesOf(it, "new", 0, count, 10), nowMs: count * 10_000 }));
  return check;
}

const LESS = { items: "-38%" };
const SMALLER = { items: "0%", bytes: "-50%" };

test.each<[string, object, Case, FlowState]>([
  ["as forecast", LESS, { passes: 0.64 }, "passed"],
  ["at the low end of the margin", LESS, { passes: 0.52 }, "passed"],
  ["at the high end of the margin", LESS, { passes: 0.72 }, "passed"],
  ["a loss beyond the margin", LESS, { passes: 0.47 }, "regressed"],
  ["a loss beyond a narrow margin", { ...LESS, margin: "1%" }, { passes: 0.57 }, "regressed"],
  ["the same loss in too few items to tell", { ...LESS, margin: "1%" }, { passes: 0.57, rate: 0.7 }, "passed"],
  ["a filter that does nothing", LESS, { passes: 1 }, "unconfirmed"],
  ["a filter that does too little", LESS, { passes: 0.8 }, "unconfirmed"],
  ["a second filter, as forecast", LESS, { passed: 0.5, passes: 0.31 }, "passed"],
  ["a second filter that drops more", LESS, { passed: 0.5, passes: 0.2 }, "regressed"],
  ["a loss that the plain gate allows", { items: "-1%", margin: "1%" }, { passes: 0.91 }, "unconfirmed"],
  ["export errors", LESS, { passes: 0.62, fails: true }, "regressed"],
  ["a total loss within the margin", { items: "-95%" }, { passes: 0 }, "regressed"],
  ["a total loss within the widest margin", { ...LESS, margin: "100%" }, { passes: 0 }, "regressed"],
  ["a total loss as forecast", { items: "-100%" }, { passes: 0 }, "passed"],
  ["half instead of nothing", { items: "-100%" }, { passes: 0.5 }, "unconfirmed"],
  ["growth as forecast", { items: "+100%" }, { passes: 2.05 }, "passed"],
  ["more growth", { items: "+100%" }, { passes: 2.4 }, "unconfirmed"],
  ["no growth", { items: "+100%" }, { passes: 1 }, "unconfirmed"],
  ["a loss instead of growth", { items: "+100%" }, { passes: 0.7 }, "regressed"],
  ["sizes near the forecast", SMALLER, { passes: 1, size: 65 }, "passed"],
  ["sizes far below the forecast", SMALLER, { passes: 1, size: 10 }, "unconfirmed"],
  ["sizes that stay", SMALLER, { passes: 1 }, "unconfirmed"],
  ["sizes that are no longer reported", SMALLER, { passes: 1, size: 0 }, "passed"],
  ["larger items as forecast", { items: "0%", bytes: "+200%" }, { passes: 1, size: 330 }, "passed"],
  ["a later host that the filter leaves alone", LESS, { passes: 1, wave: 1 }, "passed"],
  ["a later host that loses too much", LESS, { passes: 0.4, wave: 1 }, "regressed"],
  ["a later host that grows too much", { items: "+100%" }, { passes: 2.4, wave: 1 }, "unconfirmed"],
  ["a host whose configuration is unchanged", LESS, { passes: 1, change: UNCHANGED }, "passed"],
  ["a loss on a host whose configuration is unchanged", LESS, { passes: 0.62, change: UNCHANGED }, "regressed"],
  ["a forecast for another configuration", { ...LESS, configuration: OTHER }, { passes: 0.62 }, "regressed"],
])("the gate with a forecast: %s", (_name, forecast, given, state) => {
  expect(run(forecast, given).state).toBe(state);
});

test("a forecast names a renamed exporter by its new ID", () => {
  const given = { passes: 0.62, exporter: "otlp/new", change: changeTo(["filter"], ["otlp/new"]) };
  expect([run(LESS, given, { exporter: "otlp/new" }).state, run(LESS, given).state]).toEqual(["passed", "regressed"]);
});

test.each([
  [0.2, 0, "forecast −38%, canary −80%"],
  [0.2, 1, "forecast −38%, this host −80%"],
  [1, 0, "forecast −38%, canary 0%"],
  [2, 0, "forecast −38%, canary +100%"],
])(
  "a stop at a delivered share of %s in wave %s shows the forecast and the measurement, and resume can accept it",
  (passes, wave, figures) => {
    const { says, allowances } = run(LESS, { passes, wave });
    expect(says).toContain(figures);
    expect(run(LESS, { passes, wave, allowances }).state).toBe("passed");
  },
);

test("a result has measured figures only, from the first wave that has any", () => {
  const [forecast = expect.fail()] = policyOf([entry({ ...LESS, bytes: "-52%" })]).forecasts ?? [];
  const countsOf = (wave: number, given: Case) =>
    (run(LESS, given).forecasts ?? []).map((it) => ({ ...it, wave, hosts: 1 }));
  const counts = [...countsOf(2, { passes: 0.7 }), ...countsOf(1, { passes: 0.64, size: 75 })];
  expect(describeForecast(resultOf(forecast, counts))).toBe(
    "logs to otlp: forecast −38%, canary −36% (margin ±10 points); bytes: forecast −52%, canary −52%",
  );
  expect(withCanary(forecast, counts).canaryWave).toBe(1);
  expect(resultOf(forecast, countsOf(0, { passes: 0.64, size: 0 })).canary).not.toHaveProperty("bytes");
  const unmeasured = resultOf(forecast, countsOf(0, { passes: 1, change: UNCHANGED }));
  expect(describeForecast(unmeasured)).toContain("−38%, not measured yet");
  expect(describeForecast(unmeasured, true)).not.toContain("yet");
});

test.each([
  ["-100%", 0],
  ["-99%", 1],
])("a removal with a forecast of %s needs %s confirmations", (items, count) => {
  const streams = streamsOf([changeTo([], ["otlp"], configOf([], ["otlp", "vendor"]))]);
  const states = streams.map((it) => ({ ...it, hosts: 1, isTested: false }));
  expect(pendingRemovals(states, policyOf([entry({ items }, { exporter: "vendor" })]))).toHaveLength(count);
});

test("a canary that gets nothing, as forecast, has tested its streams", () => {
  const keys = streamsOf([FILTERED]).map(({ key }) => key);
  expect(run({ items: "-100%" }, { passes: 0 }).delivered?.toSorted()).toEqual(keys.toSorted());
  expect(run({ items: "-99%" }, { passes: 0 }).delivered).toEqual([]);
});

test("a host that missed the rollout may lose what was forecast", () => {
  const rollout = {
    finishedMs: 2,
    allowances: [],
    isWaived: false,
    forecasts: policyOf([entry(LESS)]).forecasts ?? [],
  };
  const stateAfter = (updatedMs: number): FlowState => {
    const allowances = [...acceptedFor(updatedMs, [rollout], []).allowances];
    return run({ ...LESS, configuration: OTHER }, { passes: 0.6, allowances }).state;
  };
  expect([stateAfter(1), stateAfter(3)]).toEqual(["passed", "regressed"]);
});

const STALE = entry({ ...LESS, configuration: OTHER });

test.each<[string, object, boolean, FlowChange, string[]]>([
  ["that counts", entry(LESS), false, FILTERED, []],
  ["of an unknown exporter", entry(LESS, { exporter: "otpl" }), false, FILTERED, ["no pipeline"]],
  ["that is stale", STALE, false, FILTERED, ["forecast --write"]],
  ["that is stale, and whose stream stays", STALE, true, UNCHANGED, []],
  ["of another fleet", { ...STALE, fleet: "other" }, false, FILTERED, []],
  ["that is used up", entry(LESS), true, FILTERED, ["earlier rollout"]],
  ["that is used up, with a new version", entry(LESS), true, UNCHANGED, []],
])("the warnings for a forecast %s", (_name, expected, isUsed, change, warnings) => {
  expect(forecastWarnings(policyOf([expected], isUsed), "shop", [change])).toEqual(
    warnings.map((it) => mentioning(it)),
  );
});

test.each([
  entry({ items: "-101%" }),
  entry({ items: "-3.5%" }),
  entry({ ...LESS, configuration: 123456789012 }),
  entry(LESS, { drop: "10%" }),
  entry(LESS, { fleet: undefined }),
  entry(LESS, { signal: undefined }),
  entry(LESS, { exporter: undefined, receiver: "in" }),
])("the schema refuses %j", (it) => {
  expect(dataFlow.safeParse({ expected: [it] }).success).toBe(false);
});

test("a declaration without a forecast has the same key as in earlier releases", () => {
  expect(keyOfDeclaration({ exporter: "otlp", drop: "40%" })).toBe('["otlp",null,null,"40%",null,null,null]');
});

test("a figure that is outside the margin only because of an earlier loss is not shown", () => {
  expect(run(LESS, { passes: 0.62, lostMinutes: 5 })).toMatchObject({ state: "passed" });
  expect(run(LESS, { passes: 0.62, lostMinutes: 5 }).forecasts ?? []).toEqual([]);
  expect(run(LESS, { passes: 0.62, lostMinutes: 1 }).forecasts).toHaveLength(1);
});
