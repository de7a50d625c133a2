import { expect, test } from "vitest";
import { namesOf } from "./links.ts";
import { endpointsOf, type KnownFleet } from "./reached-fleets.ts";
import { structureOf } from "./structure.ts";

function fleet(name: string, exporters: object, more: Partial<KnownFleet> = {}): KnownFleet {
  const receivers = { otlp: { protocols: { grpc: { endpoint: "0.0.0.0:4317" } } } };
  const service = { pipelines: { logs: { receivers: ["otlp"], exporters: Object.keys(exporters) } } };
  const names = new Set(namesOf({ hostName: `otel-${name}-collector-0`, ips: [], namespace: "obs" }));
  return {
    name,
    size: 2,
    names,
    structure: structureOf(JSON.stringify({ receivers, exporters, service }), ""),
    ...more,
  };
}
const to = (endpoint: string) => ({ otlp: { endpoint } });
const outcomeOf = (from: KnownFleet, ...others: KnownFleet[]): string =>
  endpointsOf(from, [from, ...others])
    .map((it) => (it.fleets.length === 0 ? (it.doubt ?? "none") : `${it.fleets.join()}${it.isAssumed ? "?" : ""}`))
    .join();

test.each<[object, Partial<KnownFleet>, string]>([
  [to("lb.example.com:4317"), {}, "gw?"],
  [to("10.0.0.9:4317"), {}, "gw?"],
  [to("${env:GATEWAY}:4317"), {}, "gw?"],
  [to("${env:GATEWAY:-lb:4317}"), {}, "gw?"],
  [to("otel-gw:80"), {}, "gw?"],
  [{ loadbalancing: { resolver: { dns: { hostname: "otel-gw-collector-headless.obs", port: 55690 } } } }, {}, "gw?"],
  [{ loadbalancing: { resolver: { k8s: { service: "sampling.obs" } } } }, {}, "gw?"],
  [{ otlphttp: { endpoint: "http://lb:4317" } }, {}, "none"],
  [to("vendor:4317"), {}, "none"],
  [to("otlp.nr-data.net:4317"), {}, "none"],
  [to("otlp.nr-data.net:4317"), { team: "other", names: new Set(["otlp.nr-data.net"]) }, "none"],
  [to("theirs:4317"), { team: "other", names: new Set(["theirs"]) }, "foreign"],
  [to("lb:4317"), { addresses: [] }, "none"],
  [to("lb:443"), {}, "gw?"],
  [to("127.0.0.1:80"), {}, "gw?"],
  [to("lb:443"), { size: 1_001 }, "open"],
  [to("${env:GATEWAY}"), {}, "gw?"],
  [to("${env:GATEWAY}"), { addresses: ["${env:GATEWAY}"] }, "gw"],
  [to("127.0.0.1:9000"), { addresses: ["127.0.0.1:9000"] }, "gw"],
  [to("https://eu.lb"), { addresses: ["*.lb"] }, "gw"],
  [to("lb:4317"), { addresses: ["lb:443"] }, "open"],
  [to("lb:4317"), { team: "other" }, "none"],
  [to("lb:443"), { addresses: ["lb"], team: "other" }, "claimed"],
  [to("lb:443"), { addresses: ["lb"], team: "shared" }, "gw"],
  [to("lb:443"), { addresses: ["lb"], team: "other", name: "agreed" }, "agreed"],
])("agents with %j and a gateway with %j are linked as %s", (exporters, more, expected) => {
  const agents = fleet("agents", exporters, { size: 9, ...(more.name && { sendsTo: [more.name] }) });
  expect(
    outcomeOf(
      agents,
      fleet("gw", to("vendor:4317"), more),
      ...(JSON.stringify(exporters).includes("${") ? [] : [fleet("fellows", exporters)]),
    ),
  ).toBe(expected);
});

test("a gateway's backend is not taken for the agents that name the gateway", () => {
  expect(outcomeOf(fleet("gw", to("tempo:4317")), fleet("agents", to("lb:4317"), { size: 9 }))).toBe("agents?");
  expect(outcomeOf(fleet("gw", to("tempo:4317")), fleet("agents", to("gw:4317"), { size: 9 }))).toBe("none");
});

test("a smaller fleet is linked to the larger one that its endpoint names", () => {
  expect(outcomeOf(fleet("agents", to("gw:4317")), fleet("gw", to("tempo:4317"), { size: 9 }))).toBe("gw?");
});

test("sendsTo limits the presumed fleets, and another team's claim hides none", () => {
  const others = ["a", "b"].map((name) => fleet(name, to("vendor:443")));
  const claimant = fleet("c", {}, { team: "other", names: new Set(["lb"]) });
  const outcomes = [undefined, ["b"], []].map((sendsTo) =>
    outcomeOf(fleet("senders", to("lb:4317"), { sendsTo }), ...others, claimant),
  );
  expect(outcomes).toEqual(["a,b?", "b?", "claimed"]);
});

test("of 200 possible fleets, the smallest 20 are presumed, and the rest is reported", () => {
  const like = fleet("gw", to("vendor:443"));
  const others = Array.from({ length: 200 }, (_, at) => ({ ...like, name: `f${at}`, size: at === 199 ? 3 : 50 }));
  const [found] = endpointsOf(fleet("agents", to("lb:443")), others);
  expect([found?.fleets.length, found?.fleets[0], found?.doubt]).toEqual([20, "f199", "open"]);
});

test("a collector on the load balancer's machine does not hide the fleet behind it", () => {
  const others = ["lb", "gw"].map((name) => fleet(name, to("vendor:443")));
  expect(["lb:443", "gw:4317"].map((it) => outcomeOf(fleet("agents", to(it)), ...others))).toEqual(["lb,gw?", "gw?"]);
});

test("a Pulsar topic has readers too", () => {
  const pulsar = { pulsar: { topic: "a" } };
  const service = { pipelines: { logs: { receivers: ["pulsar"] } } };
  const structure = structureOf(JSON.stringify({ receivers: pulsar, service }), "");
  expect(outcomeOf(fleet("writer", pulsar, { sendsTo: [] }), fleet("reader", {}, { structure, team: "other" }))).toBe(
    "claimed",
  );
});
