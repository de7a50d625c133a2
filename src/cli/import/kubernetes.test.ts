import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { parse, stringify } from "yaml";
import { myrctl } from "../../../test/support/myrctl.ts";
import { OWN_LOGS } from "../../domain/import/kubernetes/own-logs.ts";
import type { ImportReport } from "./import-text.ts";

const CONFIG = `receivers:
  otlp:
    protocols:
      grpc: {}
exporters:
  otlphttp:
    endpoint: https://otlp.example.com
    headers:
      authorization: PLANTED-header
      tenant: "0644"
service:
  pipelines:
    logs:
      receivers: [otlp]
      exporters: [otlphttp]
`;
const IMAGE = "otel/opentelemetry-collector-contrib:0.160.0";
const object = (kind: string, rest: object, metadata: object = {}) => ({
  apiVersion: "v1",
  kind,
  metadata: { name: "gateway", ...metadata },
  ...rest,
});
const configMap = (metadata = {}, data: object = { relay: CONFIG }) => object("ConfigMap", { data }, metadata);
const resource = (config: unknown, more = {}) => object("OpenTelemetryCollector", { spec: { ...more, config } });
const list = (...items: object[]) => ({ apiVersion: "v1", kind: "List", items });
const yaml = (...objects: object[]): string => objects.map((it) => `---\n# Source: chart\n${stringify(it)}`).join("");
const lineOf = (text: string, part: string): number => text.split("\n").findIndex((line) => line.includes(part)) + 1;

function deployment(image: string): object {
  const container = {
    image,
    args: ["--config=/conf/relay", "--set=a=PLANTED"],
    env: [{ name: "API_KEY", value: "PLANTED" }],
    envFrom: [{ secretRef: { name: "backend" } }],
    volumeMounts: ["conf", "logs"].map((name) => ({ name, mountPath: `/${name}` })),
  };
  const spec = {
    containers: [{ image: "proxy:1.0.0" }, container],
    volumes: [{ name: "conf", configMap: { name: "gateway" } }],
  };
  return object("Deployment", { spec: { template: { spec } } });
}

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "import-kubernetes-"));
});
afterEach(() => rm(folder, { recursive: true }));

const repo = (): string => join(folder, "repo");
const run = (input: string, ...args: string[]) => myrctl(["import", "-", "--into", repo(), ...args], {}, false, input);
const rendered = async (): Promise<unknown> => parse((await myrctl(["render", "--fleet", "gateway", repo()])).out);
async function imported(input: string, ...args: string[]): Promise<ImportReport> {
  const { code, out, err } = await run(input, "--json", ...args);
  expect([code, err]).toEqual([0, ""]);
  expect(out).not.toContain("PLANTED");
  return JSON.parse(out) as ImportReport;
}

const FORMS = Object.entries({
  "a ConfigMap": yaml(object("Service", {}), configMap()),
  "a ConfigMap with CRLF": yaml(configMap()).replaceAll("\n", "\r\n"),
  "a resource with a string": yaml(resource(CONFIG)),
  "a resource with an object": yaml(resource(parse(CONFIG))),
  "a list with the Operator's copy": yaml(
    list(
      resource(parse(CONFIG)),
      configMap({ name: "copy", ownerReferences: [{ kind: "OpenTelemetryCollector", name: "gateway" }] }),
    ),
  ),
  "a JSON list with a string": JSON.stringify(list(configMap()), null, 4),
  "a JSON list with an object": JSON.stringify(list(resource(parse(CONFIG))), null, 4),
});

test.each(FORMS)("imports %s, and reports the secret's line", async (_, input) => {
  expect(await imported(input)).toMatchObject({
    fleets: [{ name: "gateway" }],
    secrets: [{ line: lineOf(input, "PLANTED") }],
  });
  expect(await rendered()).toEqual(parse(CONFIG.replace("PLANTED-header", "${env:OTLPHTTP_AUTHORIZATION}")));
});

