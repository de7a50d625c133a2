import { expect, test } from "vitest";
import { decideOnRemovals, pendingRemovals, trafficOf } from "../data-flow/gate/carriers.ts";
import { changeBetween } from "../data-flow/gate/flow-change.ts";
import { declaredAllowances, freezeFlowPolicy } from "../data-flow/gate/flow-policy.ts";
import { streamsOf } from "../data-flow/gate/touched-streams.ts";
import { declarationsFor } from "../data-flow/predict/declarations.ts";
import { topologyOf } from "../data-flow/topology.ts";
import { dataFlow } from "../gitops/kinds/data-flow.ts";

const traces = (processors: string[], exporters: object = { otlp: {} }) =>
  topologyOf({
    exporters,
    service: { pipelines: { traces: { receivers: ["otlp"], processors, exporters: Object.keys(exporters) } } },
  });
const [PLAIN, SAMPLED, ROUTED] = [traces([]), traces(["tail_sampling"]), traces([], { loadbalancing: {} })];
const policy = freezeFlowPolicy(dataFlow.parse({}));

function streamsOn(hosts: number, before = PLAIN, after = SAMPLED) {
  const all = Array.from({ length: hosts }, (_, at) => ({ host: `h${at}`, active: {} }));
  return trafficOf(streamsOf([changeBetween(before, after, true)]), all, 0).streams;
}

test.each([
  ["a first tail sampler on two hosts", true, 2, PLAIN, SAMPLED],
  ["one before a renamed exporter", true, 2, PLAIN, traces(["tail_sampling"], { "otlp/new": {} })],
  ["one on a single host", false, 1, PLAIN, SAMPLED],
  ["a renamed sampler", false, 2, SAMPLED, traces(["tail_sampling/new"])],
  ["a probabilistic sampler", false, 2, PLAIN, traces(["probabilistic_sampler"])],
  ["routing by service", true, 1, ROUTED, traces([], { loadbalancing: { routing_key: "service" } })],
  ["an exporter that does not route", true, 1, ROUTED, PLAIN],
  ["the router's new name", false, 2, ROUTED, traces([], { load_balancing: { routing_key: "traceID" } })],
  ["a tail sampler in front of the router", true, 2, ROUTED, traces(["tail_sampling"], { loadbalancing: {} })],
])("%s needs a confirmation: %s", (_, isHeld, hosts, before, after) => {
  expect(pendingRemovals(streamsOn(hosts, before, after), policy).some(({ of }) => of === "split")).toBe(isHeld);
});

test("a declared drop does not confirm it, but the declaration that plan gives does", () => {
  const streams = streamsOn(2);
  const verdicts = [[{ exporter: "otlp", drop: "90%" }], declarationsFor("a", pendingRemovals(streams, policy))]
    .map((expected) => declaredAllowances(freezeFlowPolicy(dataFlow.parse({ expected })), "a", []))
    .map((allowances) => decideOnRemovals(streams, { ...policy, allowances }).is);
  expect(verdicts).toEqual(["hold", "pass"]);
});
