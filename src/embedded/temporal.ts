/**
 * A real Temporal server with its Web UI on loopback (`temporal server start-dev` with a database file). A second server
 * on the same file would start without complaint, so one that still runs on our file is ended first, whatever its port.
 */
import { mkdir, statfs } from "node:fs/promises";
import { join } from "node:path";
import { Connection, isGrpcServiceError } from "@temporalio/client";
import { DIRECT } from "../temporal/direct.ts";
import { SEARCH_ATTRIBUTES } from "../temporal/messages.ts";
import { logTail, startChild, within, type Child, type StopStep } from "./child.ts";
import { accepts, type PortBook } from "./ports.ts";
import { endProcess, findProcesses } from "./processes.ts";
import { findMissingSearchAttributes, registerSearchAttributes, setRetention } from "../temporal/namespace.ts";
import { creatorOf, DAMAGE, databaseIn, prepareDatabase, setAsideDamaged } from "./temporal-file.ts";
import { ensureTemporal, knownFlags, type FoundProgram } from "./temporal-program.ts";

export type TemporalOptions = {
  dataDir: string;
  ports: PortBook;
  log: (line: string) => void;
  /** Further dynamic configuration, each as `key=JSON`. */
  settings?: readonly string[] | undefined;
  /** Disables Temporal's Web UI, which has no authentication. */
  headless?: boolean | undefined;
  /** The path below which the Web UI is served. Default: the root. */
  uiPath?: string | undefined;
  /** How long the histories of closed workflows are kept. Default: 90 days. */
  retentionMs?: number | undefined;
  /** Sets the histories aside if the version that wrote them cannot be installed. */
  anyVersion?: boolean | undefined;
  /** Aborts the start. */
  signal?: AbortSignal | undefined;
};
export type Temporal = {
  address: string;
  uiUrl: string | undefined;
  program: FoundProgram;
  child: Child;
  stop(): Promise<void>;
};

/** An idle server stops in about 1.4 s. SIGQUIT is not used, because it dumps all goroutines. */
const STOP: readonly StopStep[] = [
  { signal: "SIGINT", waitMs: 15_000 },
  { signal: "SIGKILL", waitMs: 5_000 },
];
/** Older versions lack some of these, and work without them. */
const NEWER_FLAGS = ["--disable-config-env", "--disable-config-file", "--ui-disable-news-fetch"];
const READY_MS = 60_000;
const PROBE_MS = 10_000;
/** gRPC's NOT_FOUND and RESOURCE_EXHAUSTED. */
const ANSWERS: ReadonlySet<number> = new Set([5, 8]);
const RETENTION_MS = 90 * 86_400_000;
/** The shortest retention that Temporal accepts. */
const MIN_RETENTION_MS = 3_600_000;
const NAMESPACE = "default";
/** The server polls its own queues at a capped rate; without these settings, each step in a sequence waits 50 ms. */
const POLL_RATES = ["transfer", "timer", "visibility"].map((queue) => `history.${queue}ProcessorMaxPollRPS=1000`);
const SETTINGS = [
  ...POLL_RATES,
  // Otherwise the server sends its cluster ID, platform and versions to Temporal Technologies every day.
  "frontend.enableServerVersionCheck=false",
  // By default no timer fires sooner than in one second, and a new namespace is unknown for up to two.
  'history.timerProcessorMaxTimeShift="100ms"',
  'system.namespaceCacheRefreshInterval="500ms"',
  // The development server would read the search attributes from its database for most requests: a sixth of its CPU.
  "system.forceSearchAttributesCacheRefreshOnRead=false",
];

/** Settings that save work. Only for a new data folder: an earlier run may have left tasks in the other partitions. */
export const LEAN_TEMPORAL = [
  // By default, each namespace gets four partitions per task queue, and a worker for schedules.
  "matching.numTaskqueueReadPartitions=1",
  "matching.numTaskqueueWritePartitions=1",
  "worker.perNamespaceWorkerCount=0",
  // The default since Temporal 1.32. A worker gets its activity in the answer to its workflow task, without a poll.
  "system.enableActivityEagerExecution=true",
  // Every task has a timeout, so a busy server reads its timers once per such interval. No timer fires sooner.
  'history.timerProcessorMaxTimeShift="250ms"',
];

