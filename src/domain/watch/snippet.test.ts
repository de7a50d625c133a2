import { expect, test } from "vitest";
import { parse } from "yaml";
import { ImportRefused } from "../import/refused.ts";
import { valueAt } from "../value-at.ts";
import { readSnippetBase, type SnippetTarget } from "./snippet-base.ts";
import { supportOfVersion } from "./snippet-support.ts";
import { watchSnippet, type SnippetRequest } from "./snippet.ts";

const OURS = "opamp/myriarch";
const SERVER = {
  url: "https://fleet.example.com:8443",
  ca: "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n",
};
const PIPELINES = "service: {pipelines: {}}";
const CORE = "ghcr.io/open-telemetry/opentelemetry-collector-releases/opentelemetry-collector:0.164.0";
const resource = (spec: string, name = "gateway"): string =>
  `{apiVersion: opentelemetry.io/v1beta1, kind: OpenTelemetryCollector, metadata: {name: "${name}", namespace: otel}, spec: ${spec}}`;

function snippetOf(
  target: SnippetTarget,
  texts: string[],
  server: SnippetRequest["server"] = SERVER,
  more: Partial<SnippetRequest> = {},
) {
  const files = texts.map((text, index) => ({ text, label: `file-${index}` }));
  const snippet = watchSnippet(
    { target, server, base: readSnippetBase(target, files), instanceUid: "random", ...more },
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
  expect(snippetOf("file", []).warnings).toHaveLength(2);
});

test.each(["helm", "operator"] as const)("there is no snippet for %s without the lists that it replaces", (target) => {
  for (const texts of [[], ["\n"]]) expect(() => snippetOf(target, texts)).toThrow(ImportRefused);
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
  expect(other.warnings).toEqual([expect.stringContaining("opamp"), expect.any(String)]);
  const local = snippetOf("helm", ["mode: daemonset"], { url: "https://localhost:8443" });
  expect(local.warnings).toEqual([expect.stringContaining("localhost:8443"), expect.any(String)]);
});

