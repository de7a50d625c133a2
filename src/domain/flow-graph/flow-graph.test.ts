import { describe, expect, test } from "vitest";
import { stringify } from "yaml";
import { startCheck, type FlowCheck, type GateFinding } from "../data-flow/gate/flow-check.ts";
import { freezeFlowPolicy, type Allowance } from "../data-flow/gate/flow-policy.ts";
import type { ExporterFlow, FlowSample } from "../data-flow/summary.ts";
import { dataFlow } from "../gitops/kinds/data-flow.ts";
import { drawFlow, type Drawing } from "./draw.ts";
import { withEdits } from "./edits.ts";
import { mapFleets, type MapFleet } from "./flow-map.ts";
import { measureSamples } from "./measures.ts";
import { structureOf } from "./structure.ts";
import { answerAfter } from "./answer.ts";
import { currentCheck, fleetAnswer, isDown, isOutdated, startOfTrouble } from "./live.ts";
import { NO_AMOUNTS } from "../data-flow/finding.ts";
import { troubleSince } from "../data-flow/rules/reports.ts";

const PROCESSORS = {
  batch: {},
  filter: { logs: {} },
  tail_sampling: {},
  memory_limiter: {},
  probabilistic_sampler: { sampling_percentage: 10 },
};
function structure(processors: string[], endpoint = "backend.example.com:4317", more = {}) {
  const yaml = stringify({
    receivers: { otlp: { protocols: { grpc: { endpoint: "0.0.0.0:4317" } } } },
    processors: { ...PROCESSORS, ...more },
    exporters: { otlp: { endpoint } },
    service: { pipelines: { logs: { receivers: ["otlp"], processors, exporters: ["otlp"] } } },
  });
  return structureOf(yaml, yaml.replace("hidden.example.com", "[masked]"));
}
/** 6,000 records arrive. `passed`: what each processor with counters passes on. */
function sample(passed: Record<string, number>, exporter: Partial<ExporterFlow> = {}, atMs = 0): FlowSample {
  const processors = Object.entries(passed).map(([id, outgoing]) => ({
    id,
    signal: "logs" as const,
    incoming: 6_000,
    outgoing,
  }));
  const sent = Math.min(6_000, ...Object.values(passed));
  return {
    atMs,
    run: "r",
    uptimeMs: 60_000,
    windowMs: 60_000,
    memoryBytes: null,
    restarts: 0,
    processors,
    receivers: [{ id: "otlp", signal: "logs", accepted: 6_000, refused: 0 }],
    exporters: [{ id: "otlp", signal: "logs", sent, failed: 0, queueSize: 0, queueCapacity: 1_000, ...exporter }],
  };
}
const draw = (processors: string[], samples: FlowSample[], more: Partial<Drawing> = {}) =>
  drawFlow({
    structure: structure(processors),
    measures: measureSamples(samples),
    hosts: samples.length,
    example: { uid: "", hostName: "agent-1" },
    measuredAt: null,
    changes: [],
    results: [],
    ...more,
  });
const findings = ({ answer, components }: ReturnType<typeof draw>): string[] => [
  answer.verdict,
  ...components.flatMap(({ id, finding }) => (finding === null ? [] : `${id} ${finding.kind} ${finding.intent}`)),
];

test.each<[string, string[], FlowSample, string[]]>([
  ["nothing is dropped", ["batch"], sample({}), ["delivering"]],
  ["a filter drops some", ["filter"], sample({ filter: 3_000 }), ["delivering", "filter dropped unknown"]],
  ["a filter drops all", ["filter"], sample({ filter: 0 }), ["losing", "filter dropped unknown"]],
  [
    "a sampler keeps its share",
    ["probabilistic_sampler"],
    sample({ probabilistic_sampler: 580 }),
    ["delivering", "probabilistic_sampler dropped declared"],
  ],
  [
    "a sampler keeps far less",
    ["probabilistic_sampler"],
    sample({ probabilistic_sampler: 60 }),
    ["delivering", "probabilistic_sampler dropped unknown"],
  ],
  [
    "a sampler has no counters",
    ["tail_sampling", "batch"],
    sample({}, { sent: 600 }),
    ["delivering", "tail_sampling dropped unknown"],
  ],
  ["a limiter refuses", ["memory_limiter"], sample({ memory_limiter: 5_000 }), ["delivering"]],
  ["the backend rejects all", [], sample({}, { sent: 0, failed: 6_000 }), ["losing", "otlp failed undeclared"]],
  ["the backend rejects a few", [], sample({}, { failed: 6 }), ["degraded", "otlp failed undeclared"]],
  [
    "the backend is down",
    ["tail_sampling"],
    sample({}, { sent: 0, queueSize: 50 }),
    ["degraded", "otlp queued undeclared"],
  ],
  ["the backend is slow", [], sample({}, { sent: 1_500, queueSize: 30 }), ["degraded", "otlp queued undeclared"]],
  ["a busy exporter keeps up", [], sample({}, { sent: 5_900, queueSize: 30 }), ["delivering"]],
  ["a request is in flight", [], sample({}, { sent: 0, queueSize: 1 }), ["idle"]],
])("%s", (_, processors, it, expected) => {
  expect(findings(draw(processors, [it]))).toEqual(expected);
});

