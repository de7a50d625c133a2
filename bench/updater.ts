/** The updater's executable on one host: the collector's downtime in an update against a manual restart, and its cost at rest. */
import { execFileSync, spawn } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { once } from "node:events";
import { appendFileSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { loadavg } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parse, parseDocument, stringify } from "yaml";
import { demoBinary, runningPlatform, writeDemoBinary } from "../src/demo/host/binary.ts";
import { BRAND } from "../src/domain/brand.ts";
import { withCounting } from "../src/domain/data-flow/services/render.ts";
import { reportIn } from "../src/protocol/data-flow.ts";
import { diagnosticsIn, diagnosticsMessage } from "../src/protocol/diagnostics.ts";
import { lowPort } from "../test/support/low-port.ts";
import type * as Executables from "../test/support/processes/executable.ts";
import { absentNotifyTool, openNotifySocket } from "../test/support/fakes/notify-socket.ts";
import {
  BINARY,
  makeArchive,
  openTestAuthority,
  removeAuthority,
  serveArchives,
} from "../test/support/worlds/updater-host.ts";
import { demoArchive, ProcessHost } from "../test/support/processes/updater-process.ts";
import { atMost, median, withoutTarget, type Figure } from "./report.ts";
import { eventually } from "../test/support/eventually.ts";

const ROUNDS = 3;
const LONGER_S = 1;
const REST_MIB = 80;
const REST_CPU_PERCENT = 0.2;
const LINES_CPU_PERCENT = 2;
const LINES_PER_SECOND = 100_000;
const PROBE_MS = 10;
const SETTLE_MS = 5_000;
/** Covers the garbage collections and the more frequent checks that follow a start. */
const START_MS = 30_000;
const REST_MS = 60_000;
const IDLE_MS = 3 * REST_MS;
/** About the size of an archive of otelcol-contrib. What an update leaves in memory depends on it. */
const ARCHIVE_MIB = 90;

type Settings = {
  supervisor: { command: string[]; stateReadInterval: string; environmentFile?: string };
  collector: { healthUrl: string };
};
const say = (figure: Figure): void => console.log(JSON.stringify(figure));
const seconds = (values: readonly number[]): string => values.map((value) => `${value.toFixed(2)} s`).join(", ");
const settingsOf = (host: ProcessHost): Settings => parse(readFileSync(host.config, "utf8")) as Settings;

const releaseRoot = process.env["BENCH_RELEASE_ROOT"];
const builder = join(releaseRoot ?? dirname(import.meta.dirname), "test/support/processes/executable.ts");
const { sharedExecutable } = (await import(builder)) as typeof Executables;
const executable = await sharedExecutable();
const authority = await openTestAuthority();
const releases = await Promise.all(
  Array.from({ length: ROUNDS }, async (_, round) => await demoArchive(authority, `0.161.${round}`)),
);
const large = await makeArchive(authority, "0.162.0", [
  { name: "padding", content: randomBytes(ARCHIVE_MIB * 1024 ** 2), mode: 0o644 },
  { name: BINARY, content: await demoBinary({ version: "0.162.0" }, runningPlatform()), mode: 0o755 },
]);
const archives = await serveArchives([...releases, large]);
try {
  await compareDowntime();
  for (const measure of [measureRest, measureLines]) for (const figure of await measure()) say(figure);
  console.log(`Load average: ${loadavg()[0]?.toFixed(1)}.`);
} finally {
  await archives.close();
  removeAuthority(authority);
}

async function newHost(): Promise<ProcessHost> {
  const host = await ProcessHost.create(archives, authority);
  const settings = settingsOf(host);
  // The demo collector needs `node` on its PATH. Background work uses its default settings, for realistic idle cost.
  const environmentFile = join(host.root, "supervisor.env");
  writeFileSync(environmentFile, `PATH=${dirname(process.execPath)}:/usr/bin:/bin\n`);
  const supervisor = { ...settings.supervisor, environmentFile, stateReadInterval: "60s" };
  writeFileSync(host.config, stringify({ ...settings, supervisor, diagnostics: { logs: true } }), { mode: 0o600 });
  host.command = [executable, "run", "--config", host.config];
  return host;
}

async function compareDowntime(): Promise<void> {
  const [updated, byHand] = [await newHost(), await newHost()];
  const ours: number[] = [];
  const others: number[] = [];
  try {
    await updated.start();
    await updated.opamp.until("collector", () => updated.reportedVersion === "0.160.0");
    let supervisor = await startByHand(byHand);
    for (const release of releases) {
      ours.push(
        await downtimeS(updated, async () => {
          updated.offer(release);
          await updated.attemptEnds("succeeded", release.version);
        }),
      );
      others.push(
        await downtimeS(byHand, async () => {
          await writeDemoBinary(join(byHand.installDir, "versions", release.version, BINARY), release.version);
          await stopByHand(supervisor);
          const current = join(byHand.installDir, "current");
          rmSync(current);
          symlinkSync(join("versions", release.version), current);
          supervisor = await startByHand(byHand);
        }),
      );
    }
    await stopByHand(supervisor);
    const more = median(ours) - median(others);
    console.log(
      `Collector downtime in an update ${seconds(ours)}, by hand ${seconds(others)} (medians of ${ROUNDS} rounds in turn: ` +
        `${median(ours).toFixed(2)} and ${median(others).toFixed(2)} s). Demo supervisor and collector, manager process.`,
    );
    say(atMost("collector downtime beyond a manual restart", more, LONGER_S, "s"));
  } finally {
    await updated.destroy();
    await byHand.destroy();
  }
}

