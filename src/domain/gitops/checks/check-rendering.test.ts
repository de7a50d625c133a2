import { describe, expect, test } from "vitest";
import { layered, NOP } from "../../../../test/support/layered.ts";

const pipeline = (processors: string): string => `{receivers: [nop], processors: ${processors}, exporters: [nop]}`;
const BASE = `parameters: {list: {type: list, default: [b]}}, config: {receivers: {nop: }, exporters: {nop: },
  processors: {a: , b: , m: , n: },
  service: {pipelines: {logs: ${pipeline("[a, b]")}, traces: ${pipeline('"{{ parameters.list }}"')}, metrics: ${pipeline("[]")}}}}`;
type Service = { pipelines: Record<string, { processors: string[] }> };

function withFragment(fragment: string): { orders: string[]; issues: string[] } {
  const { data, issues } = layered([BASE, `fragments: [{name: f, ${fragment}}]`]);
  const { pipelines = {} } = (data["service"] ?? {}) as Partial<Service>;
  return { orders: ["logs", "traces", "metrics"].map((name) => pipelines[name]?.processors.join("") ?? ""), issues };
}
const listing = (list: string): string => `config: {service: {pipelines: {logs: {processors: ${list}}}}}`;

describe("the order of processors", () => {
  const WARNING = "processor_order spec.fragments[0].config.service.pipelines.logs.processors";
  test.each([
    ["[m, b]", "abm", [WARNING]],
    ["[b, a]", "ab", [WARNING]],
    ["[a, m]", "abm", []],
    ["[m, n, m]", "abmn", []],
  ])("a fragment that lists %s gives %s", (list, order, issues) => {
    expect(withFragment(listing(list))).toEqual({ orders: [order, "b", ""], issues });
  });

  test("the insertion that the warning suggests removes the warning", () => {
    const insert = "insert: [{processor: m, before: b, pipelines: [logs]}]";
    expect(withFragment(`${listing("[m, b]")}, ${insert}`)).toEqual({ orders: ["amb", "b", ""], issues: [] });
  });

  test.each([
    ["{processor: m, before: b}", ["amb", "mb", ""]],
    ["{processor: m, after: a}", ["amb", "b", ""]],
    ["{processor: a, after: b, pipelines: [logs]}", ["ba", "b", ""]],
    ["{processor: m, before: a}, {processor: n, after: m}", ["mnab", "b", ""]],
  ])("insert: [%s] gives the expected order", (insert, orders) => {
    expect(withFragment(`config: {}, insert: [${insert}]`)).toMatchObject({ orders, issues: [] });
  });

  test("a fragment that does not apply inserts nothing", () => {
    const fragment = `when: 'agent.os == "windows"', config: {}, insert: [{processor: m, before: b}]`;
    expect(withFragment(fragment)).toEqual({ orders: ["ab", "b", ""], issues: [] });
  });

  test.each([
    ["{processor: m}", "invalid_value"],
    ["{processor: m, before: a, after: b}", "invalid_value"],
    ["{processor: a, before: a}", "invalid_value"],
    ["{processor: m, before: n}", "invalid_config"],
    ["{processor: m, before: a, pipelines: [logs, traces]}", "invalid_config"],
    ["{processor: m, before: a, pipelines: [constructor]}", "invalid_config"],
  ])("insert: [%s] is refused", (insert, code) => {
    expect(withFragment(`config: {}, insert: [${insert}]`).issues).toEqual([`${code} spec.fragments[0].insert[0]`]);
  });

  test("an inserted processor must be defined", () => {
    expect(withFragment("config: {}, insert: [{processor: x, before: a}]").issues).toEqual([
      "invalid_config spec.config.service.pipelines.logs.processors",
    ]);
  });
});

test.each([
  ["{% if agent.os == 'linux' %}512{% else %}256{% endif %}", "512", true],
  ["{% if agent.os %}true{% endif %}", "true", true],
  ["{{ 1 }}.5\\n", "1.5\n", true],
  ["{{ agent.attributes.port | default: '80' }}", "80", true],
  ["{{ agent.attributes.port | default: '80' | plus: 0 }}", 80, false],
  ["{{ agent.os == 'linux' }}", true, false],
  ["{{ 80 | append: '' }}", "80", false],
  ["{{ parameters.id }}", "12", false],
  ["{{ 5 }}s", "5s", false],
])("the template %s yields %j; warning: %s", (template, value, warns) => {
  const parameters = 'parameters: {id: {type: string, default: "12"}}';
  const { data, issues } = layered([`${parameters}, config: {${NOP}, processors: {p: {a: "${template}"}}}`]);
  expect(data["processors"]).toEqual({ p: { a: value } });
  expect(issues).toEqual(warns ? ["template_yields_string spec.config.processors.p.a"] : []);
});

describe("the collector's shorthands", () => {
  const short = `config: {receivers: {nop: , "otlp::protocols::grpc": }, exporters: {nop: }, service: {
    "telemetry::logs::level": debug, telemetry: {logs: {encoding: json, level: warn}},
    "pipelines::logs::exporters": nop, pipelines: {logs: {receivers: "nop, otlp"}}}}`;
  const long = `config: {receivers: {nop: , otlp: {protocols: {grpc: }}}, exporters: {nop: }, service: {
    telemetry: {logs: {encoding: json, level: debug}}, pipelines: {logs: {receivers: [nop, otlp], exporters: [nop]}}}}`;
  const later = `fragments: [{name: f, config: {exporters: {debug: }, service: {"telemetry::logs::encoding": null,
    telemetry: {logs: {level: info}}, pipelines: {logs: {exporters: debug}}}}}]`;

  test("render and merge as the long form does", () => {
    expect(layered([short])).toMatchObject({ issues: [], text: layered([long]).text });
    expect(layered([short, later]).data["service"]).toEqual({
      telemetry: { logs: { level: "info" } },
      pipelines: { logs: { receivers: ["nop", "otlp"], exporters: ["nop", "debug"] } },
    });
  });

  test("stay as written at the top level and inside a component", () => {
    const { data, issues } = layered([`config: {${NOP}, processors: {p: {"a::b": 1}}, "service::telemetry": {}}`]);
    expect(data).toMatchObject({ processors: { p: { "a::b": 1 } }, "service::telemetry": {} });
    expect(issues).toEqual(["unknown_section spec.config.service::telemetry"]);
  });
});
