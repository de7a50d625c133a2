import { expect, test } from "vitest";
import { parse } from "yaml";
import { ImportRefused } from "../import/refused.ts";
import { valueAt } from "../value-at.ts";
import { readSnippetBase, type SnippetTarget } from "./snippet-base.ts";
import { watchSnippet, type SnippetRequest } from "./snippet.ts";

const OURS = "opamp/myriarch";
const SERVER = {
  url: "https://fleet.example.com:8443",
  ca: "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n",
};
const PIPELINES = "service: {pipelines: {}}";
const resource = (spec: string, name = "gateway"): string =>
  `{apiVersion: opentelemetry.io/v1beta1, kind: OpenTelemetryCollector, metadata: {name: "${name}", namespace: otel}, spec: ${spec}}`;

function snippetOf(target: SnippetTarget, texts: string[], server: SnippetRequest["server"] = SERVER) {
  const files = texts.map((text, index) => ({ text, label: `file-${index}` }));
  const snippet = watchSnippet(
    { target, server, base: readSnippetBase(target, files), instanceUid: "random" },
    "planted",
  );
  const data: unknown = parse(snippet.content, { version: "1.1" });
  return { ...snippet, at: (...path: string[]) => valueAt(data, path) };
}

test.each<[string, SnippetTarget, string[], string[]]>([
  ["no list", "file", [PIPELINES], []],
  ["a list", "file", ["service: {pipelines: {}, extensions: [health_check, oidc]}"], ["health_check", "oidc"]],
  ["the last list", "file", ["service: {pipelines: {}, extensions: [a]}", "service::extensions: b,c", ""], ["b", "c"]],
  ["an earlier snippet", "file", [PIPELINES, `service: {extensions: [a, ${OURS}]}`], ["a"]],
  ["the chart's default, without values", "helm", [], ["health_check"]],
  ["the chart's default, for a release without values", "helm", ["null"], ["health_check"]],
  ["a removed default", "helm", ["config: {extensions: {health_check: null}}"], []],
  ["the last values", "helm", ["config: {service: {extensions: [a]}}", "mode: daemonset"], ["a"]],
  ["a resource", "operator", [`kind: Service\n---\n${resource("{config: {service: {extensions: [a]}}}")}`], ["a"]],
  ["a list of one resource", "operator", [`{kind: List, items: [${resource("{config: {}}")}]}`], []],
])("the snippet keeps the existing extensions, given %s", (_, target, texts, kept) => {
  const root = { file: [], helm: ["config"], operator: ["spec", "config"] }[target];
  expect(snippetOf(target, texts).at(...root, "service", "extensions")).toEqual([...kept, OURS]);
});

test("without the user's files, the snippet sets no list that it cannot know, and warns", () => {
  expect(snippetOf("file", []).at("service")).toBeUndefined();
  expect(snippetOf("operator", []).at("spec", "config", "service")).toBeUndefined();
  for (const target of ["file", "helm", "operator"] as const) expect(snippetOf(target, []).warnings).toHaveLength(1);
});

test("the chart's alternateConfig has no defaults, and takes the place of config", () => {
  const { at } = snippetOf("helm", ["alternateConfig: {service: {pipelines: {}}}"]);
  expect([at("config"), at("alternateConfig", "service", "extensions")]).toEqual([undefined, [OURS]]);
});

test.each<[SnippetTarget, string, string[], string[]]>([
  ["helm", "extraEnvs: ENV", ["extraEnvs"], ["config"]],
  ["operator", resource("{config: {}, env: ENV}"), ["spec", "env"], ["spec", "config"]],
])("the snippet for %s keeps the variables, and only the Secret has the token", (target, text, envPath, configPath) => {
  const own = '[{name: FLAG, value: "on"}, {name: MYRIARCH_POD_IP, value: old}]';
  const { at, content, secret = "" } = snippetOf(target, [text.replace("ENV", own)]);
  const [first, ...added] = at(...envPath) as { name: string; valueFrom: unknown }[];
  expect(first).toEqual({ name: "FLAG", value: "on" });
  const resolve = (value: unknown) => added.filter(({ name }) => String(value).endsWith(`\${env:${name}}`));
  const extension = at(...configPath, "extensions", OURS);
  const attributes = valueAt(extension, ["agent_description", "non_identifying_attributes"]) as object;
  expect(Object.entries(attributes).map(([key, value]) => [key, resolve(value).map((it) => it.valueFrom)])).toEqual(
    Object.entries({
      "k8s.pod.name": "metadata.name",
      "k8s.namespace.name": "metadata.namespace",
      "k8s.node.name": "spec.nodeName",
      "k8s.pod.ip": "status.podIP",
      "k8s.node.ip": "status.hostIP",
    }).map(([key, fieldPath]) => [key, [{ fieldRef: { fieldPath } }]]),
  );
  expect(resolve(valueAt(extension, ["server", "ws", "headers", "Authorization"]))).toMatchObject([
    { valueFrom: { secretKeyRef: { name: "myriarch-watch", key: "token", optional: true } } },
  ]);
  expect(content).not.toContain("planted");
  expect(parse(secret)).toMatchObject({ metadata: { name: "myriarch-watch" }, stringData: { token: "planted" } });
});

