/** A standalone installation in `FOLDER/data`, with its Git repository, release mirror and hosts beside it. */
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { Agent as Dispatcher, fetch } from "undici";
import type { Child } from "../../../src/embedded/child.ts";
import { programPath, startProgram, type Program } from "../../../src/embedded/program.ts";
import { eventually } from "../../support/eventually.ts";
import { myrctl } from "../../support/myrctl.ts";
import { startAt, untilPrinted } from "../../support/page-steps.ts";
import { unpackDataFolder } from "./data-folder.ts";
import { restoreDatabase } from "./database.ts";
import { INSTALLED_HOST, READY_MS, startEnrolledHost, WAITING_HOST } from "./enrolled-host.ts";
import type { Agent, Get, OnEnd } from "./installation.ts";
import { DEPARTED_HOST, startPod } from "./pod.ts";
import { isFormat3, isFormat4, isFormat5 } from "./releases.ts";
import { RESET_TIMES } from "./reset-times.ts";
import { startWatched, WATCHED_HOSTS } from "./watched.ts";

/** The canary of fleet `no-evidence`. It has a simulator of its own, named `offline`. */
export const OFFLINE_HOST = "offline-0001";

type Rollout = { fleet: string; n: number; kind: string; state: string; holds: object };
export type Host = Agent & { fleet: string | null; firstSeenAt: string; firstInstall?: { state: string } | null };

export type Answered = { status: number; body: unknown };

export type Standalone = {
  path: string;
  url: string;
  /** Connects `myrctl` to the installation. */
  env: NodeJS.ProcessEnv;
  get: Get;
  /** Sends a request with `secret` as its bearer token. A request with a body is a POST. */
  request(route: string, secret: string, body?: object): Promise<Answered>;
};

/** Starts the recorded installation with no option but `--data`, and every host that was connected. */
export async function startRecordedStandalone(release: string, onEnd: OnEnd): Promise<Standalone> {
  const folder = await unpackDataFolder(release, "standalone.tar.gz");
  onEnd(() => folder.remove());
  const { path, ports } = folder;
  const afterward =
    (isFormat3(release) ? RESET_TIMES.format3 : "") +
    (isFormat4(release) ? RESET_TIMES.format4 : "") +
    (isFormat5(release) ? RESET_TIMES.format5 : "");
  await (await restoreDatabase(release, join(path, "data"), "standalone.sql.gz", afterward)).stop();
  await startProvider(Number(ports["provider"]), 1, onEnd);
  await startStandalone(path, [], onEnd);
  const it = await connectTo(path, Number(ports["server"]), onEnd);
  const hosts = [WAITING_HOST, INSTALLED_HOST].map(async (name) => {
    const updater = await startEnrolledHost(path, name, it.url);
    onEnd(() => updater.stop());
  });
  const pods = isFormat3(release) ? [startPod(path, it.url).then((pod) => onEnd(() => pod.stop()))] : [];
  const watched = isFormat4(release) ? WATCHED_HOSTS.map((name) => startWatched(it, name, onEnd)) : [];
  const restarted = isFormat5(release) ? [startSimulator(it, "restarted", onEnd)] : [];
  await Promise.all([...hosts, ...pods, ...watched, ...restarted, startSimulator(it, "online", onEnd)]);
  // An agent that lost its identity would also stay in the list as disconnected.
  await untilEqual(() => disconnectedHosts(it), [...(isFormat3(release) ? [DEPARTED_HOST] : []), OFFLINE_HOST]);
  return it;
}

export async function startStandalone(path: string, flags: string[], onEnd: OnEnd): Promise<Child> {
  // Pass on only these variables, so that the developer's own servers are never used.
  const passed = /^(HOME|HOSTNAME|NODE_OPTIONS|XDG_CACHE_HOME|MYRIARCH_(CACHE|\w+_BIN))$/;
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => passed.test(name)));
  // Otherwise `standalone` would add a context to the developer's own myrctl configuration.
  env["MYRIARCH_CONFIG"] = join(path, "myrctl.yaml");
  const command = [process.execPath, programPath("myriarchd"), "standalone", "--data", join(path, "data"), ...flags];
  const hasServer = !flags.includes("--no-server");
  const child = await startAt({ cwd: path, env, logs: path }, hasServer ? "standalone" : "services", command);
  onEnd(() => child.stop());
  await untilPrinted(child, hasServer ? "myriarch-updater enroll" : "without the server");
  return child;
}

