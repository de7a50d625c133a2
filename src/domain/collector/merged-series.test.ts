import { expect, test } from "vitest";
import { parse } from "yaml";
import { decideOnRemovals, pendingRemovals, trafficOf } from "../data-flow/gate/carriers.ts";
import { changeBetween } from "../data-flow/gate/flow-change.ts";
import { declaredAllowances, freezeFlowPolicy, type Allowance } from "../data-flow/gate/flow-policy.ts";
import { streamsOf } from "../data-flow/gate/touched-streams.ts";
import { topologyOf } from "../data-flow/topology.ts";
import { configEffects } from "../forecast/config-effects.ts";
import { dataFlow } from "../gitops/kinds/data-flow.ts";
import { amongHosts, mergedSeries } from "./merged-series.ts";
import { seriesRoutesOf } from "./series-routes.ts";
import { mapAt } from "../pipeline-test/otlp.ts";

/** `text` has the processors, and may have settings for the scrape `job` and for the exporter, `out`. */
function configOf(text: string, signal = "metrics") {
  const { job, out = {}, ...processors } = mapAt(parse(`{${text}}`));
  const scrape_configs = [{ job_name: "a", static_configs: [{ targets: ["a:1", "b:1"] }], ...mapAt(job) }];
  const pipelines = {
    [signal]: { receivers: ["prometheus"], processors: Object.keys(processors), exporters: ["forward"] },
    [`${signal}/out`]: { receivers: ["forward"], exporters: ["prometheusremotewrite"] },
  };
  return {
    receivers: { prometheus: { config: { scrape_configs } } },
    processors,
    connectors: { forward: {} },
    exporters: { prometheusremotewrite: out },
    service: { pipelines },
  };
}
const merges = (before: string, after: string, signal?: string): boolean =>
  configEffects(configOf(before, signal), configOf(after, signal)).some(({ code }) => code === "series_merged");

const ottl = (...all: string[]): string => `transform: {metric_statements: ${JSON.stringify(all)}}`;
const resource = (action: string, key = "service.instance.id"): string =>
  `resource: {attributes: [{key: ${key}, action: ${action}}]}`;
const relabel = (rules: string): string => `job: {metric_relabel_configs: [${rules}]}`;
const label = (key: string): string => `attributes: {actions: [{key: ${key}, action: upsert, value: a}]}`;
const rename = (from: string, to = "c"): string => `set(metric.name, "${to}") where metric.name == "${from}"`;
const transforms = (...all: string[]): string =>
  `metricstransform: {transforms: [${all.map((it) => `{action: update, new_name: c, include: ${it}}`).join()}]}`;
const INSERTED = "attributes: {actions: [{key: shop, action: insert, value: a}]}";
const BY_SHOP = "groupbyattrs: {keys: [shop]}";
const NO_CODE = 'delete_key(datapoint.attributes, "code")';