test.each<[SnippetTarget, string, string]>([
  ["file", withOpamp(`${SERVER.url}/v1/opamp`), "opamp"],
  ["file", "mode: daemonset", "service.pipelines"],
  ["file", "service: {pipelines: {}, extensions: '${file:list.yaml}'}", "extensions"],
  ["file", "service: ${file:service.yaml}", "service section"],
  ["file", "{extensions: '${file:e.yaml}', service: {pipelines: {}, extensions: [a]}}", "extensions section"],
  ["file", "key: 'hunter2", "file-0:1"],
  ["helm", PIPELINES, "chart"],
  ["helm", "opentelemetry-collector: {mode: daemonset}", "subchart"],
  ["helm", "configMap: {existingName: own}", "ConfigMap"],
  ["helm", "command: {extraArgs: [--config=/more.yaml]}", "extraArgs"],
  ["helm", "extraEnvs: hunter2", "extraEnvs"],
  ["helm", "mode: *hunter2", "alias"],
  ["helm", "image: {repository: otel/opentelemetry-collector}", "opamp"],
  ["helm", "image: {repository: mirror.test/otel/opentelemetry-collector-otlp, tag: 0.164.0}", "opamp"],
  ["operator", resource(`{config: {}, image: "${CORE}"}`), "opamp"],
  ["operator", resource(`{config: {}}, status: {image: "${CORE}"}`), "opamp"],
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

const ROOT = { file: [], helm: ["config"], operator: ["spec", "config"] };
const RAW = ["extensions", OURS, "reports_raw_config"];
const K8S = "otel/opentelemetry-collector-k8s";
const values = (image: string): string => `image: {repository: ${image}}`;
const stating = (version: string): Partial<SnippetRequest> => ({ collector: supportOfVersion(version) });
const EARLIER = `{mode: deployment, config: {extensions: {${OURS}: {reports_raw_config: true}}}}`;

test.each<[SnippetTarget, string, Partial<SnippetRequest>, raw: boolean | undefined, isChecked: boolean]>([
  ["file", PIPELINES, {}, undefined, true],
  ["file", PIPELINES, stating("v0.161.0"), true, true],
  ["file", PIPELINES, stating("0.160.0"), undefined, true],
  ["file", PIPELINES, stating("otelcol-contrib version 0.164.1\n"), true, true],
  ["file", PIPELINES, stating("acme version 1.9.0"), undefined, true],
  ["file", PIPELINES, { ...stating("0.164.1"), rawConfig: false }, undefined, true],
  ["file", PIPELINES, { rawConfig: true }, true, true],
  ["helm", values(`${K8S}, tag: 0.161.0`), {}, true, false],
  ["helm", values(`${K8S}, tag: 0.149.0`), stating("0.164.1"), undefined, false],
  ["helm", values(`${K8S}, tag: 0.159.0`), { rawConfig: true }, true, true],
  ["helm", values(`${K8S}, tag: 0.97.0`), {}, undefined, true],
  ["helm", values(`${K8S}, tag: 0.161.0, digest: "sha256:ab"`), {}, undefined, true],
  ["helm", values(K8S), {}, undefined, true],
  ["helm", values(K8S), stating("0.161.0"), true, true],
  ["helm", values("acme/collector, tag: 1.2.3"), {}, undefined, true],
  ["helm", values("acme/collector"), stating("otelcol-contrib version 0.164.1"), true, true],
  ["helm", EARLIER, {}, true, true],
  ["helm", EARLIER, { rawConfig: false }, false, true],
  ["operator", resource(`{config: {}, image: "${K8S}:0.162.0"}, status: {image: "${CORE}"}`), {}, true, false],
  ["operator", resource("{config: {}, mode: sidecar}"), {}, undefined, true],
])("for %s, given %s and %j, reports_raw_config is %s (checked first: %s)", (target, text, more, raw, isChecked) => {
  const { at, isExact, steps } = snippetOf(target, [text], SERVER, more);
  const check = steps.find(({ command }) => command?.includes(" validate "))?.command;
  expect([at(...ROOT[target], ...RAW), isExact, check !== undefined]).toEqual([raw, raw === true, isChecked]);
  if (target === "file" || check === undefined) return;
  expect(check).toMatch(/^kubectl run .* &&\n(?:helm upgrade|kubectl patch) /);
  expect(check.includes("reports_raw_config")).toBe(isExact);
});

test.each([
  ["acme.test:5000/collector:1.2", "acme.test:5000/collector:1.2"],
  ["acme.test:5000/collector", "IMAGE"],
  ["a; b:1", "IMAGE"],
])("the check of the image %s runs %s", (image, run) => {
  const { steps } = snippetOf("operator", [resource(`{config: {}, image: "${image}"}`)]);
  expect(steps.at(-1)?.command).toContain(` --image=${run} -- `);
});

test.each<[string, Partial<SnippetRequest>]>([
  ["otelcol version 0.164.0", {}],
  ["0.149.0", { rawConfig: true }],
  ["latest", {}],
])("the collector %s is refused, given %j", (version, more) =>
  expect(() => snippetOf("file", [PIPELINES], SERVER, { ...stating(version), ...more })).toThrow(ImportRefused),
);

test("the exact report comes with a warning about secrets, which names an unencrypted connection", () => {
  const warningFor = (url: string) => snippetOf("file", [PIPELINES], { url }, stating("0.164.1")).warnings;
  expect(warningFor("http://a.example")).toEqual([expect.stringMatching(/header values.*ws:\/\//)]);
  expect(warningFor("https://a.example")).toEqual([expect.stringMatching(/header values.*TLS/)]);
});

test.each<[SnippetTarget, (env: string) => string]>([
  ["helm", (env) => `extraEnvs: ${env}`],
  ["operator", (env) => resource(`{config: {}, env: ${env}}`)],
])("the snippet for %s warns of each literal value that it repeats, without quoting it", (target, fileWith) => {
  const indirect = "{name: FROM_SECRET, valueFrom: {secretKeyRef: {name: a, key: b}}}";
  const { warnings, content } = snippetOf(target, [fileWith(`[{name: PW, value: hunter2}, ${indirect}]`)]);
  expect(content).toContain("hunter2");
  expect(warnings).toEqual([expect.stringContaining("PW"), expect.any(String)]);
  expect(warnings.join()).not.toMatch(/hunter2|FROM_SECRET/);
  expect(snippetOf(target, [fileWith(`[${indirect}]`)]).warnings).toHaveLength(1);
});

test("the steps name the file that the snippet is written to", () => {
  const { steps } = snippetOf("file", [PIPELINES], SERVER, { file: "my snippet.yaml" });
  expect(steps[0]?.command).toBe("otelcol-contrib validate --config CONFIG --config 'my snippet.yaml'");
});
