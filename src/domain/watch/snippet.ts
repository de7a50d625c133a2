/** The configuration that connects an existing collector's `opamp` extension. An unknown key would stop the collector. */
import { isOpampExtension } from "../fleet/components.ts";
import { stringify } from "yaml";
import { BRAND } from "../brand.ts";
import { ImportRefused } from "../import/refused.ts";
import { valueAt } from "../value-at.ts";
import { CHART_EXTENSIONS, RESOURCE, type SnippetBase, type SnippetTarget } from "./snippet-base.ts";

/** A distinct name, so that the snippet never merges into an `opamp` extension that reports to another server. */
const WATCH_EXTENSION = "opamp/myriarch";
const TOKEN_PLACEHOLDER = "<enrollment token>";

export type SnippetRequest = {
  target: SnippetTarget;
  /** `mayBePublic`: the server's certificate might not come from `ca`. */
  server: { url: string; ca?: string | undefined; mayBePublic?: boolean };
  base: SnippetBase | undefined;
  /** A random UUID, for collectors that cannot choose their own instance UID. */
  instanceUid: string;
  /** Sets `reports_raw_config`. Old collectors do not start with that setting. */
  reportsRaw?: boolean;
};
type SnippetStep = { text: string; command?: string };
export type WatchSnippet = {
  /** The snippet's YAML. For Kubernetes it contains no token, so that it can be committed. */
  content: string;
  /** The manifest of the Secret with the token. */
  secret?: string;
  warnings: string[];
  steps: SnippetStep[];
};

const SECRET = "myriarch-watch";
const TOKEN_VARIABLE = "MYRIARCH_WATCH_TOKEN";
const POD_FIELDS = [
  ["k8s.pod.name", "MYRIARCH_POD_NAME", "metadata.name"],
  ["k8s.namespace.name", "MYRIARCH_POD_NAMESPACE", "metadata.namespace"],
  ["k8s.node.name", "MYRIARCH_NODE_NAME", "spec.nodeName"],
  ["k8s.pod.ip", "MYRIARCH_POD_IP", "status.podIP"],
  ["k8s.node.ip", "MYRIARCH_NODE_IP", "status.hostIP"],
] as const;
const POD_ENV = [
  // Optional, so that a missing Secret stops neither the collector nor, for a sidecar, the application in its pod.
  { name: TOKEN_VARIABLE, valueFrom: { secretKeyRef: { name: SECRET, key: "token", optional: true } } },
  ...POD_FIELDS.map(([, name, fieldPath]) => ({ name, valueFrom: { fieldRef: { fieldPath } } })),
];

const WITHOUT_FILES: Record<SnippetTarget, string> = {
  file: `This only defines the extension. Add ${WATCH_EXTENSION} to your own service.extensions list.`,
  helm: "Helm replaces lists. If your values set config.service.extensions or extraEnvs, copy their entries into this file.",
  operator: `Merge this into your resource by hand: append to spec.env, and add ${WATCH_EXTENSION} to service.extensions.`,
};

/** YAML 1.1, so that Helm and kubectl read a copied value such as "on" as a string. */
const yamlOf = (data: unknown): string =>
  stringify(data, { version: "1.1", lineWidth: 0, aliasDuplicateObjects: false });

/** Throws `ImportRefused` if the collector already reports to this server through another extension. */
export function watchSnippet(request: SnippetRequest, token = TOKEN_PLACEHOLDER): WatchSnippet {
  const { target, base } = request;
  const warnings = warningsOf(request);
  const note =
    base === undefined
      ? WITHOUT_FILES[target]
      : `This replaces ${target === "file" ? "your service.extensions" : "your lists of extensions and variables"}, so repeat later changes here.`;
  const content = `# Lets Myriarch watch this collector. Myriarch cannot change it.\n# ${note}\n${yamlOf(bodyOf(request, token))}`;
  if (target === "file") return { content, warnings, steps: stepsOf(request) };
  const secret = yamlOf({ apiVersion: "v1", kind: "Secret", metadata: { name: SECRET }, stringData: { token } });
  const createSecret = {
    text: "Create the Secret in each namespace where the collector's pods run.",
    command: `kubectl apply --server-side -n ${base?.resource?.namespace ?? "NAMESPACE"} -f - <<'END'\n${secret}END`,
  };
  return { content, secret, warnings, steps: [createSecret, ...stepsOf(request)] };
}