test.each([
  ["", resource("delete")],
  ["", resource("upsert, value: a")],
  ["", "resource: {attributes: [{pattern: ^host, action: delete}]}"],
  ["", "attributes: {actions: [{key: code, action: delete}]}"],
  [
    "",
    `transform: {metric_statements: [{context: resource, statements: ['keep_keys(attributes, ["service.name"])']}]}`,
  ],
  ["", ottl('delete_matching_keys(resource.attributes, "^k8s\\\\.pod")')],
  ["", ottl('set(resource.attributes["service.instance.id"], "a")')],
  ["", ottl('replace_pattern(datapoint.attributes["path"], "[0-9]+", "N")')],
  ["", ottl('aggregate_on_attributes("sum")', NO_CODE)],
  ["", ottl(NO_CODE, 'aggregate_on_attributes("sum") where metric.name == "a"')],
  ["", "redaction: {allowed_keys: [code]}"],
  ["", "redaction: {allow_all_keys: true, blocked_values: ['([0-9]+[.]){3}[0-9]+']}"],
  ["", relabel("{action: labeldrop, regex: instance}")],
  ["", relabel("{target_label: code, replacement: ''}")],
  ["", "job: {relabel_configs: [{target_label: instance, replacement: a}]}"],
  [relabel("{action: labeldrop, regex: a}"), relabel("{action: labeldrop, regex: a|b}")],
  [relabel("{action: labelkeep, regex: a|b}"), relabel("{action: labelkeep, regex: a}")],
  [ottl(`${NO_CODE} where metric.name == "a"`), ottl(NO_CODE)],
  [ottl(NO_CODE, 'aggregate_on_attributes("sum")'), ottl(NO_CODE)],
  ["", resource("delete", "shop")],
  ["", resource("update, value: a", "shop")],
  ["", "resource: {attributes: [{pattern: ^shop, action: delete}]}"],
  [BY_SHOP, `${BY_SHOP}, ${resource("upsert, value: a", "shop")}`],
  [resource("upsert, from_context: shop", "shop"), ""],
  [resource("upsert, value: '${SHOP}'", "shop"), resource("upsert, value: a", "shop")],
  ["", label("code")],
  ["", label("shop")],
  ["", label("region")],
  ["", ottl('replace_pattern(metric.name, "^refunds", "orders")')],
  ["", relabel("{source_labels: [__name__], regex: a(.*), target_label: __name__, replacement: b$$1}")],
  [
    INSERTED,
    `${INSERTED}, job: {static_configs: [{targets: [a]}], metric_relabel_configs: [{target_label: shop, replacement: b}]}`,
  ],
  ["", ottl(rename("a"))],
  ["", ottl('set(datapoint.attributes["path"], "a") where metric.name == "a"')],
  ["", relabel("{target_label: code, replacement: a}")],
  [BY_SHOP, `${label("shop")}, ${BY_SHOP}`],
  [ottl(rename("a")), ottl(rename("a"), rename("b"))],
  ["", ottl('set(metric.name, "c")')],
  ["", ottl('replace_pattern(metric.name, "_(read|write)", "")')],
  ["", transforms("a", "b")],
  ["", transforms("^a.*, match_type: regexp")],
  ["", relabel("{source_labels: [__name__], regex: a|b, target_label: __name__, replacement: c}")],
  ["", "homemade: {}"],
  ["", "cardinality_guardian: {}"],
  ["resourcedetection: {}", ""],
  ["out: {external_labels: {from: '${HOSTNAME}'}}", "out: {external_labels: {from: a}}"],
  ["out: {external_labels: {host: a}}", ""],
  ["out: {resource_to_telemetry_conversion: {enabled: true}}", ""],
])("from {%s} to {%s} merges series, but not the way back, a later change, or logs", (before, after) => {
  expect([
    merges(before, after),
    merges(after, before),
    merges(after, `batch: {}, ${after}`),
    merges(before, after, "logs"),
  ]).toEqual([true, false, false, false]);
});

