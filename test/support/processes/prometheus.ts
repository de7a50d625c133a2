/** A real Prometheus on loopback, with TLS and basic authentication, that scrapes samples which the test sets. */
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { AnalysisProvider } from "../../../src/domain/config/analysis.ts";
import { logTail, startChild } from "../../../src/embedded/child.ts";
import { queryProviderOf } from "../../../src/server/analysis.ts";
import { eventually } from "../eventually.ts";
import { createTestAuthority } from "../fakes/certificates.ts";
import { lowPort } from "../low-port.ts";

export type Prometheus = {
  /** The analysis provider for this server. Its name is `prometheus`. */
  provider: AnalysisProvider;
  /** Sets `metric{host_name}` for each host, and waits until queries see it. */
  set(metric: string, values: Record<string, number>): Promise<void>;
  stop(): Promise<void>;
};

export const PROMETHEUS_PASSWORD = "planted-prometheus-password";
const PASSWORD_BCRYPT = "$2b$04$iKGbSgADLTmXq8YBiHjqtO5ZbraJLPWjlfe68yX3g5tHhbWv/b6Ly";
/** A query with this matcher also asks a remote store that is down. */
export const FROM_BROKEN_STORE = 'store="broken"';

/** Always true in CI, where a missing tool must fail the test. */
export const canRunPrometheus = (): boolean =>
  process.env["CI"] === "true" || spawnSync("prometheus", ["--version"]).status === 0;

export async function startPrometheus(): Promise<Prometheus> {
  const folder = await mkdtemp(join(tmpdir(), "myriarch-prometheus-"));
  const samples = new Map<string, number>();
  const exporter = createServer((request, response) => {
    if (request.url !== "/metrics") response.statusCode = 503;
    response.setHeader("content-type", "text/plain; version=0.0.4");
    // Samples with a timestamp do not go stale when a scrape times out on a loaded machine.
    response.end([...samples].map(([series, value]) => `${series} ${value} ${Date.now()}\n`).join(""));
  }).listen(0, "127.0.0.1");
  await once(exporter, "listening");
  await writeConfiguration(folder, `127.0.0.1:${(exporter.address() as AddressInfo).port}`);
  const address = `127.0.0.1:${await lowPort()}`;
  const child = await startChild({
    name: "prometheus",
    command: "prometheus",
    args: [
      "--config.file=config",
      "--web.config.file=web",
      "--storage.tsdb.path=data",
      `--web.listen-address=${address}`,
    ],
    env: { PATH: process.env["PATH"] },
    cwd: folder,
    logFile: join(folder, "output"),
    stopSteps: [{ signal: "SIGKILL", waitMs: 5_000 }],
  });
  const provider: AnalysisProvider = {
    name: "prometheus",
    url: `https://${address}`,
    login: { username: "myriarch", password: { kind: "file", path: join(folder, "password") } },
    headers: {},
    tls: { caFile: join(folder, "ca") },
    timeoutMs: 60_000,
  };
  const query = queryProviderOf([provider]);
  return {
    provider,
    async set(metric, values) {
      for (const [host, value] of Object.entries(values))
        samples.set(`${metric}{host_name="${host.replaceAll(/[\\"]/g, "\\$&").replaceAll("\n", "\\n")}"}`, value);
      const revision = (samples.get("revision") ?? 0) + 1;
      samples.set("revision", revision);
      const isScraped = async (): Promise<boolean> => {
        const result = await query("prometheus", "revision", new AbortController().signal);
        return "series" in result && result.series[0]?.value === revision;
      };
      await eventually("Prometheus has scraped the samples", isScraped, undefined, { explain: () => logTail(child) });
    },
    async stop() {
      await child.stop();
      exporter.close().closeAllConnections();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

async function writeConfiguration(folder: string, exporter: string): Promise<void> {
  const authority = await createTestAuthority();
  const files = {
    ...(await authority.issue({ commonName: "prometheus", ip: ["127.0.0.1"] })),
    ca: authority.ca,
    password: `${PROMETHEUS_PASSWORD}\n`,
    web: JSON.stringify({
      tls_server_config: { cert_file: "cert", key_file: "key" },
      basic_auth_users: { myriarch: PASSWORD_BCRYPT },
    }),
    config: JSON.stringify({
      global: { scrape_interval: "500ms" },
      scrape_configs: [{ job_name: "test", static_configs: [{ targets: [exporter] }] }],
      remote_read: [{ url: `http://${exporter}/read`, read_recent: true, required_matchers: { store: "broken" } }],
    }),
  };
  for (const [name, text] of Object.entries(files)) await writeFile(join(folder, name), text);
}
