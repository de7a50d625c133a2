import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import { collectorConfig } from "./collector-config.ts";
import { matchesGlob } from "./glob.ts";
import { graphOf } from "./graph.ts";
import { planHarness } from "./harness.ts";
import { checkHeaders, compareHeaders, headerMask, requireTestableHeaders } from "./header-checks.ts";
import { mapAt } from "./otlp.ts";
import { shortFormPayloads } from "./payloads.ts";
import { readTests } from "./read-tests.ts";
import { notesOf } from "./replacement.ts";
import { spanMetricsHarness } from "./span-metrics.ts";

/** Every pipeline has all of the receivers, processors and exporters. */
function prepare(components: string, fields: string) {
  const config = mapAt(parse(`{${components}}`));
  config["receivers"] ??= { otlp: { protocols: { grpc: { endpoint: "${env:UNSET}", tls: {} } } } };
  config["exporters"] ??= { out: {} };
  const ids = (kind: string): string[] => Object.keys(mapAt(config, kind));
  const lists = { receivers: ids("receivers"), processors: ids("processors"), exporters: ids("exporters") };
  config["service"] ??= { extensions: ids("extensions"), pipelines: { logs: lists, traces: lists, metrics: lists } };
  const { tests, errors } = readTests(Buffer.from(`fleet: a\ntests:\n  - {name: a, ${fields}}`));
  const spec = tests[0]?.spec;
  if (spec === undefined || errors.length > 0) throw new Error(errors[0]?.message);
  const feeds = Object.entries(spec.input).map(([receiver, it]) => ({
    ...it,
    receiver,
    payloads: shortFormPayloads(receiver, it, 0),
  }));
  const graph = graphOf(config, spec);
  return { graph, spec, feeds, harness: planHarness(graph, spec, feeds) };
}

const LOG = "input: {otlp: {logs: [{}]}}";
const TENANT = "input: {otlp: {headers: {X-Tenant: blue, x-api-key: hunter2}, logs: [{}]}}";
const SLOW_TRACE = "input: {otlp: {spans: [{trace: t}, {trace: t, duration: 90s, parentSpanId: aaaaaaaaaaaaaaaa}]}}";
const TWO_TRACES = "input: {otlp: {spans: [{}, {duration: 90s}]}}";
const LATE_POINT = "input: {otlp: {metrics: [{name: a}, {name: a, time: '2026-01-01T00:10:00Z'}]}}";
const lines = (more = "lines: a"): string => `input: {filelog: {${more}}}`;
const fileLog = (more: string): string => `receivers: {filelog: {include: ["/log/*"], ${more}}}`;
const otlp = (protocols: string): string => `receivers: {otlp: {protocols: {${protocols}}}}`;
const processor = (text: string): string => `processors: {${text}}`;
const reads = (key: string): string => processor(`resource: {attributes: [{key: a, from_context: ${key}}]}`);
const MIXED = otlp("grpc: null, http: {include_metadata: true}");
const TIME = "operators: [{type: time_parser, layout: '%H:%M'}]";
const EXTRACT = processor("k8sattributes: {extract: {metadata: [k8s.pod.name]}}");
const stub = (id: string, key: string): string => `${LOG}, stubs: {${id}: {resource: {${key}: a}}}`;
const FAILOVER = `connectors: {failover: {priority_levels: [[logs/a], [logs/b]]}}, service: {pipelines: {
  logs: {receivers: [otlp], exporters: [failover]},
  logs/a: {receivers: [failover], exporters: [a]}, logs/b: {receivers: [failover], exporters: [b]}}}`;