test.each([
  ["", resource("delete", "process.command_line")],
  ["", resource("insert, value: a")],
  ["", resource("hash")],
  ["", resource("upsert, value: a", "shop")],
  [resource("upsert, value: a", "shop"), resource("upsert, value: b", "shop")],
  [resource("upsert, value: a", "shop"), ""],
  ["", INSERTED],
  ["", ottl('set(datapoint.attributes["shop"], "a") where datapoint.attributes["shop"] == nil')],
  ["", "job: {relabel_configs: [{target_label: shop, replacement: a}]}"],
  ["", label("deployment.environment.name")],
  ["", "resource: {attributes: [{pattern: '^process\\.(command|runtime).*|^os', action: delete}]}"],
  ["", "resource: {attributes: [{key: store, action: insert, from_attribute: shop}, {key: shop, action: delete}]}"],
  ["", ottl('replace_pattern(metric.name, "[.-]", "_")')],
  ["", transforms(...["a", "b"].map((it) => `${it}, operations: [{action: add_label, new_value: ${it}}]`))],
  ["", relabel("{source_labels: [__name__], regex: (a.*), target_label: __name__, replacement: b$$1}")],
  ["", "isolationforest: {}"],
  ["homemade: {}", "homemade/renamed: {}"],
  ["", resource("upsert, from_attribute: k8s.pod.uid")],
  ["", "attributes: {actions: [{key: env, action: upsert, value: a}, {key: password, action: delete}]}"],
  ["", ottl('set(datapoint.attributes["status"], datapoint.attributes["code"])', NO_CODE)],
  ["", ottl('aggregate_on_attributes("sum", ["route"])')],
  ["", "redaction: {allow_all_keys: true, blocked_key_patterns: [token], blocked_values: ['4[0-9]{12}']}"],
  ["", relabel("{source_labels: [a], target_label: b}, {action: labeldrop, regex: a}")],
  ["", "job: {static_configs: [{targets: [a]}], relabel_configs: [{target_label: instance, replacement: a}]}"],
  ["attributes: {actions: [{key: code, action: delete}]}", ottl(NO_CODE)],
  ["out: {external_labels: {host: a, env: a}}", "out: {external_labels: {node: a}}"],
])("from {%s} to {%s} merges none", (before, after) => {
  expect(merges(before, after)).toBe(false);
});

test("a receiver that makes its own metrics may get a new label and a new name", () => {
  const routesOf = (text: string) => {
    const processors = mapAt(parse(`{${text}}`));
    const metrics = { receivers: ["hostmetrics"], processors: Object.keys(processors), exporters: ["otlp"] };
    return seriesRoutesOf({ processors, service: { pipelines: { metrics } } });
  };
  const edits = [label("shop"), ottl(rename("a")), label("state"), ottl(rename("a", "system.cpu.time"))];
  expect(edits.map((it) => mergedSeries(routesOf(""), routesOf(it)).length)).toEqual([0, 0, 1, 1]);
});

test("a constant must keep differing among hosts, and among receivers of one type", () => {
  const setting = (value: string) => ({ attributes: [{ key: "shard", action: "upsert", value }] });
  const routesOf = (...shards: string[]) => {
    const each = (type: string, of: (shard: string, at: number) => object) =>
      Object.fromEntries(shards.map((it, at) => [`${type}/${at}`, of(it, at)]));
    const pipelines = each("metrics", (_, at) => ({
      receivers: [`redis/${at}`],
      processors: [`resource/${at}`],
      exporters: ["otlp"],
    }));
    return seriesRoutesOf({ processors: each("resource", setting), service: { pipelines } });
  };
  const onHosts = (...shards: string[]) =>
    routesOf("a").map(amongHosts(shards.map((it) => ({ series: routesOf(it), hosts: 1 }))));
  for (const make of [routesOf, onHosts])
    expect([make("a", "a"), make("a", "c")].map((it) => mergedSeries(make("a", "b"), it).length)).toEqual([1, 0]);
  expect(mergedSeries(routesOf("a", "b"), routesOf("a"))).toEqual([]);
});

test("the gate holds until a resume or a declaration confirms the merge", () => {
  const change = changeBetween(topologyOf(configOf("")), topologyOf(configOf(resource("delete"))), true);
  const unaffected = { ...change, merged: [] };
  const { streams } = trafficOf(streamsOf([change, unaffected]), [{ host: "a", active: {} }], 0);
  const policy = freezeFlowPolicy(dataFlow.parse({}));
  const declared = (entry: object): Allowance[] =>
    declaredAllowances(
      freezeFlowPolicy(dataFlow.parse({ expected: [{ exporter: "prometheusremotewrite", ...entry }] })),
      "a",
      [],
    );
  const grants = [[], declared({ drop: "50%" }), declared({ mergeSeries: true }), pendingRemovals(streams, policy)];
  expect(grants.map((allowances) => decideOnRemovals(streams, { ...policy, allowances }).is)).toEqual([
    "hold",
    "hold",
    "pass",
    "pass",
  ]);
});
