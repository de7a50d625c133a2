/**
 * The files that enroll a host: the supervisor's configuration, its systemd drop-in and the updater's configuration.
 * Each override of an upstream default is explained in the file itself, because users keep the file. The enrollment
 * token is only in separate files.
 */
import { DEFAULT_DISTRIBUTION } from "../artifact/asset.ts";
import { BRAND, CONTRACT_DEFAULTS } from "../brand.ts";
import { LINUX_LAYOUT, type HostLayout } from "./host-layout.ts";

export type SnippetFile = {
  name: "supervisor" | "base" | "environment" | "drop-in" | "updater" | "token";
  path: string;
  mode: string;
  content: string;
};
export type EnrollmentSnippet = { files: SnippetFile[]; next: string[] };
export type SnippetTransport = "websocket" | "http";
/** The host's copy of a trust rule, with the keys of the updater's `update` section. */
export type HostTrust = { publicKeys: string } | { certificateIdentityRegexp: string; certificateOidcIssuer: string };
/** The collector that a host runs. Without `trust`, upstream's release workflow is the signer. */
export type HostCollector = { name: string; binary: string; trust?: HostTrust | undefined };
export const UPSTREAM_COLLECTOR: HostCollector = { name: DEFAULT_DISTRIBUTION, binary: DEFAULT_DISTRIBUTION };

/** The server shows a token only at its creation and does not store it, so snippets use a placeholder. */
const TOKEN_PLACEHOLDER = "<enrollment token>";
/** The environment variable that passes the token to the supervisor's service. */
export const TOKEN_VARIABLE = "MYRIARCH_ENROLLMENT_TOKEN";

export const PATHS = LINUX_LAYOUT.paths;
const SUPERVISOR_HEALTH = "127.0.0.1:13135";
const COLLECTOR_HEALTH = "127.0.0.1:13133";

/** `publicUrl` has no path. */
type SnippetOptions = { publicUrl: string; transport: SnippetTransport; collector?: HostCollector | undefined };

/** The files of a new host. */
export function hostFiles(of: SnippetOptions, layout: HostLayout, token = TOKEN_PLACEHOLDER): SnippetFile[] {
  const { collector = UPSTREAM_COLLECTOR } = of;
  const polled = `${of.publicUrl.replace(/\/$/, "")}${BRAND.opampPath}`;
  const socket = polled.replace(/^http/, "ws");
  const isWindows = layout.manager === "windows";
  const file = (name: SnippetFile["name"], content: string, mode = "0644"): SnippetFile[] => {
    const path = layout.paths[name];
    return path === undefined ? [] : [{ name, path, mode, content }];
  };
  return [
    file("supervisor", supervisor(of.transport === "http" ? polled : socket, collector, layout)),
    file("base", BASE),
    file("environment", isWindows ? WINDOWS_VARIABLES : `${TOKEN_VARIABLE}=${token}\n`, "0600"),
    file("drop-in", DROP_IN),
    file("updater", updater(socket, collector, layout)),
    // On Windows, the supervisor puts the whole file into a header.
    file("token", isWindows ? token : `${token}\n`, "0600"),
  ].flat();
}

/** The files of a Linux host, and what to run after writing them. */
export function enrollmentSnippet(of: SnippetOptions): EnrollmentSnippet {
  return {
    files: hostFiles(of, LINUX_LAYOUT),
    next: [
      `myriarch-updater check-config --config ${PATHS.updater}`,
      `myriarch-updater install-service --config ${PATHS.updater}`,
      "systemctl daemon-reload",
      "systemctl restart opampsupervisor.service",
      "systemctl enable --now opampsupervisor.service myriarch-updater.service",
    ],
  };
}

/**
 * The options of `myriarch-updater enroll` that select this collector and its signer. A public key is named as a file,
 * which the operator copies to the host.
 */