/** Starts the server. Afterwards workflows can be started, search attributes exist, and the UI answers. */
export async function startTemporal(options: TemporalOptions): Promise<Temporal> {
  const folder = join(options.dataDir, "temporal");
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const database = databaseIn(folder);
  const find = (createdBy?: string): Promise<FoundProgram> =>
    ensureTemporal(options.log, process.env, options.signal, createdBy);
  const matching = find(await creatorOf(folder));
  const program = await (options.anyVersion === true ? matching.catch(() => find()) : matching);
  const settings = [...SETTINGS, ...(options.settings ?? [])].flatMap((setting) => ["--dynamic-config-value", setting]);
  const flags = [
    ...(await knownFlags(program, NEWER_FLAGS)),
    ...settings,
    ...(options.headless ? ["--headless"] : []),
    ...(options.uiPath === undefined ? [] : ["--ui-public-path", options.uiPath]),
  ];
  await endOrphans(database, options.log);
  await prepareDatabase(folder, program.version, options.log);
  for (let attempt = 1; ; attempt += 1) {
    options.signal?.throwIfAborted();
    const [port, uiPort] = [await options.ports.take("temporal"), await options.ports.take("temporal-ui")];
    const child = await startServer(program.path, flags, folder, database, port, uiPort, options.dataDir);
    try {
      const address = `127.0.0.1:${port}`;
      const uiUrl = options.headless ? undefined : `http://127.0.0.1:${uiPort}${options.uiPath ?? ""}`;
      await untilServes(address, uiUrl, child, options);
      return { address, uiUrl, program, child, stop: async () => void (await child.stop()) };
    } catch (error) {
      // Read the full log, because a long stack trace may follow the cause.
      const said = logTail(child, Infinity);
      await child.stop();
      // A full disk may have no room for the log line that would say so.
      const { bavail, bsize } = await statfs(folder);
      if (bavail * bsize < 1024 ** 2)
        throw new Error(`the disk of ${folder} is full. Free some space`, { cause: error });
      // A first start that was killed leaves a sound file with only some of the tables.
      if (attempt === 1 && DAMAGE.test(said)) {
        await setAsideDamaged(folder, options.log);
        continue;
      }
      if (attempt >= 3 || !/address already in use|can't set (ui )?port/i.test(said)) throw withOrigin(error, program);
      await options.ports.forget("temporal");
      await options.ports.forget("temporal-ui");
    }
  }
}

/** Names the binary that failed, which matters most if it is not a pinned one. */
const withOrigin = (cause: unknown, { path, version, source }: FoundProgram): Error =>
  new Error(`cannot start ${path} (${version}, from ${source}; set MYRIARCH_TEMPORAL_BIN to use another binary)`, {
    cause,
  });

function startServer(
  command: string,
  flags: readonly string[],
  folder: string,
  database: string,
  port: number,
  uiPort: number,
  dataDir: string,
): Promise<Child> {
  return startChild({
    name: "temporal",
    command,
    args: [
      ["server", "start-dev", ...flags, "--log-level", "warn"],
      ["--ip", "127.0.0.1", "--port", String(port)],
      ["--ui-ip", "127.0.0.1", "--ui-port", String(uiPort)],
      ["--db-filename", database, "--sqlite-pragma", "journal_mode=WAL", "--sqlite-pragma", "synchronous=NORMAL"],
      SEARCH_ATTRIBUTES.flatMap((name) => ["--search-attribute", `${name}=Keyword`]),
    ].flat(),
    // HOME inside our folder: the program writes nothing elsewhere and reads nobody's settings.
    // GOGC: fewer garbage collections trade some memory for CPU.
    env: { PATH: process.env["PATH"], HOME: folder, TZ: "UTC", GOGC: "400", GOMAXPROCS: process.env["GOMAXPROCS"] },
    cwd: folder,
    logFile: join(dataDir, "logs", "temporal.log"),
    stopSteps: STOP,
  });
}

async function endOrphans(database: string, log: (line: string) => void): Promise<void> {
  for (const orphan of findProcesses((args) => args.includes("start-dev") && args.includes(database))) {
    log(`stopping Temporal (process ${orphan.pid}), left over from a run that was killed`);
    await endProcess(orphan, STOP);
  }
}

async function untilServes(
  address: string,
  uiUrl: string | undefined,
  child: Child,
  { signal, retentionMs = RETENTION_MS }: TemporalOptions,
): Promise<void> {
  const deadline = performance.now() + READY_MS;
  for (;;) {
    signal?.throwIfAborted();
    const failure = await prepareNamespace(address, uiUrl, retentionMs);
    if (failure === undefined) return;
    if (child.exit() !== undefined || performance.now() > deadline)
      throw new Error(`Temporal is not responding (${failure.message}). Last log lines:\n${logTail(child)}`);
    await within(child.exited, 100);
  }
}

/** Prepares the namespace, and returns the first problem, if any. */
async function prepareNamespace(
  address: string,
  uiUrl: string | undefined,
  retentionMs: number,
): Promise<Error | undefined> {
  try {
    // After a refused connection gRPC waits a second before it tries again.
    await accepts(address);
    const connection = await Connection.connect({ ...DIRECT, address, connectTimeout: 2_000 });
    try {
      await setRetention(connection, NAMESPACE, Math.max(retentionMs, MIN_RETENTION_MS));
      await registerSearchAttributes(connection, NAMESPACE);
      const [absent] = await findMissingSearchAttributes(connection, NAMESPACE);
      if (absent !== undefined) return new Error(`the search attribute ${absent} is not usable yet`);
    } finally {
      await connection.close();
    }
    if (uiUrl === undefined) return undefined;
    const page = await fetch(uiUrl, { signal: AbortSignal.timeout(5_000) });
    await page.body?.cancel();
    return page.ok ? undefined : new Error(`Web UI returned HTTP ${page.status}`);
  } catch (error) {
    return error as Error;
  }
}

/** Asks for a workflow that does not exist. Unlike a health check, that needs the history service and the file. */
export async function temporalAnswers({ address }: Pick<Temporal, "address">): Promise<boolean> {
  const connection = Connection.lazy({ ...DIRECT, address, interceptors: [] });
  const request = { namespace: NAMESPACE, execution: { workflowId: "liveness-probe" } };
  try {
    await connection.withDeadline(Date.now() + PROBE_MS, () =>
      connection.workflowService.describeWorkflowExecution(request),
    );
    return true;
  } catch (error) {
    return isGrpcServiceError(error) && ANSWERS.has(error.code);
  } finally {
    await connection.close();
  }
}