test.each(FORMS)("reports the line of an undefined receiver in %s", async (_, valid) => {
  const input = valid.replace(/otlp(?=\]|"?\n)/, "jaeger");
  const { code, err } = await run(input);
  expect(code).toBe(1);
  const listStart = input.lastIndexOf("receivers", input.indexOf("jaeger"));
  expect(err).toContain(`stdin:${input.slice(0, listStart).split("\n").length}: `);
});

test("reads a resource as Kubernetes does, with anchors from outside the configuration and YAML 1.1 booleans", async () => {
  const input = yaml(resource(parse(CONFIG)))
    .replace("name: gateway", "name: &name gateway")
    .replace('"0644"', "*name")
    .replace("grpc: {}", "grpc: {include_metadata: yes}");
  await imported(input);
  expect(await rendered()).toMatchObject({
    receivers: { otlp: { protocols: { grpc: { include_metadata: true } } } },
    exporters: { otlphttp: { headers: { tenant: "gateway" } } },
  });
});

test("lists what it leaves out by name, and imports no Secret", async () => {
  const input = yaml(
    object("Secret", { stringData: { relay: CONFIG } }),
    configMap({}, { relay: CONFIG, "ca.pem": "PLANTED" }),
    deployment(IMAGE),
  );
  const { leftOut, fleets } = await imported(input);
  expect(fleets).toHaveLength(1);
  expect(leftOut).toMatchObject([
    { object: "Secret gateway", line: 3, parts: [] },
    { object: "ConfigMap gateway", parts: ["other keys: ca.pem"] },
    { object: "Deployment gateway" },
  ]);
  expect(leftOut[2]?.parts.join("\n")).toMatch(/API_KEY\n.*Secret backend\n.*: \/logs\n.*--set/);
});

test("names the target allocator and the Operator's additions", async () => {
  const { out } = await run(yaml(resource(CONFIG, { replicas: 2, targetAllocator: { enabled: true } })));
  expect(out).toMatch(/replicas\n.*target allocator.*\n.*0\.0\.0\.0/);
});

test.each([
  [IMAGE, { distribution: "otelcol-contrib", target: "0.160.0" }],
  [
    "mirror.example.com:5000/otel/opentelemetry-collector-k8s:0.161.0@sha256:ab",
    { distribution: "otelcol-k8s", target: "0.161.0" },
  ],
  ["otel/opentelemetry-collector:latest", undefined],
  ["otel/opentelemetry-collector:0.88.0", undefined],
  ["vendor/opentelemetry-collector:1.2.3", undefined],
])("the image %s in another file gives the version %j", async (image, version) => {
  await writeFile(join(folder, "workload.yaml"), yaml(deployment(image)));
  await imported(yaml(configMap()), join(folder, "workload.yaml"), "--name", "named");
  const fleet = parse(await readFile(join(repo(), "fleets/named.yaml"), "utf8")) as { spec: { version?: object } };
  expect(fleet.spec.version).toEqual(version);
});

test("gives several configurations distinct names, and selects one with --only", async () => {
  const input = yaml(
    configMap({ namespace: "a" }),
    configMap({ namespace: "b" }),
    configMap({ name: "two" }, { "x.yaml": CONFIG, "y.yaml": CONFIG }),
  );
  const names = async (...args: string[]) =>
    (await imported(input, "--dry-run", ...args)).fleets.map(({ name }) => name);
  expect(await names()).toEqual(["gateway-a", "gateway-b", "two-x", "two-y"]);
  expect(await names("--only", "b/gateway")).toEqual(["gateway"]);
  expect(await run(input, "--only", "typo")).toMatchObject({ code: 1 });
  expect(await run(input, "--name", "one")).toMatchObject({ code: 2 });
});

test.each([
  [
    "Helm values",
    yaml({ service: { type: "ClusterIP" }, config: parse(CONFIG) as unknown }),
    /Helm values.*\n.*helm template/,
  ],
  ["values of a subchart", yaml({ "opentelemetry-collector": { mode: "daemonset" } }), /Helm values/],
  ["a chart's template", yaml(configMap()).replace("0644", "{{ .Values.tenant }}"), /template of a Helm chart/],
  ["a Secret", yaml(object("Secret", { stringData: { relay: CONFIG } })), /Secrets are never read/],
  ["an empty list", yaml(list()), /no collector configuration/],
  ["the same object twice", yaml(configMap(), configMap()), /same name/],
  ["broken embedded YAML", yaml(configMap()).replace("tenant", "authorization"), /stdin:18: invalid YAML/],
])("refuses %s", async (_, input, cause) => {
  const { code, out, err } = await run(input);
  expect([code, out]).toEqual([1, ""]);
  expect(err).toMatch(cause);
  expect(err).not.toContain("PLANTED");
});

test.each([
  ["a Deployment", [configMap(), deployment(IMAGE)], true],
  ["a DaemonSet", [configMap(), { ...deployment(IMAGE), kind: "DaemonSet" }], true],
  ["a resource", [resource(CONFIG)], true],
  ["a StatefulSet", [configMap(), { ...deployment(IMAGE), kind: "StatefulSet" }], false],
  ["a resource in statefulset mode", [resource(CONFIG, { mode: "statefulset" })], false],
])("decides whether the fleet of %s is ephemeral", async (_, objects, ephemeral) => {
  await run(yaml(...objects));
  const fleet = parse(await readFile(join(repo(), "fleets/gateway.yaml"), "utf8")) as { spec: { hosts?: unknown } };
  expect(fleet.spec.hosts).toEqual(ephemeral ? { ephemeral } : undefined);
});

function nodeAgent(exclude: string): string {
  const relay = CONFIG.replace(
    "  otlp:",
    `  file_log: {include: [/var/log/pods/*/*/*.log], exclude: ["${exclude}"]}\n$&`,
  );
  const volumeMounts = [
    { name: "conf", mountPath: "/conf" },
    { name: "state", mountPath: "/var/lib/otelcol" },
  ];
  const volumes = [
    { name: "conf", configMap: { name: "gateway" } },
    { name: "state", hostPath: { path: "/var/lib/upstream" } },
  ];
  const spec = { template: { spec: { containers: [{ name: "otel", volumeMounts }], volumes } } };
  return yaml(configMap({}, { relay: relay.replace("[otlp]", "[otlp, file_log]") }), object("DaemonSet", { spec }));
}

test.each([
  ["/var/log/pods/otel_gateway*_*/opentelemetry-collector/*.log", [OWN_LOGS]],
  ["/var/log/pods/*/otel/*.log", [OWN_LOGS]],
  ["/var/log/pods/otel_gateway-*_*/*/*.log", [OWN_LOGS]],
  ["/var/log/pods/kube-system_*/*/*.log", []],
])("a node agent that excludes %s gets the additional excludes %j", async (exclude, added) => {
  const { additions = [], leftOut } = await imported(nodeAgent(exclude));
  expect(additions).toEqual(added.map((value) => ({ fleet: "gateway", path: "receivers.file_log.exclude", value })));
  expect(await rendered()).toMatchObject({ receivers: { file_log: { exclude: [exclude, ...added] } } });
  expect(leftOut.flatMap(({ parts }) => parts).join("\n")).toContain("checkpointsHostPath: /var/lib/upstream");
});