export function enrollOptions({ name, binary, trust }: HostCollector = UPSTREAM_COLLECTOR): string[] {
  const isDefault = name === DEFAULT_DISTRIBUTION && binary === name;
  const collector = isDefault ? [] : ["--distribution", name, ...(binary === name ? [] : ["--binary", binary])];
  if (trust === undefined || (name === DEFAULT_DISTRIBUTION && isUpstreamSigner(trust))) return collector;
  if ("publicKeys" in trust) return [...collector, "--public-key", "cosign.pub"];
  return [...collector, "--identity-regexp", trust.certificateIdentityRegexp, "--issuer", trust.certificateOidcIssuer];
}

/** Replaces the placeholder with the token. */
export const withToken = (snippet: EnrollmentSnippet, token: string): EnrollmentSnippet => ({
  ...snippet,
  files: snippet.files.map((file) => ({ ...file, content: file.content.replaceAll(TOKEN_PLACEHOLDER, () => token) })),
});

/**
 * A shell script, to run as root, that writes the files (under `$PREFIX` if set). A file that contains the token is
 * never readable by other users, even while it is being written.
 */
export function snippetScript({ files, next }: EnrollmentSnippet): string {
  const END = "END_OF_FILE";
  return [
    "#!/bin/sh",
    "# Enrolls this host by writing the files below over any existing ones. Run it as root, then delete it: it contains a token.",
    "set -eu",
    'put() { mkdir -p "$(dirname "${PREFIX:-}$2")"; (umask 077; cat >"${PREFIX:-}$2"); chmod "$1" "${PREFIX:-}$2"; }',
    ...files.map(({ path, mode, content }) => `\nput ${mode} ${path} <<'${END}'\n${content}${END}`),
    "\n# Then:",
    ...next.map((command) => `#   ${command}`),
  ].join("\n");
}

/** Every user can read the environment of a Windows service in the registry, so secrets come from files there. */
const authorization = ({ manager, paths }: HostLayout): string =>
  JSON.stringify(manager === "windows" ? `Bearer \${file:${paths.token}}` : `Bearer \${env:${TOKEN_VARIABLE}}`);

const collectorEnvironment = ({ manager, paths }: HostLayout): string =>
  manager === "windows"
    ? `env: \${file:${paths.environment}}`
    : `# The collector does not need the token, and a configuration could leak it.\n  env:\n    ${TOKEN_VARIABLE}: ""`;

const COLLECTOR_OUTPUT = {
  systemd: `# Sends the collector's output to the journal, which keeps the reason why a configuration was refused.
  passthrough_logs: true`,
  windows: `# Keeps the collector's output in agent.log, because the updater cannot read the event log.
  passthrough_logs: false`,
};

const WINDOWS_VARIABLES = `\
# The collector's variables, as NAME: "value". Write $ as $$.
${TOKEN_VARIABLE}: ""
`;

const supervisor = (endpoint: string, { name, binary }: HostCollector, layout: HostLayout): string => `\
# Configuration of the OpAMP Supervisor. Put collector settings for this host alone into base.yaml.
# myriarch-updater adds or removes the keys that depend on the supervisor's version:
# capabilities.reports_remote_config and agent.collector_crash_log_snippet_kib.
server:
  endpoint: ${JSON.stringify(endpoint)}
  headers:
    # Restart the service after changing the token.
    Authorization: ${authorization(layout)}
  # For a private CA that is not in the system's store:
  # tls: { ca_file: ${layout.ca} }

# With upstream's defaults, a collector is visible but cannot be managed.
capabilities:
  accepts_remote_config: true
  reports_remote_config: true
  accepts_restart_command: true
  reports_available_components: true # the server then offers no configuration that needs a missing component
  reports_effective_config: true
  reports_health: true
  reports_heartbeat: true

storage:
  directory: ${layout.storageDir}

agent:
  # The updater makes this path lead to the active version.
  executable: ${layout.executable(binary)}
  config_files:
    - ${layout.paths.base}
    - $REMOTE_CONFIG
  description:
    identifying_attributes:
      # The server takes this for the distribution, so service.name in a collector configuration must not change it.
      service.name: ${scalar(name)}
  ${COLLECTOR_OUTPUT[layout.manager]}
  # The supervisor runs the collector once at its start to identify it. Upstream's 3 s are too short for a busy host,
  # where the supervisor then exits with "collector's OpAMP client never connected".
  bootstrap_timeout: 20s
  # A new configuration is APPLIED if the collector is healthy after this time, and FAILED otherwise. Every change takes
  # at least this long. Raise it where collectors start slowly.
  config_apply_timeout: 5s
  # Off, because validation runs beside the old collector, and on some builds a good configuration then fails on a port
  # in use. The server checks syntax and components, and reverts a configuration that fails.
  validate_config: false
  ${collectorEnvironment(layout)}

# Polled by the updater. It answers once the supervisor has loaded its state, even if no collector runs.
healthcheck:
  endpoint: ${SUPERVISOR_HEALTH}
`;

