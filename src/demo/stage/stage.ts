/**
 * All parts of the quickstart: services, depots, server, Git remote, signed mirror and hosts. `openStage` starts them,
 * and `stop` stops them in reverse order. A second start resumes where the first one stopped.
 */
import { existsSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { openSigningAuthority } from "../signing/authority.ts";
import { openPool } from "../../store/database.ts";
import { migrate } from "../../store/migrate.ts";
import { registerDepot } from "../../store/depot/depots.ts";
import { buildDemoMirror } from "../host/archives.ts";
import { accepts } from "../../embedded/ports.ts";
import { programPath, startProgram, type Program } from "../../embedded/program.ts";
import { startServices, type Services, type ServicesOptions } from "../../embedded/services.ts";
import { together } from "../../embedded/together.ts";
import { openCredentials, type Credentials } from "./credentials.ts";
import { prepareDepots, type Depots } from "./depots.ts";
import { writeFileWhole } from "../../embedded/files.ts";
import {
  demoSoftware,
  FIRST_VERSION,
  opampOf,
  startRealHost,
  type RealHost,
  type RealHostOptions,
} from "./real-host.ts";
import { openDemoRepository, type DemoRepository } from "./repository.ts";
import { prepareServer, type DemoServer, type ServerOptions } from "./server.ts";
import { COUNTS_PORT_VARIABLE } from "../../domain/fleet/count-services.ts";

export type StageOptions = {
  dataDir: string;
  log: (line: string) => void;
  /** The number of simulated hosts, in addition to the two demo hosts. */
  simulated?: number;
  /** Where to read `DATABASE_URL` and `TEMPORAL_ADDRESS`. The default is the environment of this process. */
  env?: NodeJS.ProcessEnv;
  postgresMajor?: ServicesOptions["postgresMajor"];
  postgresSettings?: ServicesOptions["postgresSettings"];
  temporalSettings?: readonly string[];
  pollInterval?: ServerOptions["pollInterval"];
  /** Starts these hosts too, while the server's worker is still starting. */
  hosts?: HostOptions;
  /** Runs while PostgreSQL and Temporal start. The server starts only after it has finished. */
  beforeServer?: (signal: AbortSignal) => Promise<void>;
  /** Changes the server's configuration file before the server starts. */
  configureServer?: (configFile: string) => Promise<void>;
  /** Called when a startup step begins. */
  step?: (title: string) => void;
  /** Aborting ends the start-up: what was started is stopped, and the abort's reason is thrown. */
  signal?: AbortSignal;
};

export type Stage = {
  services: Services;
  credentials: Credentials;
  repository: DemoRepository;
  server: DemoServer;
  /** The processes by name. A restart replaces the entry. */
  programs: Map<string, Program>;
  depots: Depots;
  hosts: RealHost[];
  simulated: number;
  log: (line: string) => void;
  stop(): Promise<void>;
};

const SIMULATED = 60;
/** Long, because the server admits only a few hosts at a time. */
const SIMULATOR_READY_MS = 180_000;
const READY_MS_PER_HOST = 30;
const now = (): Date => new Date();

/** Starts everything up to the server, and `options.hosts`. On failure nothing keeps running. */
export async function openStage(options: StageOptions): Promise<Stage> {
  const { dataDir, log, simulated = SIMULATED, step = () => undefined, postgresMajor, signal } = options;
  const { env = process.env, postgresSettings = {}, temporalSettings = [] } = options;
  const wanted = { dataDir, log, env, postgresMajor, postgresSettings, temporalSettings };
  const programs = new Map<string, Program>();
  const hosts: RealHost[] = [];
  let services: Services | undefined;
  const stop = async (): Promise<void> => {
    await Promise.all([programs.get("sim")?.stop(), ...hosts.map((host) => host.updater.stop())]);
    await programs.get("myriarchd")?.stop();
    await Promise.all(Array.from(programs.values(), (program) => program.stop()));
    await services?.stop();
  };
  try {
    if (existsSync(join(dataDir, "standalone.json")))
      throw new Error(`${dataDir} is a standalone installation: set MYRIARCH_DATA to another folder`);
    step("Starting PostgreSQL and Temporal");
    await together(
      [
        async (it) => (services = await startServices({ ...wanted, signal: it })),
        async (it) => options.beforeServer?.(it),
      ],
      signal,
    );
    if (services === undefined) throw new Error("the services were not started");
    await checkOwnTemporal(services);
    step("Preparing the database, the signed demo releases and the Git repository");
    const stage: Stage = { ...(await prepare(services, options)), services, programs, hosts, simulated, log, stop };
    await options.configureServer?.(stage.server.configFile);
    step("Starting three depots and myriarchd");
    await together(
      [
        (it) => startServerAndHosts(stage, { ...options, step, signal: it }),
        ...stage.depots.nodes.map((node) => async (it: AbortSignal) => programs.set(node.nodeId, await node.start(it))),
      ],
      signal,
    );
    return stage;
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Fails early if the user's own Temporal is unreachable, because the server would wait for it forever. */
async function checkOwnTemporal({ temporalAddress, temporalUiUrl }: Services): Promise<void> {
  // Without a port the SDK chooses one.
  if (temporalUiUrl !== undefined || !/^[^/]+:\d+$/.test(temporalAddress)) return;
  await accepts(temporalAddress).catch((cause: unknown) => {
    throw new Error(`Temporal is unreachable at TEMPORAL_ADDRESS=${temporalAddress}`, { cause });
  });
}

/** Creates the files and database rows that the programs need. */
async function prepare(
  services: Services,
  { pollInterval }: StageOptions,
): Promise<Pick<Stage, "credentials" | "repository" | "depots" | "server">> {
  const { path, ports } = services.folder;
  const credentials = await firstCredentials(services, path);
  const authority = await openSigningAuthority(join(path, "authority"));
  const mirror = join(path, "mirror");
  await buildDemoMirror({ folder: mirror, authority });
  const repository = await openDemoRepository(join(path, "git"));
  const depots = await prepareDepots(path, ports);
  await registerDepots(services, depots);
  const server = await prepareServer({
    dataDir: path,
    port: await ports.take("server", 8080),
    metricsPort: await ports.take("metrics", 9464),
    databaseUrl: services.databaseUrl,
    temporalAddress: services.temporalAddress,
    temporalUiUrl: services.temporalUiUrl,
    gitUrl: repository.url,
    pollInterval,
    webhookSecretFile: join(path, "server", "webhook-secret"),
    mirror,
    trustedRootFile: authority.trustedRootFile,
    depots: { controlTokenFile: depots.controlTokenFile, readTokenFile: depots.readTokenFile },
  });
  await writeFileWhole(
    join(path, "cli.json"),
    `${JSON.stringify({ server: server.url, tokenFile: credentials.adminTokenFile })}\n`,
    0o600,
  );
  return { credentials, repository, depots, server };
}

/** Hosts need only the API, which is ready seconds before the worker. */
async function startServerAndHosts(stage: Stage, { hosts, step, signal }: StageOptions): Promise<void> {
  const server = await stage.server.start(0, signal);
  stage.programs.set("myriarchd", server);
  const tasks = [(it: AbortSignal) => stage.server.untilWorkerReady(server, it)];
  if (hosts !== undefined) {
    step?.(`Starting the demo hosts and ${stage.simulated} simulated hosts`);
    tasks.push((it) => startHosts(stage, hosts, it));
  }
  await together(tasks, signal);
}

/** Simulated traffic that matches the pipeline of the example repository. */
export const EXAMPLE_TRAFFIC = ["--traffic=steady", "--traffic-signal=metrics", "--traffic-exporter=debug"];

type HostTimeouts = { healthTimeout?: string | undefined; applyTimeout?: string | undefined };
export type HostOptions = HostTimeouts & { realHosts?: readonly string[]; simArgs?: readonly string[] };

/** Starts the demo hosts and the simulator; the simulator is ready when all of its hosts are connected. */
export async function startHosts(stage: Stage, options: HostOptions = {}, signal?: AbortSignal): Promise<void> {
  const { realHosts: names = demoHostNames(stage.services.folder.path), healthTimeout, applyTimeout } = options;
  await together(
    [
      ...names.map((name) => (it: AbortSignal) => startHost(stage, name, { signal: it, healthTimeout, applyTimeout })),
      async (it) => stage.programs.set("sim", await startSimulator(stage, options.simArgs ?? [], it)),
    ],
    signal,
  );
}

/** A data folder of release 0.1.0 keeps its hosts, which have other names. */
const demoHostNames = (dataDir: string): string[] =>
  existsSync(join(dataDir, "hosts", "real-1")) ? ["real-1", "real-2"] : ["demo-1", "demo-2"];

/**
 * A trade-off: the tour waits this long for its bad release to fail, and a good release must start within it on a busy
 * machine.
 */
const HEALTH_TIMEOUT = "20s";

type DemoHostOptions = Pick<RealHostOptions, "signal" | "env" | "updaterScript"> & HostTimeouts;

/** Starts a demo host, for the first time or again: with the same folder, ports and identity. */
export async function startHost(
  stage: Stage,
  name: string,
  { healthTimeout = HEALTH_TIMEOUT, applyTimeout, ...options }: DemoHostOptions = {},
): Promise<void> {
  const { path, ports } = stage.services.folder;
  const folder = join(path, "hosts", name);
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const collectorHealth = await ports.take(`${name}-collector`);
  const host = await startRealHost({
    name,
    folder,
    dataDir: path,
    serverUrl: stage.server.url,
    enrollmentTokenFile: stage.credentials.enrollmentTokenFile,
    trustedRootFile: join(path, "authority", "trusted_root.json"),
    ports: {
      supervisorHealth: await ports.take(`${name}-supervisor`),
      collectorHealth,
      collectorMetrics: await ports.take(`${name}-metrics`),
    },
    attributes: {
      "demo.host": "true",
      // The policy in a repository of release 0.1.0 selects its canary by this label.
      ...(name.startsWith("real-") && { "demo.real": "true" }),
      "demo.health_port": String(collectorHealth),
    },
    software: {
      ...demoSoftware(FIRST_VERSION),
      collectorArgs: ["--set=service.telemetry.metrics.level=basic"],
      healthTimeout,
      ...(applyTimeout !== undefined && { applyTimeout }),
    },
    env: { [COUNTS_PORT_VARIABLE]: String(await ports.take(`${name}-counts`)) },
    log: stage.log,
    ...options,
  });
  const others = stage.hosts.filter((one) => one.name !== name);
  stage.hosts.splice(0, Infinity, ...[...others, host].toSorted((a, b) => a.name.localeCompare(b.name, "en")));
}

const startSimulator = (stage: Stage, more: readonly string[], signal: AbortSignal): Promise<Program> =>
  startProgram({
    name: "sim",
    script: programPath("myriarch-sim"),
    args: [
      `--server=${opampOf(stage.server.url)}`,
      `--token-file=${stage.credentials.enrollmentTokenFile}`,
      `--hosts=${stage.simulated}`,
      `--state=${join(stage.services.folder.path, "sim.json")}`,
      ...more,
    ],
    readyMs: SIMULATOR_READY_MS + stage.simulated * READY_MS_PER_HOST,
    dataDir: stage.services.folder.path,
    signal,
  });

async function firstCredentials(services: Services, folder: string): Promise<Credentials> {
  const pool = openPool(services.databaseUrl, () => undefined, 2);
  try {
    await migrate(pool);
    return await openCredentials(pool, folder, now);
  } finally {
    await pool.end();
  }
}

async function registerDepots(services: Services, depots: Depots): Promise<void> {
  const pool = openPool(services.databaseUrl, () => undefined, 2);
  try {
    for (const { nodeId, controlUrl, readUrl } of depots.nodes)
      await registerDepot(pool, { nodeId, zone: "", controlUrl, readUrl });
  } finally {
    await pool.end();
  }
}