type Supervisor = ReturnType<typeof spawn>;

async function startByHand(host: ProcessHost): Promise<Supervisor> {
  const [program = "", ...args] = settingsOf(host).supervisor.command;
  const child = spawn(program, args, { stdio: "ignore" });
  await once(child, "spawn");
  while (!(await answers(host))) await delay(PROBE_MS); // a manual restart also waits for health
  return child;
}

async function stopByHand(child: Supervisor): Promise<void> {
  const exited = once(child, "exit");
  child.kill("SIGINT");
  await exited;
}

/** Seconds from the collector's last healthy response before `work` stopped it, to its first one afterward. */
async function downtimeS(host: ProcessHost, work: () => Promise<void>): Promise<number> {
  while (!(await answers(host))) await delay(PROBE_MS);
  const done = work();
  let last = performance.now();
  for (let at = last; await answers(host); at = performance.now()) {
    last = at;
    await delay(PROBE_MS);
  }
  while (!(await answers(host))) await delay(PROBE_MS);
  const back = performance.now();
  await done;
  return (back - last) / 1_000;
}

async function answers(host: ProcessHost): Promise<boolean> {
  return await new Promise((resolve) => {
    const request = get(settingsOf(host).collector.healthUrl, { agent: false }, (response) => {
      response.resume();
      response.once("end", () => resolve(response.statusCode === 200));
    });
    request.once("error", () => resolve(false));
  });
}

/** Idle memory and CPU of a connected updater after its start, and its idle memory after an update. */
async function measureRest(): Promise<Figure[]> {
  const host = await newHost();
  await enableMetrics(host);
  // The demo collector makes up no data for `nop`.
  addLogFile(host, ["nop", "file_log"]);
  await countServices(host);
  // Drop the executable from the page cache, as on a real host. Freshly written pages count toward RSS in larger
  // chunks.
  execFileSync("dd", [`of=${executable}`, "oflag=nocache", "conv=notrunc,fdatasync", "count=0", "status=none"]);
  const listening = absentNotifyTool() === undefined ? await openNotifySocket() : undefined;
  try {
    host.env = { ...process.env, ...serviceEnvironment(), NOTIFY_SOCKET: listening?.path, WATCHDOG_USEC: "180000000" };
    await host.start();
    await host.opamp.until("collector", () => host.reportedVersion === "0.160.0");
    await acceptFlowReports(host);
    await delay(SETTLE_MS);
    const memory = atMost("idle memory, executable", rssMib(pidOf(host)), REST_MIB, "MiB");
    await delay(START_MS);
    const before = cpuSeconds(pidOf(host));
    await delay(IDLE_MS);
    const percent = ((cpuSeconds(pidOf(host)) - before) / (IDLE_MS / 1_000)) * 100;
    const cpu = atMost("idle CPU, executable", percent, REST_CPU_PERCENT, "% of a core");
    if (releaseRoot === undefined) await host.opamp.until("all counts", () => host.opamp.messages.some(hasAllCounts));
    host.offer(large);
    await host.attemptEnds("succeeded", large.version);
    await delay(SETTLE_MS);
    return [memory, cpu, atMost("idle memory after an update, executable", rssMib(pidOf(host)), REST_MIB, "MiB")];
  } finally {
    listening?.close();
    await host.destroy();
  }
}

function hasAllCounts(message: Parameters<typeof reportIn>[0]): boolean {
  const it = reportIn(message);
  return (
    it !== undefined && "run" in it && [it.offered?.files, it.offered?.ports, it.complaints, it.services].every(Boolean)
  );
}

