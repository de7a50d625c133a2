import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import { collectorConfig } from "./collector-config.ts";
import { graphOf } from "./graph.ts";
import { planHarness } from "./harness.ts";
import { assign, matches } from "./match.ts";
import { limiterProblem } from "./memory-limiter.ts";
import { mapAt } from "./otlp.ts";
import { jsonPayloads, shortFormPayloads } from "./payloads.ts";
import { readTests } from "./read-tests.ts";
import { resolveReferences } from "./references.ts";
import { compareSnapshots, snapshotOf } from "./snapshot.ts";
import { misspelledExclusions, requireMeaningful, unmatchedExclusions } from "./vacuity.ts";

const CONFIG = `
extensions: {opamp: {}}
receivers: {filelog: {storage: file_storage, operators: "\${env:OPERATORS:-[]}"}}
processors: {resourcedetection: {detectors: [ec2]}, acme: {}}
connectors: {datadog: {}}
exporters: {out: {token: "\${file:token}"}}
service:
  extensions: [opamp]
  telemetry: {logs: {output_paths: [own.log]}}
  pipelines:
    logs: {receivers: [otlp, filelog], processors: [resourcedetection], exporters: [out]}
    logs/audit: {receivers: [audit], processors: [acme], exporters: [vault]}
    traces: {receivers: [otlp], exporters: [datadog]}
    metrics: {receivers: [datadog], exporters: [out]}`;
const LOG = "input: {otlp: {logs: [{body: hello}]}}";
const SPAN = "input: {otlp: {spans: [{}]}}";
const LINES = "input: {filelog: {lines: a}}";

const read = (fields: string) => readTests(Buffer.from(`fleet: a\ntests:\n  - {name: a, ${fields}}`));

function prepare(fields: string) {
  const {
    tests: [first],
    errors: [error],
  } = read(fields);
  if (first === undefined || error !== undefined) throw new Error(error?.message);
  const { spec } = first;
  const feeds = Object.entries(spec.input).map(([receiver, it]) => ({
    ...it,
    receiver,
    payloads: shortFormPayloads(receiver, it, 0),
  }));
  const graph = graphOf(mapAt(parse(CONFIG)), spec);
  requireMeaningful(spec, graph, feeds);
  return { spec, feeds, ...collectorConfig(planHarness(graph, spec, feeds), spec, "sink") };
}

describe("a test that could prove nothing", () => {
  test.each([
    ["input: {}", "names no receiver"],
    ["input: {otlp: {spans: [{kind: SERVER}]}}", "kind: must be one of"],
    ["input: {otlp: {}}", "the input is empty"],
    ["input: {otlpp: {logs: [{}]}}", "Did you mean otlp?"],
    ["input: {otlp: {metrics: [{}]}}", "otlp is in no metrics pipeline"],
    ["input: {otlp: {metrics: [{buckets: [1]}]}}", "gauge has no buckets"],
    ["input: {otlp: {lines: a}}", "require a file log receiver"],
    [`${LOG}, expects: {}`, "expects is not a known field"],
    [`${LOG}, stubs: {acne: {}}`, "Did you mean acme?"],
    [`${LOG}, expect: {out: {excludes: {}}}`, "excludes checks nothing"],
    [`${LOG}, expect: {outt: {logs: []}}`, "Did you mean out?"],
    [`${LOG}, expect: {out: {spans: []}}`, "out is in no traces pipeline"],
    [`${LOG}, expect: {vault: {logs: []}}`, "reaches no pipeline that this test checks"],
    [`${LOG}, expect: {out: {excludes: {text: [helo]}}}`, "proves nothing"],
    [`${LOG}, expect: {out: {excludes: {logs: [{bdy: hello}]}}}`, "bdy is not a known field"],
    [`${LOG}, expect: {out: {excludes: {logs: [{body: {$contain: h}}]}}}`, "is not a matcher"],
    [`${LOG}, expect: {out: {logs: [{body: {$matches: "("}}]}}`, "not an RE2 expression"],
    [`${SPAN}, stubs: {datadog: {}}, expect: {out: {metrics: []}}`, "stubbed connector"],
    [`${LOG}}\n  - {name: a, ${LOG}`, "the same name"],
  ])("is refused: %s", (fields, message) => expect(() => prepare(fields)).toThrow(message));

  test.each(["", "{", '{"resourceLogs": [{"scopeLogs": [{"records": [{}]}]}]}'])(
    "is refused for OTLP JSON %j",
    (json) => {
      expect(() => jsonPayloads(json, [])).toThrow("otlpJson");
    },
  );

  test("gets a warning for an excluded record that was never sent", () => {
    const { spec, feeds } = prepare(`${LOG}, expect: {out: {excludes: {logs: [{body: hello}, {body: helo}]}}}`);
    expect(unmatchedExclusions(spec, feeds, new Map()).map(({ path }) => path.at(-1))).toEqual([1]);
  });
});

