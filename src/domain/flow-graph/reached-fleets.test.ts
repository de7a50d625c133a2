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
    .map((it) =>
      it.isOpen ? "open" : it.fleets.length === 0 ? "none" : `${it.fleets.join()}${it.isAssumed ? "?" : ""}`,
    )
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
  [to("lb:4317"), { addresses: [] }, "none"],
  [to("lb:443"), {}, "open"],
  [to("${env:GATEWAY}"), {}, "open"],
  [to("${env:GATEWAY}"), { addresses: ["${env:GATEWAY}"] }, "gw"],
  [to("127.0.0.1:9000"), { addresses: ["127.0.0.1:9000"] }, "gw"],
  [to("https://eu.lb"), { addresses: ["*.lb"] }, "gw"],
  [to("lb:4317"), { addresses: ["lb:443"] }, "open"],
  [to("lb:4317"), { team: "other" }, "none"],
  [to("lb:443"), { addresses: ["lb"], team: "other" }, "none"],
  [to("lb:443"), { addresses: ["lb"], team: "shared" }, "gw"],
  [to("lb:443"), { addresses: ["lb"], team: "other", name: "agreed" }, "agreed"],
])("agents with %j and a gateway with %j are linked as %s", (exporters, more, expected) => {
  const agents = fleet("agents", exporters, { size: 9, sendsTo: ["agreed"] });
  expect(outcomeOf(agents, fleet("gw", to("vendor:4317"), more), fleet("fellows", exporters))).toBe(expected);
});

test("a gateway's backend is not taken for its agents, and is open while only their sizes tell them apart", () => {
  expect(outcomeOf(fleet("gw", to("tempo:4317")), fleet("agents", to("lb:4317"), { size: 9 }))).toBe("open");
  expect(outcomeOf(fleet("gw", to("tempo:4317")), fleet("agents", to("gw:4317"), { size: 9 }))).toBe("none");
});

test("a smaller fleet is linked to the larger one that its endpoint names", () => {
  expect(outcomeOf(fleet("agents", to("gw:4317")), fleet("gw", to("tempo:4317"), { size: 9 }))).toBe("gw?");
});