test("edges have the rates before and after a drop, and none without reports", () => {
  expect(draw(["filter"], [sample({ filter: 3_000 })]).edges.map(({ rate }) => rate)).toEqual([100, 50]);
  expect(draw(["filter"], [])).toMatchObject({
    answer: { verdict: "unknown" },
    edges: [{ rate: null }, { rate: null }],
  });
});

test("an exporter whose items wait for their batch is not behind", () => {
  const yaml = stringify({
    exporters: { otlp: { sending_queue: { batch: { flush_timeout: "50s" } } } },
    service: { pipelines: { logs: { receivers: ["otlp"], exporters: ["otlp"] } } },
  });
  const graphs = [3_000, 0].map((sent) =>
    draw([], [sample({}, { sent, queueSize: 30 })], { structure: structureOf(yaml, yaml) }),
  );
  expect(graphs.map(({ answer }) => answer.verdict)).toEqual(["delivering", "degraded"]);
});

test("an exporter that queues gets what its pipeline passes on", () => {
  expect(draw([], [sample({}, { sent: 0, queueSize: 50 })]).components.at(-1)).toMatchObject({
    incoming: 100,
    outgoing: 0,
  });
});

test("a component that the drawn configuration lacks still shows its loss", () => {
  const graph = draw([], [sample({}), sample({}, { id: "otlp/old", sent: 0, failed: 9 })]);
  expect(graph.answer).toMatchObject({ verdict: "losing", component: "exporter logs otlp/old" });
});

test("an address that the masked configuration hides is not shown", () => {
  const addresses = ["backend.example.com:1", "hidden.example.com:1", "${env:TO:-a.example.com:1}"].map(
    (it) => structure([], it).parts.at(-1)?.addresses,
  );
  expect(addresses).toEqual([["backend.example.com:1"], [], [expect.stringContaining("a.example.com:1")]]);
});