const BASE = `\
# The base of this host's collector configuration. The server's configuration is merged over it.
# The updater polls this health endpoint after it installs a version.
extensions:
  health_check:
    endpoint: ${COLLECTOR_HEALTH}
# A collector needs a pipeline to start. This one carries no data.
receivers:
  nop: {}
exporters:
  nop: {}
service:
  extensions: [health_check]
  pipelines:
    metrics/none:
      receivers: [nop]
      exporters: [nop]
`;

const DROP_IN = `\
[Service]
EnvironmentFile=${PATHS.environment}
# Older supervisors handle only SIGINT. On SIGTERM they leave the collector running, and the next start fails.
KillSignal=SIGINT
`;

/** A name such as `1e3` or `true` must stay a string. */
const scalar = (name: string): string => (name.startsWith("otelcol") ? name : JSON.stringify(name));

const collectorKeys = ({ name, binary }: HostCollector): string =>
  (name === DEFAULT_DISTRIBUTION && binary === name ? "" : `distribution: ${scalar(name)}\n`) +
  (binary === name ? "" : `binary: ${scalar(binary)}\n`);

function trustKeys(trust: HostTrust | undefined, trustedRoot: string): string {
  if (trust !== undefined && "publicKeys" in trust) {
    const lines = trust.publicKeys.trim().split(/\s*[\r\n]\s*/);
    return `  # Only archives signed by one of these cosign keys are installed.\n  publicKeys: |\n    ${lines.join("\n    ")}`;
  }
  const root = `\
  # The Sigstore root that signatures are verified against. The Debian package provides the public one.
  trustedRootFile: ${trustedRoot}`;
  if (trust === undefined || isUpstreamSigner(trust)) return root;
  return `${root}
  # Only archives signed by this identity are installed.
  certificateIdentityRegexp: ${JSON.stringify(trust.certificateIdentityRegexp)}
  certificateOidcIssuer: ${JSON.stringify(trust.certificateOidcIssuer)}`;
}

export const isUpstreamSigner = (trust: HostTrust): boolean =>
  !("publicKeys" in trust) &&
  trust.certificateIdentityRegexp === CONTRACT_DEFAULTS.identityPattern &&
  trust.certificateOidcIssuer === CONTRACT_DEFAULTS.oidcIssuer;

const updater = (endpoint: string, collector: HostCollector, layout: HostLayout): string => `\
# Configuration of myriarch-updater. This file decides what the server may install on this host.
server:
  endpoint: ${JSON.stringify(endpoint)}
  tokenFile: ${layout.paths.token} # must be the same token as the supervisor's
stateDir: ${layout.stateDir}
installDir: ${layout.installDir}
${collectorKeys(collector)}supervisor:
  manager: ${layout.manager}
  service: opampsupervisor
  storageDir: ${layout.storageDir}
  healthUrl: http://${SUPERVISOR_HEALTH}/health
collector:
  healthUrl: http://${COLLECTOR_HEALTH}/
  effectiveConfigFile: ${layout.storageDir}/effective.yaml
update:
${trustKeys(collector.trust, layout.trustedRoot)}
  # Watches a new version for 30 s, to catch a release that exits soon after its start.
  healthSuccesses: 7
  # The server cannot install anything older than this:
  # minimumVersion: "0.158.0"
`;