test.each<[SnippetRequest["server"], string, unknown]>([
  [SERVER, "wss://fleet.example.com:8443/v1/opamp", { ca_pem: SERVER.ca }],
  [{ url: "https://a.example/" }, "wss://a.example/v1/opamp", undefined],
  [{ url: "http://a.example" }, "ws://a.example/v1/opamp", { insecure: true }],
  [
    { url: "https://a", ca: "x", mayBePublic: true },
    "wss://a/v1/opamp",
    { ca_pem: "x", include_system_ca_certs_pool: true },
  ],
])("the snippet has the right endpoint and TLS settings for the server %j", (server, endpoint, tls) => {
  expect(snippetOf("file", [PIPELINES], server).at("extensions", OURS)).toEqual({
    server: { ws: { endpoint, headers: { Authorization: "Bearer planted" }, tls } },
  });
});

test.each([
  ["{service.instance.id: web-1}", "random"],
  ["{attributes: [{name: service.instance.id, value: web-1}]}", "random"],
  ["{service.instance.id: null}", undefined],
])("with the telemetry resource %s, instance_uid is %s", (text, uid) => {
  const { at } = snippetOf("file", [PIPELINES, `service::telemetry::resource: ${text}`]);
  expect(at("extensions", OURS, "instance_uid")).toBe(uid);
});

const withOpamp = (endpoint: string): string =>
  `{extensions: {opamp: {server: {http: {endpoint: "${endpoint}"}}}}, service: {pipelines: {}, extensions: [opamp]}}`;

test("warns of another OpAMP server, and of loopback in a pod", () => {
  const other = snippetOf("file", [withOpamp("https://other.example/v1/opamp")]);
  expect([other.at("service", "extensions"), other.at("extensions", "opamp")]).toEqual([["opamp", OURS], undefined]);
  expect(other.warnings).toEqual([expect.stringContaining("opamp")]);
  const local = snippetOf("helm", ["mode: daemonset"], { url: "https://localhost:8443" });
  expect(local.warnings).toEqual([expect.stringContaining("localhost:8443")]);
});

test.each<[SnippetTarget, string, string]>([
  ["file", withOpamp(`${SERVER.url}/v1/opamp`), "opamp"],
  ["file", "mode: daemonset", "service.pipelines"],
  ["file", "service: {pipelines: {}, extensions: '${file:list.yaml}'}", "extensions"],
  ["file", "service: ${file:service.yaml}", "extensions"],
  ["file", "key: 'hunter2", "file-0:1"],
  ["helm", PIPELINES, "chart"],
  ["helm", "opentelemetry-collector: {mode: daemonset}", "subchart"],
  ["helm", "configMap: {existingName: own}", "ConfigMap"],
  ["helm", "command: {extraArgs: [--config=/more.yaml]}", "extraArgs"],
  ["helm", "extraEnvs: hunter2", "extraEnvs"],
  ["helm", "mode: *hunter2", "alias"],
  ["operator", PIPELINES, "0 OpenTelemetryCollector"],
  ["operator", `${resource("{config: {}}")}\n---\n${resource("{config: {}}")}`, "2 OpenTelemetryCollector"],
  ["operator", resource("{config: 'receivers: {}'}"), "v1beta1"],
  ["operator", resource("{config: {}}", "a; b"), "name"],
])("the snippet for %s refuses the input %s", (target, text, cause) => {
  const attempt = () => snippetOf(target, [text]);
  expect(attempt).toThrow(ImportRefused);
  expect(attempt).toThrow(cause);
  expect(attempt).not.toThrow("hunter2");
});