describe("the gate's result", () => {
  const allowance: Allowance = { of: "delivery", signal: "logs", component: "otlp", drop: 0.5 };
  const fell: GateFinding = {
    ...NO_AMOUNTS,
    site: { kind: "exporter", signal: "logs", id: "otlp" },
    rule: "output_fell",
    test: "window",
    result: "lost",
    evidence: "count",
    action: "hold",
    sinceMs: 0,
    details: { processor: { id: "filter", share: 0.5 } },
  };
  const result = (check: Partial<FlowCheck>) => ({
    results: [
      { n: 7, check: { ...startCheck(undefined, undefined), findings: [fell], allowances: [allowance], ...check } },
    ],
  });
  const half = [sample({ filter: 3_000 })];
  const policy = freezeFlowPolicy(dataFlow.parse({}));

  test("began with its finding, although the trouble comes and goes", () => {
    const check = result({ fromMs: 10, findings: [{ ...fell, sinceMs: 20 }] }).results[0]?.check;
    expect([90, 15, 5, undefined].map((seenMs) => startOfTrouble(seenMs, check))).toEqual([20, 15, 10, 20]);
  });
  test("names its rollout, unless the gate blames the backend", () => {
    const states = ["regressed", "backend"] as const;
    expect(states.map((state) => draw(["filter"], half, result({ state })).answer.rollout)).toEqual([7, undefined]);
  });
  test("of an ended rollout gives way to a later declaration in Git", () => {
    const inGit = { ...policy, allowances: [allowance] };
    const accounts = { sum: sample({}), faults: [{ key: "drop logs filter", says: "", allowances: [] }] };
    const ended = { ...(result({ state: "unconfirmed", accounts }).results[0] ?? expect.fail()), isRunning: false };
    expect([policy, inGit].map((it) => currentCheck(ended, half[0], it))).toEqual([ended.check, undefined]);
    // Without a processor to look at, the loss can be neither confirmed nor cleared.
    const lost = { ...ended, check: { ...ended.check, cause: "lost" as const } };
    expect(currentCheck(lost, sample({}), policy)).toMatchObject({ state: "unconfirmed", cause: undefined });
    expect(findings(draw(["filter"], half, { inGit }))).toEqual(["delivering", "filter dropped declared"]);
  });

  test("moves from the exporter to the processor that causes it", () => {
    expect(findings(draw(["filter"], half, result({ state: "regressed" })))).toEqual([
      "losing",
      "filter dropped undeclared",
    ]);
    expect(findings(draw(["filter"], half, result({ state: "unconfirmed" })))).toEqual([
      "degraded",
      "filter dropped unknown",
    ]);
  });
  test("stays at the exporter if the processor dropped as much before", () => {
    const graph = draw(["filter"], half, result({ state: "regressed", findings: [{ ...fell, details: {} }] }));
    expect(findings(graph)).toEqual(["losing", "filter dropped unknown", "otlp missing undeclared"]);
  });
  test("is the answer even if it concerns no drawn component, and a pass is never a loss", () => {
    expect(findings(draw([], [sample({})], result({ state: "regressed", findings: [], allowances: [] })))).toEqual([
      "losing",
    ]);
    expect(draw([], [sample({}, { failed: 200 })], { hasPassed: true }).answer.verdict).toBe("degraded");
  });
  test.each([
    ["its own rollout", [{ same: [], allowances: [allowance] }], 3_000, "declared"],
    [
      "an earlier rollout",
      [
        { same: ["filter"], allowances: [] },
        { same: [], allowances: [allowance] },
      ],
      3_000,
      "declared",
    ],
    [
      "a rollout before its last edit",
      [
        { same: [], allowances: [] },
        { same: [], allowances: [allowance] },
      ],
      3_000,
      "unknown",
    ],
    ["a smaller amount", [{ same: [], allowances: [allowance] }], 2_000, "unknown"],
    ["a far smaller amount", [{ same: [], allowances: [allowance] }], 600, "undeclared"],
  ])("a drop with a declaration of %s", (_, rollouts, filter, intent) => {
    const changes = rollouts.map(({ same, allowances }) => ({
      policy: { ...policy, allowances },
      sameProcessors: same,
      baseline: null,
    }));
    expect(findings(draw(["filter"], [sample({ filter })], { changes }))[1]).toBe(`filter dropped ${intent}`);
  });
});

test("marks added, removed, edited and reordered components, and no others", () => {
  const side = (it: ReturnType<typeof structure>) => ({
    structure: it,
    components: draw([], [], { structure: it }).components,
  });
  const before = side(structure(["memory_limiter", "filter", "batch", "tail_sampling"]));
  const after = side(structure(["probabilistic_sampler", "memory_limiter", "batch", "filter"], "other.example.com:1"));
  const marks = (all: ReturnType<typeof withEdits>) =>
    all.flatMap(({ id, edit }) => (edit === null ? [] : `${id} ${edit}`));
  expect(marks(withEdits(after, before, "added"))).toEqual([
    "probabilistic_sampler added",
    "batch changed",
    "filter changed",
    "otlp changed",
  ]);
  expect(marks(withEdits(before, after, "removed"))).toContain("tail_sampling removed");
});

test("trouble dates from the first report of its unbroken series", () => {
  const failing = [0, 1, 0, 1, 1].map((failed, at) => sample({}, { failed }, at));
  expect(troubleSince(failing, { kind: "exporter", signal: "logs", id: "otlp" })).toEqual({ ms: 3, isFirst: false });
  const brief = failing.map((it) => ({ ...it, windowMs: 5_000 }));
  expect(troubleSince(brief, { kind: "exporter", signal: "logs", id: "otlp" })?.ms).toBe(1);
  const dropping = [5_400, 5_400, 900, 1_000, 950].map((filter, at) => ({
    ...sample({ filter }, {}, at),
    run: `${at}`,
  }));
  const filter = { kind: "processor", signal: "logs", id: "filter" } as const;
  expect([troubleSince(dropping, filter), troubleSince(dropping.slice(2), filter)]).toEqual([
    { ms: 2, isFirst: false },
    { ms: 2, isFirst: true },
  ]);
});

