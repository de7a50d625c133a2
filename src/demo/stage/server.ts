/** The server of the quickstart: its configuration, and its processes. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { logTail } from "../../embedded/child.ts";
import { programPath, startProgram, untilLogged, type Program } from "../../embedded/program.ts";
import { keptSecret, writeFileWhole, writeYaml } from "../../embedded/files.ts";
import { isWorkerReady, roleFailure } from "../../embedded/server-log.ts";

export type ServerOptions = {
  dataDir: string;
  port: number;
  metricsPort: number;
  databaseUrl: string;
  temporalAddress: string;
  temporalUiUrl: string | undefined;
  gitUrl: string;
  /** By default, a push is noticed within a second. */
  pollInterval?: string | undefined;
  webhookSecretFile: string;
  mirror: string;
  trustedRootFile: string;
  depots: { controlTokenFile: string; readTokenFile: string };
};

export type DemoServer = {
  url: string;
  configFile: string;
  /** Resolves when the API listens; throws as soon as a role exits. `aheadMs`: how far its clock is put forward. */
  start(aheadMs?: number, signal?: AbortSignal): Promise<Program>;
  /** Resolves when the worker of `program` is ready. Throws as soon as a role exits. */
  untilWorkerReady(program: Program, signal?: AbortSignal): Promise<void>;
  /** The reason for the latest exit of one of `program`'s roles. Undefined if none exited. */
  lastFailure(program: Program | undefined): string | undefined;
};

/** Environment variables that move the clock of a program and its children forward. */
function clockAhead(ms: number): Record<string, string> {
  const given = process.env["NODE_OPTIONS"] ?? "";
  return { NODE_OPTIONS: `${given} --import=${CLOCK_AHEAD}`.trim(), MYRIARCH_CLOCK_AHEAD_MS: String(ms) };
}
const CLOCK_AHEAD = new URL("../clock-ahead.ts", import.meta.url).href;

/** Long, because three Node.js processes must start on a machine that may be busy. */
const READY_MS = 180_000;

/** Writes the configuration; nothing is started yet. */
export async function prepareServer(options: ServerOptions): Promise<DemoServer> {
  const folder = join(options.dataDir, "server");
  const url = `http://127.0.0.1:${options.port}`;
  const keyFile = join(folder, "key");
  await keptSecret(keyFile);
  await keptSecret(options.webhookSecretFile);
  const urlFile = join(folder, "database-url");
  // Written at each start: the port may have changed.
  await writeFileWhole(urlFile, `${options.databaseUrl}\n`, 0o600);
  const configFile = join(folder, "server.yaml");
  await writeYaml(configFile, {
    mode: "development",
    server: { listen: `127.0.0.1:${options.port}`, publicUrl: url },
    secrets: { keyFile },
    gitops: {
      url: options.gitUrl,
      pollInterval: options.pollInterval ?? "1s",
      cloneDir: join(folder, "clone"),
      webhookSecretFile: options.webhookSecretFile,
    },
    artifacts: {
      sourceBaseUrl: pathToFileURL(options.mirror).href,
      trustedRootFile: options.trustedRootFile,
      stagingDir: join(folder, "staging"),
      // The depots stop right after the server, and the next start resumes replication.
      drainTimeout: "5s",
    },
    // examples/quickstart refers to these secrets. Its executors serve fleets that have no hosts in the demo.
    executors: {
      secrets: [
        { file: "awx-token", urlPrefixes: ["https://awx.example.com/"] },
        { env: "DEPLOY_HOOK_SECRET", urlPrefixes: ["https://deploy.example.com/"] },
      ],
    },
    depots: options.depots,
    database: { urlFile },
    temporal: temporalOf(options),
    telemetry: { metricsListen: `127.0.0.1:${options.metricsPort}` },
  });
  return {
    url,
    configFile,
    start: (aheadMs = 0, signal) =>
      startProgram({
        name: "myriarchd",
        script: programPath("myriarchd"),
        args: ["--config", configFile],
        dataDir: options.dataDir,
        readyMs: READY_MS,
        signal,
        failure: roleFailure,
        ...(aheadMs > 0 && { env: clockAhead(aheadMs) }),
      }),
    untilWorkerReady: async (program, signal) => {
      const wait = { withinMs: READY_MS, signal, failure: roleFailure };
      await untilLogged(program, (lines) => isWorkerReady(lines) || undefined, wait);
    },
    lastFailure: (program) => program && roleFailure(logTail(program, 200).split("\n")),
  };
}

/** The quickstart shows that automation can approve a wave by signal. */
const temporalOf = ({ temporalAddress, temporalUiUrl }: ServerOptions): object => ({
  address: temporalAddress,
  directControls: "all",
  ...(temporalUiUrl && { uiUrl: temporalUiUrl }),
});
