/** A fresh Debian 12 host that lives as long as one test. Nothing is installed on it yet. */
import { randomUUID } from "node:crypto";
import { mkdir, readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { Generation } from "../../support/processes/go-peers.ts";
import { bootMachine, type Machine } from "./machine.ts";
import { networkFiles, openNetwork, SOCKETS, type Export } from "./network.ts";
import { buildSshRootFs } from "./prepare.ts";
import { SUPERVISOR_VERSIONS } from "./releases.ts";
import { agentOf, api, until, type Agent, type Explanation } from "./server.ts";
import { site } from "./site.ts";

/** The folder inside each host that contains all packages and collector binaries (`otelcol-VERSION`). */
export const DOWNLOADS = "/srv/downloads";
const CA_BUNDLE = "etc/ssl/certs/ca-certificates.crt";
const MASKED = ["apt-daily.timer", "apt-daily-upgrade.timer", "systemd-timesyncd.service", "console-getty.service"];
/**
 * Raises the supervisor's CPU priority. A dozen hosts share two cores, and the supervisor fails a configuration if the
 * collector takes more than a few seconds to start. With Linux autogroups, only the session's nice value counts. A
 * separate unit sets it, because ExecStartPost would make `systemctl start` fail for a supervisor that exits at once,
 * unlike on a real host.
 */
const CPU_SHARE = {
  "usr/local/lib/systemd/system/opampsupervisor.service.d/10-cpu-share.conf": `[Unit]
Wants=test-cpu-share.service
[Service]
Nice=-15
`,
  "usr/local/lib/systemd/system/test-cpu-share.service": `[Unit]
DefaultDependencies=no
After=opampsupervisor.service
StartLimitIntervalSec=0
[Service]
Type=oneshot
Nice=-15
ExecStart=-/bin/sh -c 'echo -15 >/proc/$$(systemctl show --value -p MainPID opampsupervisor)/autogroup'
`,
};

/** A test or a benchmark. */
export type HostOwner = {
  onTestFinished(
    end: (it: { task: { result?: { state: string } | undefined } }) => Promise<void>,
    timeoutMs?: number,
  ): void;
};

export type HostOptions = {
  /**
   * Which supervisor package is in /root, next to the updater package, `trusted_root.json` and `ca.crt`. Default:
   * current.
   */
  supervisor?: Generation;
  /** Whether the system CA store has the CA of server and backend. Default: true. */
  trustsCa?: boolean;
  /**
   * The loopback port of a test's own server, which the host reaches as `localhost` instead of the shared server. That
   * server terminates TLS.
   */
  ownServerPort?: number;
  /** The backend answers 401 without this bearer token, and keeps only the exports that have it. */
  backendToken?: string;
  /** The host has sshd and Python; see ssh.ts. */
  ssh?: boolean;
};

export type Host = Omit<Machine, "stop"> & {
  name: string;
  /** Like `exec`, but throws unless the script succeeds; resolves with its trimmed standard output. */
  run(script: string, input?: string): Promise<string>;
  write(path: string, text: string): Promise<void>;
  /** Returns the journal of these units across all boots, or the whole journal if no unit is given. */
  journal(...units: string[]): Promise<string>;
  /** What the host has sent to the OTLP backend. */
  exports: Export[];
  /** These wait until the server knows the agent and `fits` returns true, and then return the server's view of it. */
  collector(fits?: (agent: Agent) => boolean): Promise<Agent>;
  updater(fits?: (agent: Agent) => boolean): Promise<Agent>;
  /** Waits for a matching explanation of the collector, or of the updater while the host has no collector. */
  explain(fits?: (explanation: Explanation) => boolean): Promise<Explanation>;
  /** Sends one log record to port 4318 and resolves with the export in which the backend got it. */
  deliverLog(text?: string): Promise<Export>;
};

/** `name` must be unique among all host tests. If the test fails, the host's journal is printed. */
export async function bootHost(test: HostOwner, name: string, options: HostOptions = {}): Promise<Host> {
  const { folder: siteFolder, cgroup, downloads, tls, installation } = site();
  const rootFs = options.ssh === true ? await buildSshRootFs() : site().rootFs;
  const folder = join(siteFolder, `host-${name}`);
  await mkdir(folder);
  const sockets = join(folder, "sockets");
  await mkdir(sockets);
  await customize(join(folder, "upper"), name, options);
  const network = await openNetwork(sockets, installation.url, tls, options.ownServerPort, options.backendToken);
  test.onTestFinished(() => network.close());
  const mounts = { [DOWNLOADS]: downloads, [SOCKETS]: sockets };
  const machine = await bootMachine({ name, rootFs, folder, cgroup: join(cgroup, name), mounts });
  const host = hostOn(machine, name, network.exports);
  test.onTestFinished(async ({ task }) => {
    try {
      if (task.result?.state === "fail") console.error(await diagnose(host));
    } finally {
      await machine.stop();
      await rm(folder, { recursive: true });
    }
  }, 60_000);
  return host;
}

async function customize(root: string, name: string, options: HostOptions): Promise<void> {
  const { rootFs, downloads } = site();
  const { supervisor = "current", trustsCa = true } = options;
  const network = networkFiles(name, options.ownServerPort);
  const ca = await readFile(join(downloads, "ca.crt"), "utf8");
  const files = {
    ...network.files,
    "etc/hostname": `${name}\n`,
    "etc/machine-id": `${randomUUID().replaceAll("-", "")}\n`,
    "etc/dpkg/dpkg.cfg.d/no-sync": "force-unsafe-io\n",
    ...CPU_SHARE,
    // Write what update-ca-certificates would produce, because running it costs seconds of CPU.
    ...(trustsCa && {
      "usr/local/share/ca-certificates/test.crt": ca,
      [CA_BUNDLE]: (await readFile(join(rootFs, CA_BUNDLE), "utf8")) + ca,
    }),
  };
  const atHand = ["myriarch-updater_", `opampsupervisor_${SUPERVISOR_VERSIONS[supervisor]}_`, "trusted_root", "ca.crt"];
  const links = [
    ...MASKED.map((unit) => [`etc/systemd/system/${unit}`, "/dev/null"] as const),
    ...network.units.map((unit) => [`etc/systemd/system/sockets.target.wants/${unit}`, `../${unit}`] as const),
    ...(await readdir(downloads))
      .filter((file) => atHand.some((start) => file.startsWith(start)))
      .map((file) => [`root/${file}`, `${DOWNLOADS}/${file}`] as const),
  ];
  const placeFor = async (path: string): Promise<string> => {
    await mkdir(dirname(join(root, path)), { recursive: true });
    return join(root, path);
  };
  for (const [path, text] of Object.entries(files)) await writeFile(await placeFor(path), text);
  for (const [path, target] of links) await symlink(target, await placeFor(path));
}

function hostOn(machine: Machine, name: string, exports: Export[]): Host {
  const run: Host["run"] = async (script, input) => {
    const { code, stdout, stderr } = await machine.exec(script, input);
    if (code !== 0) throw new Error(`on ${name}, exit code ${code} from:\n${script}\n${stdout}${stderr}`);
    return stdout.trim();
  };
  const waitFor =
    <T>(what: string, read: () => Promise<T | undefined>) =>
    (fits: (value: T) => boolean = () => true): Promise<T> => {
      let last: T | undefined;
      const probe = async (): Promise<T | false> => {
        last = await read();
        return last !== undefined && fits(last) && last;
      };
      return until(`${what} of ${name}: ${fits.toString()}`, probe, () => describeLast(last));
    };
  return {
    ...machine,
    name,
    exports,
    run,
    write: async (path, text) => void (await run(`mkdir -p '${dirname(path)}'; cat >'${path}'`, text)),
    journal: (...units) =>
      run(`journalctl --no-pager --all -o short-precise ${units.map((unit) => `-u ${unit}`).join(" ")}`),
    collector: waitFor("the collector", () => agentOf(name, "collector")),
    updater: waitFor("the updater", () => agentOf(name, "updater")),
    explain: waitFor("the explanation", () => explanationOf(name)),
    deliverLog: async (text = "") => {
      const marker = text + randomUUID();
      const logs = { resourceLogs: [{ scopeLogs: [{ logRecords: [{ body: { stringValue: marker } }] }] }] };
      await run("curl -fsS --json @- http://127.0.0.1:4318/v1/logs", JSON.stringify(logs));
      return await until(`the backend gets a log from ${name}`, () =>
        exports.find(({ body }) => body.includes(marker)),
      );
    },
  };
}

/** One short line per field, the most useful ones first, because the summary of a CI run keeps only the first lines. */
function describeLast(last: unknown): string {
  const fields = new Map(Object.entries(last ?? {}));
  const names = new Set([...TELLING.filter((name) => fields.has(name)), ...fields.keys()]);
  return [...names].map((name) => `${name}: ${JSON.stringify(fields.get(name))}`).join("\n");
}
const TELLING = ["version", "connected", "phase", "health", "remoteConfig", "wants", "says", "because"];

async function explanationOf(name: string): Promise<Explanation | undefined> {
  const agent = (await agentOf(name, "collector")) ?? (await agentOf(name, "updater"));
  return agent && (await api<Explanation>(`/agents/${agent.uid}/explain`));
}

async function diagnose(host: Host): Promise<string> {
  const { stdout } = await host.exec(`set +e
journalctl --no-pager -o short-precise -n 80 -u myriarch-updater -u opampsupervisor -u otelcol-contrib | cut -c -500
myriarch-updater status`);
  const explanation = JSON.stringify(await explanationOf(host.name));
  return `=== ${host.name} ===\n${stdout}\nexplain: ${explanation}`;
}
