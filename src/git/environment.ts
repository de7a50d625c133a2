/** The environment for git processes: no user configuration, no prompts, and a short list of allowed transports. */
import type { GitCredentials, GitPeer } from "./settings.ts";
import { hasProxy, hostOf, isProxied, readVariable, type Environment } from "../net/proxy-settings.ts";

export type GitAccess = {
  env: Record<string, string>;
  config: string[];
  /** Strings to redact from git's output. */
  secrets: string[];
};

/** Network settings that git inherits. The rest of the environment is dropped. */
const PASSED_ON = [
  "PATH",
  "HTTP_PROXY",
  "HTTPS_PROXY",
  "NO_PROXY",
  "http_proxy",
  "https_proxy",
  "no_proxy",
  "SSL_CERT_FILE",
  "SSL_CERT_DIR",
  "GIT_SSL_CAINFO",
  "GIT_SSL_CAPATH",
  "SSH_AUTH_SOCK",
  "TMPDIR",
];

/** For commands that read the clone. */
export const localEnvironment = (): Record<string, string> => ({
  ...Object.fromEntries(
    PASSED_ON.flatMap((name) => (process.env[name] === undefined ? [] : [[name, process.env[name]]])),
  ),
  HOME: "/nonexistent",
  LC_ALL: "C",
  GIT_CONFIG_NOSYSTEM: "1",
  GIT_TERMINAL_PROMPT: "0",
  GIT_NO_REPLACE_OBJECTS: "1",
});

/** For the commands that talk to the remote. */
export async function gitAccess({ url, timeoutMs, credentials }: GitPeer): Promise<GitAccess> {
  const seconds = Math.max(1, Math.ceil(timeoutMs / 1000));
  const token = (await credentials?.token?.())?.trim() ?? "";
  const isWeb = /^https?:\/\//.test(url);
  const usesToken = token !== "" && isWeb;
  const [scheme, value] = usesToken ? authorizationOf(new URL(url), token) : [];
  return {
    secrets: value === undefined ? [] : [token, value],
    config: [
      "core.hooksPath=/dev/null",
      "gc.auto=0",
      "maintenance.auto=false",
      // one pack per fetch, so that an interrupted fetch leaves only a temporary file
      "fetch.unpackLimit=1",
      "credential.helper=",
      // if this worker dies, a git that waits for a silent server still exits
      "http.lowSpeedLimit=1",
      `http.lowSpeedTime=${seconds}`,
      // a redirect must not send the token to another origin
      `http.followRedirects=${usesToken ? "false" : "initial"}`,
    ].flatMap((setting) => ["-c", setting]),
    env: {
      ...certificates(),
      ...localEnvironment(),
      ...(isWeb && URL.canParse(url) && proxyOverrides(new URL(url))),
      GIT_ALLOW_PROTOCOL: "https:http:ssh:git:file",
      GIT_SSH_COMMAND: sshCommand(seconds, credentials),
      // The token goes in the environment, because every account can read command-line arguments.
      ...(usesToken && {
        GIT_CONFIG_COUNT: "1",
        GIT_CONFIG_KEY_0: `http.${new URL(url).origin}/.extraHeader`,
        GIT_CONFIG_VALUE_0: `Authorization: ${scheme} ${value}`,
      }),
    },
  };
}

/** Bitbucket Data Center takes project and repository tokens only as `Bearer`, and Bitbucket Cloud checks the user name. */
function authorizationOf({ username, hostname }: URL, token: string): [scheme: string, value: string] {
  const bearer = /^Bearer +(\S+)$/.exec(token)?.[1];
  if (bearer !== undefined) return ["Bearer", bearer];
  const user = decodeURIComponent(username) || (hostname === "bitbucket.org" ? "x-token-auth" : "x-access-token");
  return ["Basic", Buffer.from(`${user}:${token}`).toString("base64")];
}

/** Copies SSL_CERT_FILE and SSL_CERT_DIR to Git's own variables, because its TLS library may ignore them. */
const certificates = (): Record<string, string> => {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: folder } = process.env;
  return { ...(file && { GIT_SSL_CAINFO: file }), ...(folder && { GIT_SSL_CAPATH: folder }) };
};

function sshCommand(seconds: number, credentials: GitCredentials | undefined): string {
  const options = [
    "BatchMode=yes",
    `ConnectTimeout=${seconds}`,
    "ServerAliveInterval=15",
    "ServerAliveCountMax=3",
    "StrictHostKeyChecking=yes",
    ...(credentials?.knownHostsFile === undefined ? [] : [`UserKnownHostsFile=${sshPath(credentials.knownHostsFile)}`]),
    ...(credentials?.sshKeyFile === undefined
      ? []
      : [`IdentityFile=${sshPath(credentials.sshKeyFile)}`, "IdentitiesOnly=yes"]),
  ];
  return ["ssh -F /dev/null", ...options.map((option) => `-o ${quote(option)}`)].join(" ");
}

/** ssh splits at spaces and expands percent signs. */
const sshPath = (path: string): string => `"${path.replaceAll("%", "%%")}"`;

/** git hands the command to a shell. */
const quote = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;

/** Git reads the proxy variables itself, by curl's rules. These overrides make it take the same route as we do. */
function proxyOverrides(remote: URL, env: Environment = process.env): Record<string, string> {
  if (!hasProxy(env)) return {};
  const valueOf = (name: Parameters<typeof readVariable>[1]): string => readVariable(env, name)?.value ?? "";
  const exceptions = valueOf("no_proxy");
  // curl makes no exception for loopback, and understands neither ports nor `*.` in NO_PROXY.
  const needsException = !isProxied(remote, env) && exceptions !== "*";
  return {
    https_proxy: valueOf("https_proxy"),
    // curl ignores HTTP_PROXY in upper case.
    http_proxy: valueOf("http_proxy"),
    no_proxy: needsException ? `${hostOf(remote)},${exceptions}` : exceptions,
  };
}
