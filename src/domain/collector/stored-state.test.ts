import { expect, test } from "vitest";
import { parse } from "yaml";
import { decideOnRemovals, pendingRemovals, trafficOf } from "../data-flow/gate/carriers.ts";
import { changeBetween } from "../data-flow/gate/flow-change.ts";
import { declaredAllowances, freezeFlowPolicy, type Allowance } from "../data-flow/gate/flow-policy.ts";
import { streamsOf } from "../data-flow/gate/touched-streams.ts";
import { withCounting } from "../data-flow/services/render.ts";
import { topologyOf } from "../data-flow/topology.ts";
import { configEffects } from "../forecast/config-effects.ts";
import { dataFlow } from "../gitops/kinds/data-flow.ts";
import { mapAt } from "../pipeline-test/otlp.ts";
import { findUpgradeEffects } from "../watch/upgrade-findings.ts";
import { continuesReading, keepersOf } from "./stored-state.ts";

const BASE = `
receivers:
  filelog: {start_at: beginning, storage: file_storage, include: [a, b]}
  kafka: {initial_offset: latest}
  pulsar: {}
  journald: {storage: redis_storage}
exporters:
  otlphttp: {endpoint: x, sending_queue: {storage: file_storage}}
  prometheusremotewrite: {wal: {directory: /wal}}
extensions:
  redis_storage: {password: a}
  file_storage: {directory: /hidden}`;

function edited(from = "", to = "") {
  const config = mapAt(parse(BASE.replaceAll(from, to)));
  const ids = (section: string) => Object.keys(mapAt(config, section));
  return { ...config, service: { pipelines: { logs: { receivers: ids("receivers"), exporters: ids("exporters") } } } };
}
const changeOf = (from: string, to: string) => changeBetween(topologyOf(edited()), topologyOf(edited(from, to)), true);
const policy = freezeFlowPolicy(dataFlow.parse({}));

test.each([
  ["otlphttp", "otlp_http", ["otlphttp"], "pass"],
  ["{storage: file_storage}", "{}", ["otlphttp"], "pass"],
  ["/hidden", "/hidden2", ["filelog again", "otlphttp"], "hold"],
  ["filelog", "filelog/b", ["filelog again"], "hold"],
  ["a, b]}", "a]}\n  filelog/b: {include: [b], start_at: beginning}", ["filelog again"], "hold"],
  ["latest", "latest, group_id: b", ["kafka"], "hold"],
  ["latest", "earliest, group_id: b", ["kafka again"], "hold"],
  ["/wal", "/b", ["prometheusremotewrite"], "pass"],
  ["pulsar: {", "pulsar: {subscription: b", ["pulsar"], "hold"],
  ["password: a", "password: a, db: 1", ["journald"], "hold"],
  ["password: a", "password: b, db: 0", [], "pass"],
  ["filelog", "file_log", [], "pass"],
  ["a, b]}", "a]}\n  filelog/b: {include: [c], start_at: beginning}", [], "pass"],
  ["file_storage", "file_storage/b", [], "pass"],
  ["/hidden", "/hidden/, timeout: 5s", [], "pass"],
  ["endpoint: x", "endpoint: y", [], "pass"],
  ["kafka: {", "kafka/b: {group_id: otel-collector, ", [], "pass"],
])("replacing %j by %j abandons the state of %j, and the gate answers %s", (from, to, ids, verdict) => {
  const [change, effects] = [changeOf(from, to), configEffects(edited(), edited(from, to))];
  expect(change.abandoned?.map(({ id, rereads }) => (rereads ? `${id} again` : id))).toEqual(ids);
  expect(effects.filter(({ code }) => code === "state_abandoned")).toHaveLength(ids.length);
  expect(decideOnRemovals(trafficOf(streamsOf([change]), [], 0).streams, policy).is).toBe(verdict);
  expect(JSON.stringify([change, effects])).not.toContain("hidden");
});

test("only a resume or a declaration for that receiver confirms a new consumer group", () => {
  const { streams } = trafficOf(streamsOf([changeOf("latest", "latest, group_id: b")]), [], 0);
  const verdict = (allowances: Allowance[]) => decideOnRemovals(streams, { ...policy, allowances }).is;
  const declaring = (entry: object) =>
    verdict(declaredAllowances(freezeFlowPolicy(dataFlow.parse({ expected: [entry] })), "a", []));
  expect(verdict(pendingRemovals(streams, policy))).toBe("pass");
  expect(declaring({ receiver: "kafka", abandonState: true })).toBe("pass");
  expect(declaring({ exporter: "kafka", abandonState: true })).toBe("hold");
  expect(declaring({ receiver: "kafka", growth: "20%" })).toBe("hold");
});

test("the watch report advises only the new names that keep the state", () => {
  const advice = findUpgradeEffects(edited(), "0.160.0", "0.161.0").map((it) => /\w+_\w+/.exec(it.advice)?.[0]);
  expect(advice).toEqual(["file_log", undefined, "prometheus_remote_write"]);
});

test("an exporter that only drains is no output, and its services are not counted", () => {
  const config = { ...edited(), service: { pipelines: { logs: { receivers: ["nop"], exporters: ["otlphttp"] } } } };
  expect([topologyOf(config).outputs, withCounting(config, { attributes: [], endpoint: "" })]).toEqual([[], config]);
});

test.each([
  ["[a, b]", "[a, b, c]", true],
  ["otlphttp", "otlp_http", true],
  ["[a, b]", "[a]", false],
  ["[a, b]", "[a, b], poll_interval: 1s", true],
  ["[a, b]", "[a, b], exclude: [b]", false],
  ["[a, b]", "[a, b], exclude_older_than: 1h", false],
  ["[a, b]", "[a, b], compression: gzip", false],
  ["filelog", "filelog/b", false],
  ["/hidden", "/hidden2", false],
])("whether the same files are read from the same offsets after %s becomes %s", (from, to, expected) => {
  expect(continuesReading(keepersOf(edited()), keepersOf(edited(from, to)))).toBe(expected);
});
