import { expect, test } from "vitest";
import { topologyOf } from "../data-flow/topology.ts";
import { destinationsOf, isAllowed } from "../fleet/destinations.ts";
import { configEffects } from "../forecast/config-effects.ts";
import type { Plain, PlainMap } from "../gitops/parse/plain-json.ts";
import { listeningPorts } from "../updater/listening-ports.ts";
import { CATALOG, COMPONENT_SECTIONS, UNKNOWN } from "./catalog/catalog.ts";
import { RENAMES, rowOf } from "./id.ts";

const configWith = (section: string, id: string, settings: Plain): PlainMap => ({
  [section]: { [id]: settings },
  service: {
    telemetry: { metrics: { level: "none" } },
    pipelines: { logs: { receivers: ["in"], exporters: ["out"], [section]: [id] } },
  },
});
const portsOf = (config: PlainMap): number[] => listeningPorts(config).map(({ port }) => port);

test("each row is found under each of its names, and hides no other", () => {
  for (const section of COMPONENT_SECTIONS)
    for (const [type, row] of Object.entries<object>(CATALOG[section]))
      expect(rowOf(section, `${type} / a/b`), type).toEqual({ ...UNKNOWN[section], ...row });
  for (const { section, name, oldName } of RENAMES) expect(rowOf(section, oldName), name).toBe(rowOf(section, name));
});

test.each(["own", "own/otlp", "constructor", "debug2"])(
  "the unknown type in %s needs permission, and has no port",
  (id) => {
    const settings = { endpoint: "localhost:4317" };
    const refused = destinationsOf(configWith("exporters", id, settings)).filter((it) => !isAllowed(it, ["*"]));
    expect(refused).toMatchObject([{ kind: "exporter" }]);
    expect(portsOf(configWith("receivers", id, settings))).toEqual([]);
  },
);

test("each listener of a receiver reaches the gate and the forecast, and with TCP the port check", () => {
  for (const [type, { listens = {} }] of Object.entries(CATALOG.receivers))
    for (const [setting, { transport }] of Object.entries(listens)) {
      const at = (address: string) =>
        configWith(
          "receivers",
          type,
          setting.split(".").reduceRight<Plain>((it, key) => ({ [key]: it }), address),
        );
      const [open, local] = [at("0.0.0.0:7000"), at("localhost:7000")];
      expect(portsOf(open), type).toEqual(transport === "tcp" ? [7000] : []);
      expect(topologyOf(open).inputs, type).toMatchObject([{ entrances: [{ port: 7000 }] }]);
      expect(configEffects(open, local), type).toMatchObject([{ code: "receiver_narrowed" }]);
    }
});

test.each<[string, Plain, number[]]>([
  ["splunk_hec", null, [8088]],
  ["splunk_hec", "${file:hec.yaml}", []],
  ["splunk_hec", { endpoint: "${env:HEC:-localhost:8088}" }, []],
  ["fluent_forward", { endpoint: "unix:///run/a.sock" }, []],
  ["webhook_event", {}, []],
  ["awsxray", {}, []],
  ["statsd", {}, []],
  ["statsd", { transport: "tcp4" }, [8125]],
  ["carbon", { transport: "udp" }, []],
  ["carbon", { transport: "${env:TRANSPORT}" }, []],
  ["syslog", { udp: { listen_address: ":514" }, tcp: null }, []],
  ["jaeger", { protocols: { thrift_compact: null, thrift_binary: null } }, []],
  ["loki", { protocols: { http: null }, "protocols::http::endpoint": ":7000" }, [7000]],
  ["otlp", { protocols: { grpc: "${file:grpc.yaml}", http: { enabled: false } } }, []],
])("the port check takes from %s with %j only what is certain", (id, settings, ports) => {
  expect(portsOf(configWith("receivers", id, settings))).toEqual(ports);
});

test("the port check tells an exporter that listens from one that connects", () => {
  const of = (id: string) => portsOf(configWith("exporters", id, { endpoint: "localhost:7000" }));
  expect(["prometheus", "splunk_hec"].map(of)).toEqual([[7000], []]);
});

test.each<[PlainMap, number]>([
  [{ type: "move" }, 100],
  [{ type: "recombine" }, 5_100],
  [{ type: "recombine", force_flush_period: "1m" }, 60_100],
])("the gate waits for logstransform with %j", (operator, delayMs) => {
  const config = configWith("processors", "logstransform", { operators: [operator] });
  expect(topologyOf(config).outputs).toMatchObject([{ delayMs }]);
});
