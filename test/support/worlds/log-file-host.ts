/** A real collector that reads log files into a small queue on disk, and the updater's guard of its positions. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, mkdtempSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import type { TestContext } from "vitest";
import { parse } from "yaml";
import { measure, type TimedReading } from "../../../src/domain/data-flow/meter.ts";
import { compileTemplate } from "../../../src/domain/fleet/template.ts";
import { NO_RUNS } from "../../../src/domain/updater/collector-runs.ts";
import { rewindableReaders } from "../../../src/domain/updater/log-positions.ts";
import { freePort } from "../../../src/embedded/ports.ts";
import { systemFiles } from "../../../src/updater/disk/files.ts";
import { systemClock as clock } from "../../../src/updater/clock.ts";
import { createCounterReader } from "../../../src/updater/data-flow/metrics-source.ts";
import { createCollectorWatch, type CollectorWatch } from "../../../src/updater/host/collector-watch.ts";
import { descriptorsOf } from "../../../src/updater/host/ports.ts";
import { findOpen, pinStateOf } from "../../../src/updater/queues/position-file.ts";
import { PositionGuard } from "../../../src/updater/queues/position-guard.ts";
import { GAP_MS } from "../../../src/updater/queues/skipped-lines.ts";
import { eventually } from "../eventually.ts";
import { buildPipelineCollector } from "../processes/go-peers.ts";
import { metricsArgs } from "../processes/peers.ts";

export const PATIENT = { timeout: 90_000 };
export const POSITIONS = "receiver_filelog_shop~002Fapi";
export const lines = (from: number, to: number) =>
  Array.from({ length: to - from }, (_, n) => `<${from + n}>\n`).join("");
const retry_on_failure = { enabled: true, initial_interval: "50ms", max_interval: "200ms", max_elapsed_time: "0s" };

const { fragments } = parse(readFileSync("examples/starter/blueprints/base.yaml", "utf8")).spec;
const { include } = fragments.find(({ name }: { name: string }) => name === "log-files").config.receivers.file_log;

type Export = { resourceLogs: { scopeLogs: { logRecords: { body: { stringValue: string } }[] }[] }[] };
const linesIn = ({ resourceLogs }: Export) =>
  resourceLogs.flatMap((it) =>
    it.scopeLogs.flatMap(({ logRecords }) => logRecords.map(({ body }) => body.stringValue)),
  );

async function startBackend(test: TestContext) {
  const backend = { isUp: true, lines: [] as string[], endpoint: "" };
  const server = createServer((request, response) => {
    const answer = (body: string) => {
      if (backend.isUp) backend.lines.push(...linesIn(JSON.parse(body)));
      response.writeHead(backend.isUp ? 200 : 503).end();
    };
    text(request).then(answer, () => response.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  test.onTestFinished(() => void server.close());
  backend.endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return backend;
}

const configOf = (folder: string, endpoint: string, receiver: object) => ({
  extensions: { file_storage: { directory: join(folder, "storage"), create_directory: true } },
  receivers: {
    "file_log/shop/api": {
      include: compileTemplate(include).render({ parameters: { logFiles: [join(folder, "app.log")] } }),
      compression: "auto",
      storage: "file_storage",
      start_at: "beginning",
      retry_on_failure,
      ...receiver,
    },
  },
  exporters: {
    otlp_http: {
      endpoint,
      compression: "none",
      // In Protobuf, the bytes of a timestamp can spell a line.
      encoding: "json",
      retry_on_failure,
      sending_queue: { storage: "file_storage", sizer: "items", queue_size: 500 },
    },
  },
  service: {
    extensions: ["file_storage"],
    pipelines: { logs: { receivers: ["file_log/shop/api"], exporters: ["otlp_http"] } },
  },
});

export async function startHost(test: TestContext, receiver: object = {}) {
  const [folder, backend] = [mkdtempSync(join(tmpdir(), "myriarch positions-")), await startBackend(test)];
  const [effectiveConfig, config] = [join(folder, "config.yaml"), configOf(folder, backend.endpoint, receiver)];
  writeFileSync(effectiveConfig, JSON.stringify(config));
  const command = [await buildPipelineCollector("0.164.1"), "--config", effectiveConfig];
  const isCollector = ({ args }: { args: readonly string[] }) => args.includes(effectiveConfig) && !args.includes("-c");
  const watch = createCollectorWatch({ effectiveConfig, isCollector, clock });
  const readCounters = createCounterReader({
    effectiveConfig,
    isCollector,
    watch,
    clock,
    environment: async () => ({}),
  });
  let [parent, pid]: [ChildProcess?, number?] = [];
  const start = async () => {
    // The updater ignores its own children.
    parent = spawn("sh", ["-c", '"$@"; exit', "sh", ...command, ...metricsArgs(await freePort())], { stdio: "ignore" });
    await eventually("the collector runs", readCounters);
    pid = Number.parseInt((await watch()).runs.run?.id ?? "");
  };
  const stop = async (signal: NodeJS.Signals) => {
    if (parent?.exitCode === null && pid && process.kill(pid, signal)) await once(parent, "exit");
  };
  const restart = (signal: NodeJS.Signals = "SIGINT") => stop(signal).then(start);
  const savedMs = () => statSync(join(folder, "storage", POSITIONS)).mtimeMs;
  test.onTestFinished(() => stop("SIGKILL").then(() => rmSync(folder, { recursive: true })));
  await start();
  const pinState = () => {
    const file = findOpen(descriptorsOf(pid ?? 0), POSITIONS);
    return file && pinStateOf(file);
  };
  return {
    backend,
    folder,
    write: (from: number, to: number) => appendFileSync(join(folder, "app.log"), lines(from, to)),
    restart,
    start,
    stop,
    savedMs,
    refuses: () => test.expect.poll(async () => (await readCounters())?.lineQueues?.[0]?.refused, PATIENT).toBeTruthy(),
    drains: () => test.expect.poll(async () => (await readCounters())?.exporters[0]?.queueSize, PATIENT).toBe(0),
    /** For longer than a restart takes. */
    runsAlone: () => eventually("an uptime", async () => ((await readCounters())?.uptimeMs ?? 0) > GAP_MS + 2_000),
    is: (state: string) => test.expect.poll(pinState, PATIENT).toBe(state),
    /** The receiver saves after each poll. */
    async polls(count: number) {
      const saves = new Set<number>();
      const note = () => saves.add(savedMs()).size;
      await test.expect.poll(note, PATIENT).toBeGreaterThan(count);
    },
    delivers: (count: number) => test.expect.poll(() => new Set(backend.lines).size, PATIENT).toBe(count),
    /** Writes an archive in one step. It may replace a plain file. */
    compress(name: string, content: string, replaced?: string) {
      writeFileSync(join(folder, "partial"), gzipSync(content));
      if (replaced !== undefined) rmSync(join(folder, replaced));
      renameSync(join(folder, "partial"), join(folder, name));
    },
    startGuard: (faults: Partial<Faults> = {}) =>
      startGuard(test, { folder, config, watch, readCounters, restart, savedMs }, faults),
  };
}

