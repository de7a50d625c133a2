/** One row of the catalog reaches every feature. Each test compares it with a type that has no row. */
import { expect, test } from "vitest";
import { topologyOf } from "../data-flow/topology.ts";
import { stepsOf } from "../forecast/stand-ins.ts";
import type { PlainMap } from "../gitops/parse/plain-json.ts";
import { graphOf } from "../pipeline-test/graph.ts";
import { planHarness } from "../pipeline-test/harness.ts";
import { CannotTest } from "../pipeline-test/problem.ts";
import { findRisks } from "../watch/findings/find-risks.ts";

const [ID, UNKNOWN] = ["queue_batch/a", "own_batch"];
const SPEC = { name: "a", input: {} };
const BY_TENANT = { partition: { metadata_keys: ["Tenant"] } };

const configWith = (id: string, batch: PlainMap | string = {}, later: string[] = []): PlainMap => ({
  receivers: { otlp: { protocols: { http: { include_metadata: true } } } },
  processors: { [id]: { batch }, ...Object.fromEntries(later.map((it) => [it, {}])) },
  exporters: { otlp_http: { auth: { authenticator: "headers_setter" } } },
  extensions: { headers_setter: { headers: [{ key: "x-org", from_context: "tenant" }] } },
  service: {
    extensions: ["headers_setter"],
    pipelines: { logs: { receivers: ["otlp"], processors: [id, ...later], exporters: ["otlp_http"] } },
  },
});

test.each<[string, PlainMap, number]>([
  [ID, {}, 200],
  [ID, { flush_timeout: "45s" }, 45_000],
  [ID, { enabled: false }, 0],
  [UNKNOWN, { flush_timeout: "45s" }, 0],
])("the gate waits for %s with %j", (id, batch, delayMs) => {
  expect(topologyOf(configWith(id, batch)).outputs).toMatchObject([{ delayMs }]);
});

test("the forecast has figures behind it", () => {
  const hasFigure = (id: string) =>
    [...stepsOf(graphOf(configWith(id), SPEC), {}, true).values()].map((it) => it.noFigure === undefined);
  expect([ID, UNKNOWN].flatMap(hasFigure)).toEqual([true, false]);
});

test("a pipeline test accepts it, and passes on only the headers that a host would keep", () => {
  const feed = { receiver: "otlp", headers: { tenant: "a" }, payloads: [{ signal: "logs" as const, json: "{}" }] };
  const headers = (config: PlainMap) =>
    planHarness(graphOf(config, SPEC), SPEC, [feed]).headers?.get("otlp_http")?.names;
  expect(headers(configWith(ID))).toEqual([]);
  expect(headers(configWith(ID, BY_TENANT))).toEqual(["x-org"]);
  expect(headers(configWith(ID, { enabled: false }))).toEqual(["x-org"]);
  expect(() => headers(configWith(UNKNOWN))).toThrow(CannotTest);
});

test.each<[string, PlainMap | string, string[], string[]]>([
  [ID, {}, [], ["batch_drops_metadata"]],
  [ID, "${file:batch.yaml}", [], []],
  [ID, BY_TENANT, ["k8s_attributes", "tail_sampling"], ["k8s_attributes_too_late", "batch_before_sampling"]],
  [ID, { enabled: false }, ["k8s_attributes"], []],
  [UNKNOWN, {}, ["k8s_attributes", "tail_sampling"], []],
])("the watch report checks %s with %j before %j", (id, batch, later, codes) => {
  const found = findRisks(configWith(id, batch, later), true).filter(({ path }) => path.endsWith(".processors"));
  expect(found.map(({ code }) => code)).toEqual(codes);
});