test("one slow host among many is named", () => {
  const hosts = Array.from({ length: 30 }, (_, at) => ({
    ...sample({}, at === 4 ? { sent: 1_500, queueSize: 30 } : {}),
    hostName: `agent-${at}`,
  }));
  expect(draw([], hosts).answer).toMatchObject({ verdict: "degraded", message: expect.stringContaining("agent-4") });
});

test("a collector is down if its metrics have stopped, and no update restarts it", () => {
  const gone = { isConnected: false, isHealthy: true, isUpdating: false, wasMeasured: false, changedAt: new Date(5) };
  const hosts = [
    gone,
    { ...gone, isUpdating: true },
    { ...gone, isConnected: true },
    { ...gone, isConnected: true, wasMeasured: true },
  ];
  expect(hosts.map((it) => isDown(it, { atMs: 6, unavailable: "unreachable" }))).toEqual([true, false, false, true]);
  expect(hosts.map((it) => isOutdated(it, sample({}, {}, 4)))).toEqual([true, false, false, false]);
  expect(draw([], [sample({})], { hosts: 2, down: ["agent-2"] }).answer.verdict).toBe("degraded");
});

test("an incident's loss is over once the latest reports show the exporter delivering", () => {
  const losses = [{ kind: "failing", signal: "logs", exporter: "otlp" } as const];
  const answers = [{ sent: 0, failed: 9 }, { sent: 0 }, {}].map((exporter) =>
    fleetAnswer([{ ...draw([], [sample({}, exporter)]), runs: "desired" }], {
      fleet: "a",
      losses,
      since: new Date(0),
      rollout: null,
    }),
  );
  expect(answers.map((it) => [it.verdict, it.hasRecovered])).toEqual([
    ["losing", undefined],
    ["losing", undefined],
    ["delivering", true],
  ]);
});

test("a rollout's trouble is compared with the time before its change", () => {
  const [failing, fine] = [draw([], [sample({}, { sent: 0, failed: 9 })]), draw([], [sample({})])];
  expect(answerAfter(fine, failing)).toEqual(failing.answer);
  expect(answerAfter(failing, failing).message.split(failing.answer.message)).toHaveLength(3);
});

test.each([
  ["gw-1.example.com:4317", "fleet gateways"],
  ["10.0.0.7:4317", "fleet gateways"],
  ["otel-gateway.obs.svc.cluster.local:4317", "fleet gateways"],
  ["tempo.obs.svc.cluster.local:4317", "backend tempo.obs.svc.cluster.local:4317"],
  ["gw-1.example.com:9000", "backend gw-1.example.com:9000"],
  ["127.0.0.1:9000", "backend 127.0.0.1:9000"],
])("the map resolves %s", (endpoint, expected) => {
  const graph = draw([], [sample({})], { structure: structure([], endpoint) });
  const agents: MapFleet = {
    name: "agents",
    answer: graph.answer,
    groups: [{ ...graph, runs: "desired" }],
    hosts: [],
    ports: [],
  };
  const hosts = [
    { hostName: "GW-1.example.com", ips: ["10.0.0.7", "127.0.0.1"], namespace: null },
    { hostName: "otel-gateway-5d9f8c7b6d-x2x4k", ips: [], namespace: "obs" },
  ];
  const { edges } = mapFleets([agents, { ...agents, name: "gateways", groups: [], hosts, ports: ["4317"] }]);
  expect(edges.map(({ to, rate }) => [`${to.kind} ${to.name}`, rate])).toEqual([[expected, 100]]);
});

test("a doubt about more data is no risk of a loss, and hides no failure", () => {
  const allowances: Allowance[] = [{ of: "growth", signal: "logs", component: "otlp", drop: 1 }];
  const check: FlowCheck = { ...startCheck(undefined, undefined), state: "unconfirmed", allowances };
  const results = [{ n: 1, check }];
  expect(findings(draw([], [sample({})], { results }))).toEqual(["growing", "otlp grown unknown"]);
  const failing = draw([], [sample({}, { sent: 0, failed: 6_000 })], { results });
  expect([findings(failing), failing.answer.rollout]).toEqual([["losing", "otlp failed undeclared"], undefined]);
});