describe("a setting that a test replaces", () => {
  test.each([
    ["include does not", fileLog(""), lines("lines: a, file: /log/a/b")],
    ["exclude matches", fileLog("exclude: ['**/a*']"), lines("lines: a, file: /log/ab")],
    ["ordering_criteria", fileLog("ordering_criteria: {sort_by: [{sort_type: mtime}]}"), lines()],
    ["encoding utf-16le", fileLog("encoding: utf-16le"), lines()],
    ["encoding iso", fileLog("encoding: iso-8859-1"), lines("lines: é")],
    ["compression", fileLog("compression: gzip"), lines()],
    ["compression", fileLog(""), lines("lines: a, file: /log/a.gz")],
    ["force_flush_period", fileLog("force_flush_period: 0"), lines()],
    ["start_at", fileLog("header: {pattern: a}"), lines()],
    ["include_file_owner_name", fileLog("include_file_owner_name: true"), lines()],
    ["local time", fileLog(TIME), lines()],
    ["local time", processor(`transform: {log_statements: ['set(log.time, Time(log.body, "%H"))']}`), LOG],
    ['env("A")', fileLog(`operators: [{type: filter, expr: 'env("A") == ""'}]`), lines()],
    ["setting resource", fileLog("resource: {a: b}"), lines("logs: [{}]")],
    ["decision_wait (30s)", processor("tail_sampling: {}"), SLOW_TRACE],
    ["decision_wait (10)", processor("tail_sampling: {decision_wait: '${W}'}"), `${SLOW_TRACE}, env: {W: '10'}`],
    ["decision_wait is not", processor("tail_sampling: {decision_wait: soon}"), TWO_TRACES],
    ["after_root", processor("tail_sampling: {decision_wait: 2m, decision_wait_after_root_received: 1s}"), SLOW_TRACE],
    ["num_traces", processor("tail_sampling: {num_traces: 1}"), TWO_TRACES],
    ["per second", processor("tail_sampling: {policies: [{rate_limiting: {spans_per_second: 1}}]}"), TWO_TRACES],
    ["wait_duration", processor("groupbytrace: {}"), SLOW_TRACE],
    [
      "do not see",
      `${otlp("grpc: {include_metadata: true}")}, ${processor("groupbytrace: {}, batch: {metadata_keys: [a]}")}`,
      TENANT,
    ],
    ["max_stale", processor("deltatocumulative: {}"), LATE_POINT],
    ["only http has include_metadata", `${MIXED}, ${reads("metadata.x-tenant")}`, TENANT],
    ["client's address", reads("client.address"), LOG],
    ["auth does not run", otlp("grpc: {auth: {authenticator: oidc}}"), LOG],
    ["max_request_body_size", otlp("http: {max_request_body_size: 10}"), LOG],
    ["does not apply new_setting", otlp("http: {new_setting: 1}"), LOG],
    ["because of extract", EXTRACT, stub("k8sattributes", "k8s.node.name")],
    [
      "resource_attributes",
      processor("resourcedetection: {detectors: [system], system: {resource_attributes: {a: {enabled: false}}}}"),
      stub("resourcedetection", "a"),
    ],
    ["priority_levels", FAILOVER, `${LOG}, expect: {b: {logs: []}}`],
  ])("gets a note that mentions %s", (text, components, fields) => {
    const { notes } = prepare(components, fields).harness;
    expect(notes.filter((it) => !it.endsWith("changes no record"))).toEqual([expect.stringContaining(text)]);
  });

  test.each([
    [fileLog("exclude: [/log/b*], exclude_older_than: 1h, storage: a, start_at: end"), lines("lines: a, file: /log/a")],
    [fileLog("encoding: iso-8859-1, compression: auto, force_flush_period: 0s"), lines('lines: "a\\n"')],
    [fileLog(TIME), `${lines()}, env: {TZ: UTC}`],
    [processor("tail_sampling: {decision_wait: 1s, num_traces: 2, tail_storage: a}"), TWO_TRACES],
    [processor("tail_sampling: {decision_wait: 1m30s}"), SLOW_TRACE],
    [processor("cumulativetodelta: {}"), LATE_POINT],
    [processor("attributes: {actions: [{key: client.address, action: delete}]}"), LOG],
    [MIXED, TENANT],
    [`${MIXED}, ${reads("metadata.x-tenant")}`, LOG],
    [EXTRACT, stub("k8sattributes", "k8s.pod.name")],
    [FAILOVER, `${LOG}, expect: {a: {logs: [{}]}}`],
  ])("gets no note if the input does not depend on it: %s", (components, fields) => {
    expect(prepare(components, fields).harness.notes).toEqual([]);
  });

  test("gets a note if it has no rule", () => {
    const notes = notesOf({ owner: "x", onHost: { a: 1, b: 1, c: 1 }, inTest: { b: 2, c: 1, d: 1 }, rules: {} });
    expect(notes.map((it) => /apply (\w)/.exec(it)?.[1])).toEqual(["a", "b", "d"]);
  });

  test("gets a note for span metrics whose spans are far apart", () => {
    const { graph, spec, feeds } = prepare(
      "connectors: {spanmetrics: {metrics_expiration: 2m, series_expiration: 1m}}",
      TWO_TRACES,
    );
    const { notes } = spanMetricsHarness(graph, spec, "spanmetrics", feeds[0]?.payloads ?? []).harness;
    expect(notes.map((it) => /than (\w+)/.exec(it)?.[1])).toEqual(["metrics_flush_interval", "series_expiration"]);
  });
});

test.each([
  ["/a/**/*.log", "/a/b.log", true],
  ["/a/**/*.log", "/a/b/c/d.log", true],
  ["/a/**", "/a/b/.c", true],
  ["/a/*.log", "/a/b/c.log", false],
  ["/a/b**.log", "/a/b/c.log", false],
  ["/a/*.log", "/a/bxlog", false],
  ["/a/{b,c{d,e}}[!0-4]?", "/a/ce5x", true],
  ["/a/\\*,(", "/a/*,(", true],
  ["/a/{b", "/a/b", false],
  ["C:\\Logs\\*.log", "c:/logs/a.LOG", true],
])("matching the glob %s against %s gives %s", (pattern, path, result) =>
  expect(matchesGlob(pattern, path)).toBe(result),
);

