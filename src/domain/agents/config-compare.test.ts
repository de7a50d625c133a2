import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { compareConfig, driftOf } from "./config-compare.ts";

const paths = (sent: string, effective: string): string[] =>
  compareConfig(parse(sent), parse(effective)).differences.map(({ path }) => path);

describe("drift", () => {
  it.each([
    ["another value", "a: {b: 1}", "a: {b: 2}", ["a.b"]],
    ["nothing: a key that is not shown", "a: {b: 1}", "a: {c: 1}", []],
    ["a shorter list", "a: [x, y]", "a: [x]", ["a"]],
    ["another element", "a: [x, y]", "a: [x, z]", ["a.1"]],
    ["a component that is gone", "exporters: {debug: {}}", "exporters: {}", ["exporters.debug"]],
    [
      "an extension that is gone",
      "service: {extensions: [a]}",
      "service: {extensions: [opamp]}",
      ["service.extensions"],
    ],
    ["another duration", "t: 10s", "t: 10m", ["t"]],
    ["another header", "headers: {a: x}", "headers: [{name: a, value: y}]", ["headers.a"]],
    ["a map in place of a value", "a: x", "a: {x: 1}", ["a"]],
    ["another boolean", "a: true", "a: false", ["a"]],
    ["nothing: a number as text", "a: 5", 'a: "5"', []],
    ["nothing: the same duration", "t: 3600s", "t: 1h0m0s", []],
    ["nothing: null filled with defaults", "a: null", "a: {b: 1}", []],
    ["nothing: a section loaded from a file", 'a: "${file:/x.yaml}"', "a: {b: [1]}", []],
    ["a change after an escaped dollar sign", 'a: "$${x}"', 'a: "$${y}"', ["a"]],
    ["nothing: a list of headers shown as a map", "h: [{key: a, value: x}]", "h: {a: x}", []],
    ["a component without settings that is gone", "receivers: {nop: null}", "receivers: {}", ["receivers.nop"]],
    ["a section that is gone", "processors: {batch: {}}", "{}", ["processors.batch"]],
    ["a component from a file that is gone", 'exporters: {a: "${file:/a}"}', "exporters: {}", ["exporters.a"]],
    ["a component in another case", "exporters: {otlp/a: {}}", "exporters: {otlp/A: {}}", ["exporters.otlp/a"]],
    ["a pipeline that is gone", "service: {pipelines: {logs: {}}}", "{}", ["service.pipelines.logs"]],
    [
      "a pipeline whose processors are gone",
      "service: {pipelines: {logs: {processors: [batch], exporters: []}}}",
      "service: {pipelines: {logs: {}}}",
      ["service.pipelines.logs.processors"],
    ],
    ["a service whose extensions are all gone", "service: {extensions: [a]}", "service: {}", ["service.extensions"]],
    ["nothing: a component id is trimmed", 'receivers: {"nop/ a ": {}}', "receivers: {nop/a: {}}", []],
    ["nothing: a second OpAMP extension", "extensions: {opamp/b: {}}", "extensions: {opamp: {}, opamp/b: {}}", []],
  ])("the comparison detects %s", (_, sent, effective, expected) => {
    expect(paths(sent, effective)).toEqual(expected);
  });

  const settings = (sent: string, effective: string): string[] =>
    paths(`exporters: {x: {${sent}}}`, `exporters: {x: {${effective}}}`).map((it) => it.replace("exporters.x.", ""));

  // The right-hand sides have the forms that collector 0.164.1 prints.
  it.each([
    ["scrapers: {cpu: {}, load: null}", ""],
    ["tls: {insecure: false, min_version: '1.3'}", "tls: {min_version: '1.3'}"],
    ["sending_queue: {enabled: true, sizer: items}", "sending_queue: {sizer: {}, queue_size: 1000}"],
    ["sending_queue: {enabled: false, queue_size: 5}", "sending_queue: null"],
    ["idle_conn_timeout: 10s", "keepalive: {idle_conn_timeout: 10s}"],
    ["timeout: .5s", "timeout: 500ms"],
    ["timeout: 1.1h", "timeout: 1h6m0s"],
    ["timeout: 60000000000", "timeout: 1m0s"],
    ["value: 'cost $$5 $${x}'", "value: 'cost $5 ${x}'"],
    ["allowed_origins: 'http://a.test,http://b.test'", "allowed_origins: ['http://a.test', 'http://b.test']"],
    ["traces_url_path: t", "traces_url_path: /t"],
    ["log_conditions: [a, b]", "log_conditions: [{conditions: [a, b], context: ''}]"],
    ["level: WARNING", "level: warn"],
  ])("is not reported for %s printed as {%s}", (sent, effective) => {
    expect(settings(sent, effective)).toEqual([]);
  });

  it.each([
    ["log_statements: [a, b]", "log_statements: [{statements: [a], conditions: []}, {statements: [b]}]"],
    ["max_log_size: 1MiB", "max_log_size: 1048576"],
    ["scrape_interval: 24h", "scrape_interval: 1d"],
    ["password: a", "password: <secret>"],
  ])("is not reported for the parsed form of %s", (sent, effective) => {
    expect(settings(sent, effective)).toEqual([]);
  });

  it.each([
    ["tls: {insecure: false}", "tls: {insecure: true}", "tls.insecure"],
    ["sending_queue: {enabled: true}", "sending_queue: null", "sending_queue"],
    ["protocols: {http: {endpoint: a}}", "protocols: {http: null}", "protocols.http"],
    ["headers: {a: x, b: y}", "headers: [{name: a, value: '[REDACTED]'}]", "headers.b"],
    ["timeout: 1s", "timeout: 2000000000", "timeout"],
    ["queue_size: '5'", "queue_size: 6", "queue_size"],
    ["endpoint: 'a.test:1'", "endpoint: 'http://a.test:1'", "endpoint"],
    ["allowed_origins: 'a,b'", "allowed_origins: [a, c]", "allowed_origins.1"],
    ["traces_url_path: t", "traces_url_path: /u", "traces_url_path"],
    ["log_conditions: [a, b]", "log_conditions: [{conditions: [a, c]}]", "log_conditions.1"],
  ])("is reported for %s printed as %s", (sent, effective, path) => {
    expect(settings(sent, effective)).toEqual([path]);
  });

  const list = (team: string): string =>
    `resource: {attributes: [{name: service.name, value: otelcol}, {name: team, value: ${team}}]}`;
  const reader = (endpoint: string): string => `metrics: {readers: [{otlp: {endpoint: "${endpoint}"}}]}`;
  it.each([
    ["resource: {service.name: mine, team: a, host.arch: null}", list("a"), 0],
    ["resource: {attributes: [{name: team, value: a}]}", list("a"), 0],
    ["resource: {attributes: [{name: team, value: a}]}", "resource: {team: a}", 0],
    ["resource: {team: a}", "", 0],
    ["resource: {team: a}", list("b"), 1],
    ["resource: {attributes: [{name: team, value: a}]}", list("b"), 1],
    [reader("a.test:1"), reader("https://a.test:1"), 0],
    [reader("a.test:1"), reader("https://b.test:1"), 1],
  ])("the collector's own telemetry: %s printed as {%s} has %i differences", (sent, effective, count) => {
    expect(paths(`service: {telemetry: {${sent}}}`, `service: {telemetry: {${effective}}}`)).toHaveLength(count);
  });

  it("the projection differs from the sent configuration only at drifted values", () => {
    const sent = { exporters: { a: { tls: { insecure: false }, timeout: "60s", endpoint: "x" }, b: {} } };
    const { projection } = compareConfig(sent, { exporters: { a: { timeout: "1m0s", endpoint: "y" } } });
    expect(projection).toEqual({ exporters: { a: { ...sent.exporters.a, endpoint: "y" } } });
  });
});

it("a setting that is not shown is no drift, but does not prove a configuration that the host never acknowledged", () => {
  const runs = { processors: { batch: { timeout: "1s" } } };
  const more = compareConfig({ processors: { batch: { timeout: "1s", send_batch_size: 5 } } }, runs);
  expect([driftOf(more, true), driftOf(more, false), driftOf(compareConfig(runs, runs), false)]).toEqual([
    [],
    null,
    [],
  ]);
});