function bodyOf({ target, server, base, instanceUid, reportsRaw }: SnippetRequest, token: string): object {
  const kept = base?.extensions ?? (target === "helm" ? CHART_EXTENSIONS : undefined);
  const config = {
    extensions: {
      [WATCH_EXTENSION]: {
        ...extensionOf(server, target === "file" ? token : undefined),
        ...(setsInstanceId(base?.config) && { instance_uid: instanceUid }),
        ...(reportsRaw === true && { reports_raw_config: true }),
      },
    },
    ...(kept && { service: { extensions: [...new Set([...kept, WATCH_EXTENSION])] } }),
  };
  if (target === "file") return config;
  const isOurs = (variable: unknown): boolean => POD_ENV.some(({ name }) => name === valueAt(variable, ["name"]));
  const env = [...(base?.env ?? []).filter((variable) => !isOurs(variable)), ...POD_ENV];
  if (target === "helm") return { extraEnvs: env, [base?.configKey ?? "config"]: config };
  return { ...(base?.resource && { ...RESOURCE, metadata: base.resource }), spec: { env, config } };
}

/**
 * Whether the configuration sets `service.instance.id`. Without `instance_uid`, the extension of 0.149.0 parses that
 * value as a UUID, and stops the collector if it is invalid.
 */
function setsInstanceId(config: unknown): boolean {
  const resource = valueAt(config, ["service", "telemetry", "resource"]);
  const attributes = valueAt(resource, ["attributes"]);
  const isListed =
    Array.isArray(attributes) && attributes.some((it) => valueAt(it, ["name"]) === "service.instance.id");
  return isListed || (valueAt(resource, ["service.instance.id"]) ?? null) !== null;
}

const endpointOf = (url: string): string => url.replace(/^http/, "ws").replace(/\/*$/, BRAND.opampPath);

/** `token` is undefined for a pod, which reads the token from an environment variable. */
function extensionOf({ url, ca, mayBePublic }: SnippetRequest["server"], token: string | undefined): object {
  const trust =
    ca === undefined ? undefined : { ca_pem: ca, ...(mayBePublic && { include_system_ca_certs_pool: true }) };
  const tls = url.startsWith("http:") ? { insecure: true } : trust;
  const headers = { Authorization: `Bearer ${token ?? `\${env:${TOKEN_VARIABLE}}`}` };
  const attributes = Object.fromEntries(POD_FIELDS.map(([key, name]) => [key, `\${env:${name}}`]));
  return {
    server: { ws: { endpoint: endpointOf(url), headers, ...(tls && { tls }) } },
    ...(token === undefined && { agent_description: { non_identifying_attributes: attributes } }),
  };
}

function warningsOf({ target, server, base }: SnippetRequest): string[] {
  const warnings = base === undefined ? [WITHOUT_FILES[target]] : [];
  const endpoint = endpointOf(server.url);
  for (const id of base?.extensions.filter((it) => isOpampExtension(it) && it !== WATCH_EXTENSION) ?? []) {
    const urls = ["ws", "http"].map((key) => valueAt(base?.config, ["extensions", id, "server", key, "endpoint"]));
    if (urls.some((url) => typeof url === "string" && url.replace(/^http/, "ws") === endpoint))
      throw new ImportRefused(`the extension ${id} already reports to this server. Remove it first, or keep using it.`);
    warnings.push(`The collector already has the extension ${id}. It stays, so the collector reports to both servers.`);
  }
  if (target !== "file" && /^(localhost|127(\.\d+){3}|\[::1\])$/.test(URL.parse(server.url)?.hostname ?? ""))
    warnings.push(`Pods cannot reach ${server.url}. Set server.publicUrl, or --url in standalone mode.`);
  return warnings;
}

function stepsOf({ target, base }: SnippetRequest): SnippetStep[] {
  if (target === "file")
    return [
      {
        text: "Check that the collector accepts the snippet, saved as watch.yaml. Some distributions lack the extension.",
        command: "otelcol-contrib validate --config CONFIG --config watch.yaml",
      },
      { text: "Restart the collector with --config watch.yaml as its last configuration." },
    ];
  if (target === "helm")
    return [
      {
        text: "Upgrade the release with the snippet, saved as watch.yaml, as its last values file.",
        command:
          "helm upgrade RELEASE open-telemetry/opentelemetry-collector --version CURRENT -n NAMESPACE -f VALUES -f watch.yaml",
      },
    ];
  if (base?.resource === undefined) return [{ text: "Apply the changed resource." }];
  const { name, namespace = "NAMESPACE" } = base.resource;
  return [
    {
      text: "Patch the resource with the snippet, saved as watch.yaml.",
      command: `kubectl patch opentelemetrycollectors.v1beta1.opentelemetry.io ${name} -n ${namespace} --type merge --patch-file watch.yaml`,
    },
  ];
}
