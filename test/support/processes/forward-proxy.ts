/** A real tinyproxy, with host names that only it resolves: whatever reaches one of them went through the proxy. */
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { logTail, startChild } from "../../../src/embedded/child.ts";
import { eventually } from "../eventually.ts";
import { lowPort } from "../low-port.ts";

export type ForwardProxy = {
  /** The proxy's URL, including credentials. */
  url: string;
  port: number;
  /** The request lines so far, such as `CONNECT mirror.test:8443`. */
  requests(): Promise<string[]>;
  stop(): Promise<void>;
};

export const PROXY_PASSWORD = "planted-proxy-password";
/** The proxy refuses every name under this domain. */
export const BLOCKED = "blocked.test";

const works = (...command: [string, ...string[]]): boolean => spawnSync(command[0], command.slice(1)).status === 0;
/** Always true in CI, where a missing tool must fail the test. */
export const canRunProxy = (): boolean =>
  process.env["CI"] === "true" || (works("tinyproxy", "-v") && works("unshare", "-rm", "true"));

/** A command prefix: the program resolves `names` to 127.0.0.1, and no other name but localhost. It never asks DNS. */
export async function resolvingOnly(folder: string, names: readonly string[]): Promise<[string, ...string[]]> {
  const etc = await mkdtemp(join(folder, "etc-"));
  await writeFile(join(etc, "hosts"), ["localhost", ...names].map((name) => `127.0.0.1 ${name}\n`).join(""));
  await writeFile(join(etc, "nsswitch.conf"), "passwd: files\ngroup: files\nhosts: files\n");
  const script = 'for f in hosts nsswitch.conf; do mount --bind "$0/$f" "/etc/$f" || exit; done; exec "$@"';
  return ["unshare", "-rm", "sh", "-c", script, etc];
}

/**
 * Starts a proxy that requires credentials, and allows CONNECT only to `connectPorts`, as most proxies do for port 443.
 */
export async function startForwardProxy(names: readonly string[], connectPorts: number[]): Promise<ForwardProxy> {
  const folder = await mkdtemp(join(tmpdir(), "myriarch-proxy-"));
  const port = await lowPort();
  const [config, filter, logFile] = [join(folder, "config"), join(folder, "filter"), join(folder, "log")];
  await writeFile(filter, `${BLOCKED}$\n`);
  const settings = [`Port ${port}`, "Listen 127.0.0.1", "Timeout 600", "MaxClients 100", "LogLevel Connect"];
  const rules = [`BasicAuth ana ${PROXY_PASSWORD}`, `Filter "${filter}"`, `LogFile "${logFile}"`];
  await writeFile(config, [...settings, ...rules, ...connectPorts.map((it) => `ConnectPort ${it}`), ""].join("\n"));
  const [command, ...args] = await resolvingOnly(folder, names);
  const child = await startChild({
    name: "tinyproxy",
    command,
    args: [...args, "tinyproxy", "-d", "-c", config],
    env: { PATH: process.env["PATH"] },
    cwd: folder,
    logFile: join(folder, "output"),
    stopSteps: [{ signal: "SIGKILL", waitMs: 5_000 }],
  });
  await eventually("tinyproxy listens", () => listens(port), undefined, { explain: () => logTail(child) });
  return {
    url: `http://ana:${PROXY_PASSWORD}@127.0.0.1:${port}`,
    port,
    requests: async () =>
      [...(await readFile(logFile, "utf8")).matchAll(/Request \(file descriptor \d+\): (\S+ \S+)/g)].map(
        ([, line = ""]) => line,
      ),
    stop: async () => {
      await child.stop();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

async function listens(port: number): Promise<boolean> {
  const socket = connect(port, "127.0.0.1");
  try {
    await once(socket, "connect");
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}
