import { expect, test } from "vitest";
import { countingId } from "../../collector/counting.ts";
import {
  allowanceOfRemoved,
  exemptionsOfAdoption,
  removedByAdoption,
  unconfirmedRemovals,
  type Removed,
} from "./adoption.ts";

type Parts = Record<string, object>;
const config = (receivers: Parts, exporters: Parts, signal = "logs") => ({
  receivers,
  exporters,
  service: { pipelines: { [signal]: { receivers: Object.keys(receivers), exporters: Object.keys(exporters) } } },
});
const [FILES, BACKEND] = [{ include: ["/var/log/a"] }, { endpoint: "https://a.test" }];
/** As a collector dumps it: with defaults, and without secrets. */
const OWN = config(
  { filelog: { ...FILES, encoding: "utf-8" } },
  { otlphttp: { ...BACKEND, headers: [{ name: "token", value: "[REDACTED]" }], compression: "gzip" }, debug: {} },
);
const IMPORTED = { endpoint: "${env:BACKEND}", headers: { token: "${env:TOKEN}" } };

test.each([
  ["an import", config({ filelog: FILES }, { otlphttp: IMPORTED }), []],
  ["other IDs", config({ "file_log/app": FILES }, { otlp_http: IMPORTED }), []],
  ["another kind of receiver", config({ otlp: {} }, { otlphttp: BACKEND }), ["filelog"]],
  ["other files", config({ "filelog/b": { include: ["/var/log/b"] } }, { otlphttp: BACKEND }), ["filelog"]],
  ["another backend", config({ filelog: FILES }, { "otlphttp/b": { endpoint: "https://b.test" } }), ["otlphttp"]],
  ["another signal", config({ filelog: FILES }, { otlphttp: BACKEND }, "traces"), ["filelog", "otlphttp"]],
])("what a first configuration with %s removes", (_name, after, ids) => {
  expect(removedByAdoption(OWN, after).map(({ id }) => id)).toEqual(ids);
});

test("a collector that only prints its data loses nothing", () => {
  expect(removedByAdoption(config({ jaeger: {} }, { debug: {} }), OWN)).toEqual([]);
});

test.each([
  ["spanmetrics", "metrics/derived", "otlp", [{ what: "connector", signal: "metrics", id: "otlp" }]],
  [countingId("count", 0), countingId("metrics"), countingId("otlp_http"), []],
])("the removal of connector %s", (connector, pipeline, exporter, removed) => {
  const after = config({ otlp: {} }, { otlp: BACKEND }, "metrics");
  const pipelines = {
    metrics: { receivers: ["otlp"], exporters: ["otlp"] },
    traces: { receivers: ["otlp"], exporters: [connector] },
    [pipeline]: { receivers: [connector], exporters: [exporter] },
  };
  const found = removedByAdoption({ ...after, connectors: { [connector]: {} }, service: { pipelines } }, after);
  expect(found.filter(({ signal }) => signal === "metrics")).toEqual(removed);
});

test("only a removal with traffic needs a confirmation, and a scraper always has traffic", () => {
  const before = config({ otlp: {}, statsd: {}, hostmetrics: {} }, { otlp: BACKEND }, "metrics");
  const removed = removedByAdoption(before, config({ kafka: {} }, { otlp: BACKEND }, "metrics"));
  const host = { removed, active: { "in metrics otlp": 1 }, atMs: 2_000, allowances: [] };
  const open: Removed[] = unconfirmedRemovals(host);
  expect(open.map(({ id }) => id)).toEqual(["otlp", "hostmetrics"]);
  expect(unconfirmedRemovals({ ...host, allowances: open.map(allowanceOfRemoved) })).toEqual([]);
});

test.each([
  [IMPORTED, false],
  [{ endpoint: "https://b.test" }, true],
])("an adopted host's queue is redirected by %j: %s", (otlphttp, isRedirected) => {
  const { redirected } = exemptionsOfAdoption(OWN, config({ filelog: FILES }, { otlphttp }));
  expect(redirected.includes("out logs otlphttp")).toBe(isRedirected);
});