/** They can be changed while the guard runs. `refusal`: why the collector is not restarted. */
export type Faults = { aheadMs: number; hasNoMetrics: boolean; holdsData: boolean; refusal: string | undefined };
type Guarded = {
  folder: string;
  config: object;
  watch: CollectorWatch;
  readCounters: () => Promise<TimedReading | undefined>;
  restart: () => Promise<void>;
  savedMs: () => number;
};

function startGuard(test: TestContext, host: Guarded, initial: Partial<Faults>) {
  const faults: Faults = { aheadMs: 0, hasNoMetrics: false, holdsData: false, refusal: undefined, ...initial };
  const warnings: object[] = [];
  const log = { info: () => undefined, warn: (fields: object) => void warnings.push(fields), error: console.error };
  let [restarts, isSuspended] = [0, false];
  let frozenAt: bigint | undefined;
  const guard = new PositionGuard({
    clock: {
      ...clock,
      nowNanos: () => frozenAt ?? clock.nowNanos(),
      monotonicMs: () => clock.monotonicMs() + faults.aheadMs,
    },
    log,
    folder: { folder: host.folder, files: systemFiles, log },
    watch: async () => (isSuspended ? { runs: NO_RUNS, present: false } : await host.watch()),
    readCounters: async () => (faults.hasNoMetrics ? undefined : await host.readCounters()),
    launch: async () => ({ args: [], uid: undefined, gid: undefined, environment: {} }),
    mayRestart: async () => !faults.holdsData,
  });
  const restart = async () => {
    if (faults.refusal === undefined) await host.restart().then(() => (restarts += 1));
    return faults.refusal;
  };
  const ending = new AbortController();
  const noteConfig = () => guard.noteReaders(rewindableReaders(host.config));
  const loaded = guard.load().then(noteConfig);
  const running = loaded.then(() => guard.run(ending.signal, restart));
  const end = () => (ending.abort(), running);
  test.onTestFinished(end);
  const check = () => loaded.then(() => guard.prepareStop());
  const findsSkip = () => eventually("a skip", () => check().then(() => warnings.some((it) => "file" in it)));
  const report = async (isDelaying = false) => {
    await loaded;
    const summary = await eventually("a summary", async () => {
      const reading = await host.readCounters();
      return reading && measure(undefined, reading, { newRun: "a", minWindowMs: 0 }).summary;
    });
    const exporters = summary.exporters.map((it) => (isDelaying ? { ...it, delaysLines: true as const } : it));
    return await guard.mark({ ...summary, exporters, restarts: 0 });
  };
  return {
    check,
    end,
    /** Ends the guard, and undoes what it writes at a stop. */
    async crash() {
      await check();
      const path = join(host.folder, "positions.json");
      const left = readFileSync(path);
      await end();
      writeFileSync(path, left);
    },
    faults,
    warnings,
    findsSkip,
    noteConfig,
    restarts: () => restarts,
    /** Skips the updater's wait. */
    async restartsCollector() {
      await findsSkip();
      faults.aheadMs += 30_000;
      await eventually("the second restart", () => restarts > 0);
    },
    /** A save counts as safe a second after it was written. */
    async seesSafeSave() {
      for (let checks = 0; checks < 2; checks += 1) {
        const dueMs = Date.now() + 1_000;
        await eventually("a later save", () => host.savedMs() > dueMs);
        await check();
      }
    },
    /** Hides the collector from the guard, like the moments between two checks. Returns the function that ends this. */
    async suspend() {
      isSuspended = true;
      await check();
      return () => void (isSuspended = false);
    },
    /** Like `suspend`, but the guard's wall clock stands still too, as in a frozen process. */
    async freeze() {
      isSuspended = true;
      await check();
      frozenAt = clock.nowNanos();
      return () => void ([isSuspended, frozenAt] = [false, undefined]);
    },
    /** Whether the collector's next report says that the one before it may have skipped lines. */
    reportsSkipped: async () => (await report()).exporters.some((it) => it.skippedLines),
    /** When the collectors after those restarts started. */
    reportedStarts: async () => ((await report()).skipAgesMs ?? []).map((it) => Date.now() - it),
    reportsKept: async () => (await report(true)).exporters.some((it) => it.keepsLines),
    reportsRepeated: async () => (await report()).repeatedRuns !== undefined,
  };
}
