/** The changes that container mode makes to the supervisor's configuration, and the connection that it reads there. */
import { isMap } from "../agents/config-compare.ts";
import { valueAt } from "../value-at.ts";
import { expandVariables, REMOTE_CONFIG, type Environment } from "./collector-launch.ts";
import { editYaml } from "./supervisor-config.ts";

/** The relay's URL changes with each start. Passing it in a variable avoids a write to a disk that may be full. */
export const RELAY_VARIABLE = "MYRIARCH_RELAY_URL";

export type ContainerEdits = {
  executable?: string | undefined;
  hostName?: string | undefined;
  /** The supervisor uses this UID only if it has not stored one. */
  instanceUid?: string | undefined;
  /** A collector configuration file to merge just before the server's configuration. */
  fallbackLayer?: string | undefined;
  relayed: boolean;
};

const CONFIG_FILES = ["agent", "config_files"];
const literal = (text: string): string => text.split("$").join("$$");

export function editForContainer(text: string, edits: ContainerEdits): string {
  return editYaml(text, (config) => {
    const set = (path: readonly string[], value: unknown): void => {
      // A template may leave a section empty, which is null and cannot take a key.
      for (let depth = 1; depth < path.length; depth++)
        if (valueAt(config.toJS(), path.slice(0, depth)) === null) config.deleteIn(path.slice(0, depth));
      config.setIn(path, value);
    };
    for (const [path, value] of [
      [["agent", "executable"], edits.executable],
      [["agent", "instance_id"], edits.instanceUid],
      [["agent", "description", "non_identifying_attributes", "host.name"], edits.hostName],
    ] as const)
      if (value !== undefined) set(path, literal(value));
    if (edits.fallbackLayer !== undefined) {
      const files: unknown[] = [valueAt(config.toJS(), CONFIG_FILES) ?? []].flat();
      const at = files.includes(REMOTE_CONFIG) ? files.indexOf(REMOTE_CONFIG) : files.length;
      set(CONFIG_FILES, files.toSpliced(at, 0, literal(edits.fallbackLayer)));
    }
    if (!edits.relayed) return;
    set(["server", "endpoint"], `\${env:${RELAY_VARIABLE}}`);
    config.deleteIn(["server", "tls"]);
    // Connection settings name the server's endpoint, and the supervisor would then bypass the relay.
    set(["capabilities", "accepts_opamp_connection_settings"], false);
  });
}

const TLS_KEYS = [
  "ca_file",
  "ca_pem",
  "cert_file",
  "cert_pem",
  "key_file",
  "key_pem",
  "include_system_ca_certs_pool",
  "insecure",
  "insecure_skip_verify",
  "server_name_override",
  "min_version",
  "max_version",
  "reload_interval",
] as const;

export type SupervisorConnection = { endpoint: string; tls: Partial<Record<(typeof TLS_KEYS)[number], string>> };

/** `config`: the supervisor's configuration as parsed YAML. A TLS setting that the relay cannot apply is a problem. */
export function connectionOf(config: unknown, environment: Environment): SupervisorConnection | { problem: string } {
  const expand = (value: unknown): string => expandVariables(String(value), environment);
  const endpoint = expand(valueAt(config, ["server", "endpoint"]));
  if (!/^wss?:\/\//.test(endpoint) || !URL.canParse(endpoint))
    return { problem: "server.endpoint must be a ws:// or wss:// URL" };
  const section = valueAt(config, ["server", "tls"]);
  const settings = Object.entries(isMap(section) && endpoint.startsWith("wss:") ? section : {})
    .map(([key, value]) => [key, expand(value ?? "")] as const)
    .filter(([, value]) => value !== "");
  for (const [key, value] of settings) {
    if (!TLS_KEYS.some((known) => known === key)) return { problem: `server.tls.${key} is not supported` };
    if (value.includes("${")) return { problem: `server.tls.${key} can refer only to environment variables` };
  }
  return { endpoint, tls: Object.fromEntries(settings) };
}
