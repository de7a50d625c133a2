/** The configuration that connects an existing collector's `opamp` extension. An unknown key would stop the collector. */
import { isOpampExtension, WATCH_EXTENSION } from "../fleet/components.ts";
import { stringify } from "yaml";
import { BRAND } from "../brand.ts";
import { RAW_REPORTS_SINCE } from "../import/inexact.ts";
import { ImportRefused } from "../import/refused.ts";
import { listText } from "../plural.ts";
import { certainSecretsOf, valuesOf } from "../secrets/detect.ts";
import { rootPlace } from "../secrets/place.ts";
import { valueAt } from "../value-at.ts";
import { RESOURCE, type SnippetBase, type SnippetTarget } from "./snippet-base.ts";
import { applySteps, type SnippetStep } from "./snippet-steps.ts";
import { supportOfPods, UNKNOWN, type Support } from "./snippet-support.ts";

const TOKEN_PLACEHOLDER = "<enrollment token>";

export type SnippetRequest = {
  target: SnippetTarget;
  /** `mayBePublic`: the server's certificate might not come from `ca`. */
  server: { url: string; ca?: string | undefined; mayBePublic?: boolean };
  base: SnippetBase | undefined;
  /** A random UUID, for collectors that cannot choose their own instance UID. */
  instanceUid: string;
  /** What the user's binary or version says about the collector. */
  collector?: Support | undefined;
  /** Whether to set `reports_raw_config`. By default, it is set if the collector is known to accept it. */
  rawConfig?: boolean | undefined;
  /** The file that the snippet is written to, for the steps. */
  file?: string | undefined;
};
export type WatchSnippet = {
  /** The snippet's YAML. For Kubernetes it contains no token, but it repeats the user's variables. */
  content: string;
  /** The manifest of the Secret with the token. */
  secret?: string;
  /** The collector will report its configuration as written, which an import needs. */
  isExact: boolean;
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

const WITHOUT_FILES = `This only defines the extension. Add ${WATCH_EXTENSION} to your own service.extensions list.`;

/** YAML 1.1, so that Helm and kubectl read a copied value such as "on" as a string. */
const yamlOf = (data: unknown): string =>
  stringify(data, { version: "1.1", lineWidth: 0, aliasDuplicateObjects: false });

/** Throws `ImportRefused` if the collector would not start with the snippet, or already reports to this server. */
export function watchSnippet(request: SnippetRequest, token = TOKEN_PLACEHOLDER): WatchSnippet {
  const { target, base, collector = UNKNOWN } = request;
  const support = target === "file" ? collector : supportOfPods(base?.image, collector);
  const isExact = request.rawConfig ?? support.rawConfig ?? isAlreadyRaw(base);
  refuseUnsupported(support, isExact);
  const warnings = [...warningsOf(request), reportWarning(request, support, isExact)];
  const isAccepted = support.extension === true && (!isExact || support.rawConfig === true);
  const steps = applySteps({ target, base, isExact, isAccepted, file: request.file });
  const note =
    base === undefined
      ? WITHOUT_FILES
      : `This replaces ${target === "file" ? "your service.extensions" : "your lists of extensions and variables"}, so repeat later changes here.`;
  const comments = [
    "Lets Myriarch watch this collector. Myriarch cannot change it.",
    note,
    ...(isExact ? [RAW_NOTE] : []),
    ...(literalVariables(base).length > 0 ? [LITERAL_NOTE] : []),
  ];
  const content = comments.map((line) => `# ${line}\n`).join("") + yamlOf(bodyOf(request, token, isExact));
  if (target === "file") return { content, isExact, warnings, steps };
  const secret = yamlOf({ apiVersion: "v1", kind: "Secret", metadata: { name: SECRET }, stringData: { token } });
  const createSecret = {
    text: "Create the Secret in each namespace where the collector's pods run.",
    command: `kubectl apply --server-side -n ${base?.resource?.namespace ?? "NAMESPACE"} -f - <<'END'\n${secret}END`,
  };
  return { content, secret, isExact, warnings, steps: [createSecret, ...steps] };
}

const RAW_NOTE = `A collector older than ${RAW_REPORTS_SINCE} may not start with reports_raw_config. Check before you reuse this.`;

const LITERAL_NOTE = "This repeats the values of your variables. Do not commit or share it if one of them is a secret.";

/** Any of these can be a secret, whatever its name. A merge replaces the list, so the snippet cannot leave one out. */
const literalVariables = (base: SnippetBase | undefined): string[] =>
  (base?.env ?? []).flatMap((variable) => {
    const [name, value] = [valueAt(variable, ["name"]), valueAt(variable, ["value"]) ?? ""];
    return typeof name === "string" && value !== "" ? [name] : [];
  });

/** The variables whose values are recognized as secrets. */
export const secretVariables = (base: SnippetBase | undefined): string[] => [
  ...new Set(
    [...valuesOf({ env: base?.env ?? [] }, rootPlace())]
      .filter((value) => certainSecretsOf(value).length > 0)
      .map(({ place }) => place.name),
  ),
];

/** The user's files can contain an earlier snippet, whose settings stay unless the new one overrides them. */
const isAlreadyRaw = (base: SnippetBase | undefined): boolean =>
  valueAt(base?.config, ["extensions", WATCH_EXTENSION, "reports_raw_config"]) === true;

function refuseUnsupported({ subject, extension, rawConfig }: Support, isExact: boolean): void {
  if (extension === false)
    throw new ImportRefused(
      `${subject} lacks the opamp extension, so the collector would not start with the snippet. ` +
        "Switch to the otelcol-contrib distribution first, which runs the same configuration.",
    );
  if (isExact && rawConfig === false)
    throw new ImportRefused(
      `${subject} would not start with reports_raw_config. Upgrade it, or do not ask for an exact report.`,
    );
}

function bodyOf({ target, server, base, instanceUid }: SnippetRequest, token: string, isExact: boolean): object {
  const kept = base?.extensions;
  const config = {
    extensions: {
      [WATCH_EXTENSION]: {
        ...extensionOf(server, target === "file" ? token : undefined),
        ...(setsInstanceId(base?.config) && { instance_uid: instanceUid }),
        ...((isExact || isAlreadyRaw(base)) && { reports_raw_config: isExact }),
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
  const warnings = base === undefined ? [WITHOUT_FILES] : [];
  const literals = literalVariables(base);
  if (literals.length > 0)
    warnings.push(
      `The snippet repeats the values of these variables in plain text: ${listText(literals)}. If one is a secret, ` +
        "do not commit or share the snippet. Move that value to a Secret with valueFrom, and request a new snippet.",
    );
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

function reportWarning(
  { server, rawConfig }: SnippetRequest,
  { subject, rawConfig: accepts }: Support,
  isExact: boolean,
): string {
  if (isExact) {
    const way = server.url.startsWith("http:") ? "unencrypted, over ws://" : "over TLS";
    return (
      "The collector sends its configuration as written. Secrets that are written into it, such as header values, " +
      `can leave the host, ${way}. The server masks those that it recognizes before it stores them.`
    );
  }
  const lossy = "The collector's report will omit some settings, so it cannot be imported.";
  if (rawConfig === false) return lossy;
  if (accepts === false) return `${lossy} An exact report needs a newer collector than ${subject}.`;
  return `${lossy} An exact report needs upstream's ${RAW_REPORTS_SINCE} or newer, which ${subject} is not known to be.`;
}
