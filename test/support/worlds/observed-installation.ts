/**
 * Real processes with every kind of telemetry switched on: `myriarchd` with its worker, a second API replica, three depots
 * and two simulated hosts. Temporal is reached over mutual TLS.
 */
import { readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buildDemoMirror } from "../../../src/demo/host/archives.ts";
import { programPath, startProgram, type Program } from "../../../src/embedded/program.ts";
import { openCredentials } from "../../../src/demo/stage/credentials.ts";
import { prepareDepots } from "../../../src/demo/stage/depots.ts";
import { opampOf } from "../../../src/demo/stage/real-host.ts";
import { editYaml, openDemoRepository } from "../../../src/demo/stage/repository.ts";
import { prepareServer } from "../../../src/demo/stage/server.ts";
import { openSigningAuthority } from "../../../src/demo/signing/authority.ts";
import { registerDepot } from "../../../src/store/depot/depots.ts";
import { createTestDatabase } from "../database.ts";
import { lowPort } from "../low-port.ts";
import { startOtlpReceiver } from "../fakes/otlp-receiver.ts";
import { openNamespace } from "../own-namespace.ts";
import { ownServices } from "../own-services.ts";
import { startTemporalTls } from "../fakes/temporal-tls.ts";

type OnEnd = (close: () => unknown) => void;
export type Installation = Awaited<ReturnType<typeof startInstallation>>;

/** The caller must run the functions passed to `onEnd` in reverse order, even if startup fails. */
export async function startInstallation(onEnd: OnEnd) {
  const { dataDir, server, depots, ...rest } = await prepare(onEnd);
  const programs: Program[] = [];
  const keep = (program: Program): Program => {
    programs.push(program);
    onEnd(() => program.stop());
    return program;
  };
  const start = (name: string, program: string, args: string[], more = {}): Promise<Program> => {
    const env = { DATABASE_URL: "", TEMPORAL_ADDRESS: "", ...more };
    return startProgram({ name, script: programPath(program), args, dataDir, env, readyMs: 180_000 }).then(keep);
  };
  for (const node of depots.nodes) keep(await node.start());
  await start("myriarchd", "myriarchd", ["--config", server.configFile]);
  const second = await start("second", "myriarchd", ["--config", server.configFile, "--roles", "api"], {
    MYRIARCH_SERVER_LISTEN: "127.0.0.1:0",
    MYRIARCH_TELEMETRY_METRICS_LISTEN: "127.0.0.1:0",
  });
  const token = `--token-file=${rest.credentials.enrollmentTokenFile}`;
  await start("sim", "myriarch-sim", [`--server=${opampOf(server.url)}`, token, "--hosts=2", "--step-ms=10"]);
  const logText = (): string =>
    programs.map(({ logFile }) => readFileSync(logFile, "utf8").replace(/(?<=^|\n).*$/, "")).join("");
  return {
    ...rest,
    depots: depots.nodes,
    replicas: [server.url, second.ready.url ?? ""] as const,
    secretFiles: {
      key: join(dataDir, "server", "key"),
      webhook: join(dataDir, "webhook"),
      control: depots.controlTokenFile,
      read: depots.readTokenFile,
    },
    /** The complete lines that all programs have written so far. */
    logText,
    logged: (msg: string) =>
      logText()
        .split("\n")
        .filter((line) => line.includes(`"msg":"${msg}`))
        .map((line) => JSON.parse(line) as Record<string, unknown>),
  };
}

async function prepare(onEnd: OnEnd) {
  const dataDir = await mkdtemp(join(tmpdir(), "myriarch-observed-"));
  onEnd(() => rm(dataDir, { recursive: true, force: true }));
  const database = await createTestDatabase();
  onEnd(() => database.drop());
  const { pool } = database;
  const receiver = await startOtlpReceiver();
  onEnd(receiver.close);
  const { namespace, connection } = await openNamespace(ownServices().temporalAddress);
  await connection.close();
  const temporal = await startTemporalTls(dataDir, ownServices().temporalAddress);
  onEnd(temporal.close);
  const credentials = await openCredentials(pool, dataDir, () => new Date());
  const authority = await openSigningAuthority(join(dataDir, "authority"));
  const mirror = join(dataDir, "mirror");
  await buildDemoMirror({ folder: mirror, authority });
  const repository = await openDemoRepository(join(dataDir, "git"));
  const depots = await prepareDepots(dataDir, { take: () => lowPort(), forget: async () => undefined });
  for (const { nodeId, controlUrl, readUrl } of depots.nodes)
    await registerDepot(pool, { nodeId, zone: "", controlUrl, readUrl });
  const server = await prepareServer({
    dataDir,
    port: await lowPort(),
    metricsPort: 0,
    databaseUrl: database.url,
    temporalAddress: temporal.settings.address,
    temporalUiUrl: undefined,
    gitUrl: repository.url,
    webhookSecretFile: join(dataDir, "webhook"),
    mirror,
    trustedRootFile: authority.trustedRootFile,
    depots: { controlTokenFile: depots.controlTokenFile, readTokenFile: depots.readTokenFile },
  });
  const settings = {
    temporal: { ...temporal.settings, namespace },
    "artifacts.drainTimeout": "1s",
    // Without the cache, every download uses the depots' read token.
    "artifacts.downloadCacheSize": 0,
    "depots.bandwidth": "8MiB",
    "telemetry.otlpEndpoint": receiver.url,
    "telemetry.workerMetricsListen": "127.0.0.1:0",
  };
  for (const [key, value] of Object.entries(settings)) await editYaml(server.configFile, key.split("."), value);
  return { dataDir, server, depots, pool, credentials, repository, spans: receiver.spans };
}