describe("the harness", () => {
  test("has nothing that reads the host or the network", () => {
    const { text, env } = prepare(`${LINES}, env: {HTTP_PROXY: a}`);
    expect(text.replace("${env:MYRCTL_SINK}", "")).not.toMatch(
      /opamp|ec2|resourcedetection|storage|token|own\.log|acme|\$/,
    );
    expect(env).toEqual({ TZ: "UTC", MYRCTL_SINK: "sink" });
  });

  test.each([
    [SPAN, "connector datadog cannot run"],
    ["input: {audit: {logs: [{}]}}", "processor acme cannot run"],
    [`${LINES}, env: {OPERATORS: "[{type: file_output}]"}`, 'the operator "file_output"'],
    [`${LINES}, env: {OPERATORS: "[{type: filter, expr: env('HTTP_PROXY')}]", HTTP_PROXY: a}`, "cannot set HTTP_PROXY"],
    [`${LINES}, env: {OPERATORS: "\${OPERATORS}"}`, "refers to itself"],
    [`${LINES}, env: {OPERATORS: "\${env:UNSET}"}`, "env: {UNSET: VALUE}"],
  ])("refuses to run a test with %s", (fields, message) => expect(() => prepare(fields)).toThrow(message));

  test.each([
    ["$1 $$1 $${A}", "$$1 $$1 $${A}"],
    ["${env:${A}}-${env:UNSET:-x}", "$$-x"],
    ["${B}{file:a}", "$${file:a}"],
    ["${yaml:[a]}", ["a"]],
  ])("resolves or escapes every reference in %s", (text, resolved) => {
    expect(resolveReferences(text, { env: { A: "B", B: "$" } }, "a")).toEqual(resolved);
  });
});

test("a problem points at the test's line, or at the file's setting", () => {
  expect([["fleet"], ["input", "otlp"], ["env"]].map((path) => read(LOG).tests[0]?.locate(path).line)).toEqual([
    1, 3, 3,
  ]);
});

test.each([
  [200, "200", false],
  [{ a: null }, undefined, true],
  [{ a: null }, { a: "" }, false],
  [{ constructor: { $exists: true } }, {}, false],
  [{ "=404": 1 }, { 404: 1 }, true],
  [{ a: {} }, { a: { b: 1 } }, false],
  [{ a: {} }, {}, true],
  [[1], [1, 2], false],
  [{ $contains: "undefined" }, undefined, false],
  [{ $matches: "^5" }, 503, true],
])("matching the pattern %j against %j gives %s", (pattern, actual, result) =>
  expect(matches(pattern, actual)).toBe(result),
);

test("each pattern needs its own record, whatever their order", () => {
  expect(assign([{}, { a: 1 }], [{ a: 1 }, { a: 2 }]).size).toBe(2);
  expect(assign([{ a: 1 }, { a: 1 }], [{ a: 1 }, { a: 2 }]).size).toBe(1);
});

const withIds = (...ids: number[]) =>
  snapshotOf(new Map([["out", { logs: ids.map((id) => ({ id })), spans: [], metrics: [] }]]), ["id"]);

test("snapshots count duplicates, and skip ignored values", () => {
  expect(compareSnapshots(withIds(1), withIds(2), "old", [])).toEqual([]);
  expect(compareSnapshots(withIds(1), withIds(1, 1), "old", [])).toMatchObject([{ diff: ["+ id: ignored"] }]);
});

test.each([
  [LINES, "{severity: DEBUG}", 1],
  [LOG, "{attributes: {code: 200}}", 1],
  [LOG, "{severity: DEBUG, body: other}", 0],
  ["input: {otlp: {logs: [{severity: DEBUG}]}}", "{severity: DEBUG}", 0],
])("with %s, excluding %s has %i near misses", (input, pattern, count) => {
  const { spec, feeds } = prepare(`${input}, expect: {out: {excludes: {logs: [${pattern}]}}}`);
  const got = { logs: [{ severity: "debug", attributes: { code: "200" } }], spans: [], metrics: [] };
  expect(misspelledExclusions(spec, feeds, new Map([["out", got]]))).toHaveLength(count);
});

test.each([
  [null, "set check_interval, for example to 1s"],
  [{ check_interval: "1s", limit_mib: 0 }, "set limit_mib or limit_percentage"],
  [{ check_interval: "1s", limit_mib: 5, spike_limit_mib: 5 }, "spike_limit_mib must be less than limit_mib"],
  [{ check_interval: "0.5s", limit_mib: "${env:LIMIT}", spike_limit_mib: 5 }, undefined],
])("the memory limiter %j has the problem: %s", (settings, problem) => expect(limiterProblem(settings)).toBe(problem));