test("a number that is written as a decimal is sent as a double", () => {
  const input = `input: {otlp: {resource: &r {r: 1.0}, logs: [{severityNumber: 9.0, body: [2, 3e0], attributes: {<<: *r, 404: 4.}}],
    metrics: [{value: 0.0}, {value: 5}]}}`;
  const json = prepare("", input)
    .feeds[0]?.payloads.map((it) => it.json)
    .join("");
  const numbers = json?.replaceAll('"', "").match(/(?:intValue|doubleValue|asInt|asDouble|severityNumber):[^,}]+/g);
  expect(numbers?.join(" ")).toBe(
    "doubleValue:1 intValue:2 doubleValue:3 severityNumber:9 doubleValue:4 doubleValue:1 doubleValue:1 asDouble:0 asInt:5",
  );
});

const FROM_TENANT = "{key: X-Org, from_context: x-tenant}";
const setter = (
  action: string,
  exporter = "",
): string => `extensions: {headers_setter: {additional_auth: oauth2client, headers: [${action}]}},
  exporters: {otlp: {auth: {authenticator: headers_setter}, ${exporter}}}`;
const expecting = (headers: string): string => `${TENANT}, expect: {otlp: {headers: {${headers}}}}`;
const sent = (...all: Record<string, string>[]) =>
  all.map((headers) => ({ exporter: "otlp", signal: "logs" as const, json: "", headers }));

describe("outgoing headers", () => {
  test.each([
    ["is not a headers_setter", "exporters: {otlp: {headers: {x-org: a}}}"],
    ["does not set it", setter("{key: x-orgs, value: a}")],
    ["value_file", setter("{key: x-org, value_file: /a}")],
    ["env: {A: VALUE}", setter("{key: x-org, value: '${env:A}'}")],
    ["own headers", setter(FROM_TENANT, "headers: [{name: X-ORG, value: a}]")],
    ["sending_queue.batch", setter(FROM_TENANT, "sending_queue: {batch: null}")],
    ["groupbytrace", `${setter(FROM_TENANT)}, ${processor("groupbytrace: {}")}`],
    ["receiver's auth", `${setter("{key: x-org, from_attribute: sub}")}, ${otlp("grpc: {auth: {authenticator: a}}")}`],
  ])("that cannot be checked are refused with a reason that mentions %s", (text, components) => {
    const { spec, graph, feeds } = prepare(components, expecting("x-org: blue"));
    expect(() => requireTestableHeaders(spec, graph, feeds)).toThrow(text);
  });

  test("are set without the actions that read the host or need a token", () => {
    const actions = `${FROM_TENANT}, {key: b, value_file: /token}, {key: c, value: "\${env:TOKEN}"}`;
    const queue = "sending_queue: {storage: a, batch: {partition: {metadata_keys: [X-Tenant]}}}";
    const { harness, spec } = prepare(setter(actions, queue), TENANT);
    const { text } = collectorConfig(harness, spec, "sink");
    expect(text).toContain("from_context: x-tenant");
    expect(text).not.toMatch(/token|oauth2|storage/i);
    expect(harness.notes).toHaveLength(2);
  });

  test.each([
    ["X-Org: blue, other: null", sent({ "x-org": "blue" }), undefined],
    ["x-org: 7", sent({ "x-org": "7" }), undefined],
    ["x-org: blue", sent({ "x-org": "blue" }, {}), "otlp sent no x-org. For from_context"],
    ["x-org: red", sent({ "x-org": "blue" }), 'otlp sent x-org "blue".'],
    ["x-org: red", sent({ "x-org": "hunter2" }), "otlp sent x-org [masked]."],
    ["x-org: red", sent({ "x-org": "other" }), "otlp sent x-org with a value that is not one of the input's headers."],
    ["x-org: null", sent(), "otlp got no data"],
  ])("are checked against the expectation %s", (headers, captured, message) => {
    const problems = checkHeaders(prepare("", expecting(headers)).spec, captured);
    expect(problems.map((it) => it.message)).toEqual(message ? [expect.stringContaining(message)] : []);
  });

  test("are masked in the test's own lines if their names suggest a credential", () => {
    const mask = headerMask(prepare("", expecting("x-token: {$contains: swordfish}, x-org: yellow")).spec);
    expect(mask("hunter2 swordfish yellow")).toBe("[masked] [masked] yellow");
  });

  test("are compared between revisions", () => {
    const { spec } = prepare("", TENANT);
    expect(compareHeaders(spec, sent({ a: "x" }), sent({ a: "x" }, { a: "x" }), "old")).toEqual([]);
    expect(compareHeaders(spec, sent({ a: "blue" }), sent({}), "old")).toMatchObject([
      { diff: ['- a "blue"', "+ no a"] },
    ]);
  });
});

test.each([
  [
    "receivers: {prometheus: {config: {scrape_configs: []}}}",
    "input: {prometheus: {metrics: [{name: a}]}}",
    ["prometheus"],
  ],
  [fileLog(""), lines("lines: a, file: /other"), ["filelog"]],
  [EXTRACT, LOG, ["k8sattributes"]],
  [processor("geoip: {}"), `${LOG}, stubs: {geoip: {}}`, ["geoip"]],
  [fileLog(""), lines(), []],
  [processor("batch: {}"), LOG, []],
])("a test of %s with %s depends on %j", (components, fields, ids) => {
  expect(prepare(components, fields).harness.dependsOn).toEqual(ids.map((id) => expect.stringContaining(id)));
});
