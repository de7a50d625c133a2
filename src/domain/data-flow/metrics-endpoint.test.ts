import { expect, it } from "vitest";
import { metricsEndpointOf, metricsSettingsOf } from "./metrics-endpoint.ts";

const HOST = { environment: { POD_IP: "192.0.2.7" }, ownAddresses: ["192.0.2.7"], hostName: "Web-1" };
const LOOPBACK = ["127.0.0.1", "::1"];
const pull = (host: string, port: unknown = 9_000n) => ({ pull: { exporter: { prometheus: { host, port } } } });
const SET_READER = "service::telemetry::metrics::readers=[{pull: {exporter: {prometheus: {host: '::1', port: 1}}}}]";

it.each<[string, unknown, string[], unknown]>([
  ["the default", undefined, [], { addresses: LOOPBACK, port: 8_888 }],
  ["every address", { readers: [pull("[::]")] }, [], { addresses: LOOPBACK, port: 9_000 }],
  ["the old setting", { address: ":7000" }, [], { addresses: LOOPBACK, port: 7_000 }],
  ["variables", { readers: [pull("${env:POD_IP}", "${env:P:-81}")] }, [], { addresses: ["192.0.2.7"], port: 81 }],
  ["the host's name", { readers: [pull("web-1")] }, [], { addresses: ["192.0.2.7", "127.0.1.1"], port: 9_000 }],
  ["a flag over the file", { readers: [pull("localhost")] }, ["--set", SET_READER], { addresses: ["::1"], port: 1 }],
  ["level none", { level: "None" }, [], { unavailable: "disabled" }],
  ["level none by flag", undefined, ["--set=service.telemetry.metrics.level=none"], { unavailable: "disabled" }],
  ["only a push reader", { readers: [{ periodic: {} }] }, [], { unavailable: "disabled" }],
  ["another machine", { readers: [pull("192.0.2.8")] }, [], { unavailable: "not_local" }],
  ["a name", { readers: [pull("127.0.0.1.example.com")] }, [], { unavailable: "not_local" }],
  ["no IP address", { readers: [pull("127.0.0.999")] }, [], { unavailable: "not_local" }],
])("determines the metrics endpoint for %s", (_, metrics, args, endpoint) => {
  const settings = metricsSettingsOf({ service: { telemetry: { metrics } } }, args);
  expect(metricsEndpointOf(settings, HOST)).toEqual(endpoint);
});