/** What counting the lines of a busy log file adds to the updater's CPU time. */
async function measureLines(): Promise<Figure[]> {
  const host = await newHost();
  await enableMetrics(host);
  const log = addLogFile(host, ["file_log"]);
  await countServices(host);
  const second = Buffer.from(`${"x".repeat(99)}\n`.repeat(LINES_PER_SECOND));
  const percentWhile = async (write: () => void): Promise<number> => {
    const [before, startMs] = [cpuSeconds(pidOf(host)), performance.now()];
    for (let ms = 1_000; ms <= REST_MS; ms += 1_000) {
      write();
      await delay(startMs + ms - performance.now());
    }
    return ((cpuSeconds(pidOf(host)) - before) / (REST_MS / 1_000)) * 100;
  };
  const counted = (): number =>
    host.opamp.messages
      .map(reportIn)
      .reduce((sum, it) => sum + ((it && "run" in it && it.offered?.files?.lines) || 0), 0);
  try {
    host.env = { ...process.env, ...serviceEnvironment() };
    await host.start();
    await host.opamp.until("collector", () => host.reportedVersion === "0.160.0");
    await acceptFlowReports(host);
    await delay(START_MS);
    const quiet = await percentWhile(() => undefined);
    const busy = await percentWhile(() => appendFileSync(log, second));
    const memory = rssMib(pidOf(host));
    await eventually("every line is reported", () => counted() === (LINES_PER_SECOND * REST_MS) / 1_000, 2 * REST_MS);
    return [
      withoutTarget(atMost("CPU while counts by service arrive", quiet, 0, "% of a core")),
      atMost("CPU for 10 MB of logs a second", busy - quiet, LINES_CPU_PERCENT, "% of a core"),
      atMost("memory while it counts those", memory, REST_MIB, "MiB"),
    ];
  } finally {
    await host.destroy();
  }
}

function addLogFile(host: ProcessHost, receivers: readonly string[]): string {
  const [log, preload] = [join(host.root, "app.log"), join(host.root, "read-log.cjs")];
  writeFileSync(log, "");
  // The demo collector reads no files, so it only keeps this one open.
  writeFileSync(preload, `require("node:fs").openSync(${JSON.stringify(log)}, "r");`);
  appendFileSync(join(host.root, "supervisor.env"), `NODE_OPTIONS=--require=${preload}\n`);
  setIn(join(host.root, "base.yaml"), ["receivers", "file_log"], { include: [log] });
  // The updater counts lines only for a receiver that a pipeline uses.
  setIn(join(host.root, "base.yaml"), ["service", "pipelines", "logs"], {
    receivers,
    exporters: ["debug"],
  });
  return log;
}

async function countServices({ root }: ProcessHost): Promise<void> {
  const [file, port] = [join(root, "base.yaml"), await lowPort()];
  const config: unknown = parse(readFileSync(file, "utf8"));
  writeFileSync(file, stringify(withCounting(config, { attributes: [], endpoint: `http://127.0.0.1:${port}` })));
}

function setIn(file: string, path: readonly string[], value: unknown): void {
  const document = parseDocument(readFileSync(file, "utf8"));
  document.setIn(path, value);
  writeFileSync(file, document.toString());
}

async function enableMetrics({ root }: ProcessHost): Promise<void> {
  const prometheus = { host: "127.0.0.1", port: await lowPort() };
  setIn(
    join(root, "base.yaml"),
    ["service", "telemetry", "metrics", "readers"],
    [{ pull: { exporter: { prometheus } } }],
  );
  setIn(join(root, "supervisor.yaml"), ["agent", "args"], ["--set=service.telemetry.metrics.level=basic"]);
}

/**
 * An updater scrapes its collector only for a server that announces the capability. This also requests the logs once.
 */
async function acceptFlowReports(host: ProcessHost): Promise<void> {
  const { opamp } = host;
  while (!(await answers(host))) await delay(PROBE_MS);
  await opamp.until("the updater", () => opamp.stateOf(true).instanceUid !== undefined);
  opamp.send(opamp.stateOf(true).instanceUid ?? "", {
    customCapabilities: [BRAND.dataFlow.capability, BRAND.diagnosticsCapability],
    customMessage: diagnosticsMessage("request", { id: randomUUID(), request: { kind: "logs", lines: 500 } }),
  });
  await opamp.until("log lines", () =>
    opamp.messages.some((it) => diagnosticsIn(it, "response")?.response.kind === "logs"),
  );
  await opamp.until("a flow report", () => opamp.messages.some((message) => "run" in (reportIn(message) ?? {})));
}

/** The environment variables that the systemd unit sets for the updater. */
function serviceEnvironment(): Record<string, string> {
  const unit = readFileSync(join(import.meta.dirname, "../deploy/systemd/myriarch-updater.service"), "utf8");
  return Object.fromEntries([...unit.matchAll(/^Environment=(\w+)=(.*)$/gm)].map(([, name, value]) => [name, value]));
}

function pidOf(host: ProcessHost): number {
  return (JSON.parse(readFileSync(join(host.stateDir, "lock"), "utf8")) as { pid: number }).pid;
}

function rssMib(pid: number): number {
  return Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) / 1_024;
}

/** CPU seconds of a process and its exited children. Only those of the children are in ticks of 10 ms. */
function cpuSeconds(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const nanos = readdirSync(`/proc/${pid}/task`).map((id) =>
    Number.parseInt(readFileSync(`/proc/${pid}/task/${id}/schedstat`, "utf8"), 10),
  );
  return nanos.reduce((a, b) => a + b) / 1e9 + (Number(fields[13]) + Number(fields[14])) / 100;
}