export async function connectTo(path: string, port: number, onEnd: OnEnd): Promise<Standalone> {
  const url = `https://127.0.0.1:${port}`;
  const [tokenFile, caFile] = [join(path, "data/secrets/admin-token"), join(path, "data/enroll/ca.pem")];
  const admin = (await readFile(tokenFile, "utf8")).trim();
  const dispatcher = new Dispatcher({ connect: { ca: await readFile(caFile) } });
  onEnd(() => dispatcher.close());
  const request: Standalone["request"] = async (route, secret, body) => {
    const headers = { authorization: `Bearer ${secret}`, ...(body && { "content-type": "application/json" }) };
    const post = body && { method: "POST", body: JSON.stringify(body) };
    const response = await fetch(url + route, { headers, dispatcher, ...post });
    return { status: response.status, body: await response.json() };
  };
  const get = async <T>(route: string): Promise<T> => {
    const { status, body } = await request(`/api/v1${route}`, admin);
    if (status !== 200) throw new Error(`GET ${route} answered ${status}: ${JSON.stringify(body)}`);
    return body as T;
  };
  return {
    path,
    url,
    get,
    request,
    env: { MYRIARCH_SERVER: url, MYRIARCH_TOKEN_FILE: tokenFile, MYRIARCH_CA_FILE: caFile },
  };
}

/** An analysis provider that answers every query with `value`. The recorded check passes with 1. */
export async function startProvider(port: number, value: number, onEnd: OnEnd): Promise<void> {
  const body = JSON.stringify({ status: "success", data: { resultType: "scalar", result: [0, String(value)] } });
  const server = createServer((_, response) => response.setHeader("content-type", "application/json").end(body));
  await once(server.listen(port, "127.0.0.1"), "listening");
  onEnd(() => once(server.close(), "close"));
}

export async function startSimulator(
  { path, url }: Standalone,
  name: "online" | "offline" | "departed" | "late" | "restarted",
  onEnd: OnEnd,
): Promise<Program> {
  const args = [
    `--server=${url.replace("https", "wss")}`,
    `--token-file=${path}/${name === "departed" ? "tokens/pods" : "data/enroll/token"}`,
    `--ca-file=${path}/data/enroll/ca.pem`,
    `--scenario=${path}/sim/${name}.yaml`,
    `--state=${path}/sim/${name}.json`,
  ];
  const simulator = await startProgram({
    name,
    script: programPath("myriarch-sim"),
    args,
    dataDir: path,
    readyMs: READY_MS,
  });
  onEnd(() => simulator.stop());
  return simulator;
}

/** Runs a command of `myrctl` that must succeed, and returns its output. */
export async function control({ env }: Standalone, command: string): Promise<string> {
  const { code, out, err } = await myrctl(command.split(" "), env);
  if (code !== 0) throw new Error(`myrctl ${command} exited with ${code}: ${err}`);
  return out;
}

/** The state and the holds of each change, such as `{ "web/2": "paused analysis" }`. */
export async function rolloutStates({ get }: Standalone): Promise<Record<string, string>> {
  const { items } = await get<{ items: Rollout[] }>("/rollouts?limit=200");
  return Object.fromEntries(
    items
      .filter(({ kind }) => kind === "change")
      .map(({ fleet, n, state, holds }) => [
        `${fleet}/${n}`,
        [state, ...(state === "paused" ? Object.keys(holds).toSorted() : [])].join(" "),
      ]),
  );
}

export const untilStates = (it: Standalone, expected: Record<string, string>): Promise<void> =>
  untilEqual(async () => {
    const states = await rolloutStates(it);
    return Object.fromEntries(Object.keys(expected).map((name) => [name, states[name]]));
  }, expected);

export const agentsOf = async ({ get }: Standalone): Promise<Host[]> =>
  (await get<{ items: Host[] }>("/agents?limit=200")).items;

export const agentOn = async (it: Standalone, host: string, kind: "collector" | "updater"): Promise<Host | undefined> =>
  (await agentsOf(it)).find((agent) => agent.hostName === host && agent.kind === kind);

/** Without watched hosts. */
export async function disconnectedHosts(it: Standalone): Promise<string[]> {
  const agents = (await agentsOf(it)).filter(({ kind, connected }) => !connected && kind !== "watched");
  return [...new Set(agents.map(({ hostName }) => hostName))].toSorted();
}

/** Like `expect.poll`, which the recorder cannot use. */
export async function untilEqual<T>(read: () => Promise<T>, expected: T): Promise<void> {
  await eventually(JSON.stringify(expected), async () => isDeepStrictEqual(await read(), expected), 300_000, {
    pause: () => delay(400),
    explain: async () => `last value: ${JSON.stringify(await read())}`,
  });
}
