/** Finds the running collector's metrics endpoint and reads its counters. */
import { hostname, networkInterfaces } from "node:os";
import { inspect } from "node:util";
import { type TimedReading, isSameRun } from "../../domain/data-flow/meter.ts";
import {
  metricsEndpointOf,
  metricsSettingsOf,
  telemetrySettingsOf,
  type MetricsEndpoint,
} from "../../domain/data-flow/metrics-endpoint.ts";
import { parseMetrics } from "../../domain/data-flow/prometheus-text.ts";
import { DEFAULT_SAMPLING, logSamplingOf, type LogSampling } from "../../domain/data-flow/rejection-log.ts";
import type { UnavailableReason } from "../../domain/data-flow/summary.ts";
import { expandVariables, type Environment } from "../../domain/updater/collector-launch.ts";
import { runningId, type CollectorRuns } from "../../domain/updater/collector-runs.ts";
import { hasCounting, usedComponents } from "../../domain/collector/config.ts";
import type { Clock } from "../clock.ts";
import { readForeignFile } from "../disk/files.ts";
import { exists, isService, stampOf, type CollectorWatch } from "../host/collector-watch.ts";
import { listensOn } from "../host/ports.ts";
import { listProcesses } from "../host/processes.ts";
import type { HostProcess } from "../host/host-process.ts";
import { parseConfig } from "../install/collector-launch.ts";
import { RETRY_LIMITS, scrape, SCRAPE_LIMITS } from "./scrape.ts";
import { OfferSource, type Collector } from "./offer-source.ts";
import { fileReceiversOf, readsLines } from "../../domain/data-flow/components.ts";
import { queueSettingsOf, type QueueSettings } from "../../domain/data-flow/queue-settings.ts";

type Unavailable = { unavailable: UnavailableReason };
type Located = MetricsEndpoint & {
  sampling: LogSampling;
  collector: Collector;
  queues: QueueSettings;
  counts: boolean;
};

export type MetricsSource = {
  /** Changes whenever the supervisor rewrites the effective configuration. */
  configStamp(): string;
  /** The log sampling settings of the collector that the last `read` found. */
  logSampling(): LogSampling;
  read(): Promise<(TimedReading & { restarts: number }) | Unavailable>;
  /** Whether the process of the last reading has ended. */
  hasEnded(): boolean;
  /** Call every few seconds between the readings. */
  followFiles(): Promise<unknown>;
  /** True if no file has changed. It then replaces a call of `followFiles`. */
  confirmQuiet(): boolean;
};

export type MetricsSourceDeps = {
  effectiveConfig: string;
  isCollector: (it: HostProcess) => boolean;
  /** Undefined on Windows. */
  watch: CollectorWatch | undefined;
  /** The collector's environment. */
  environment: () => Promise<Environment>;
  clock: Clock;
};

export function createMetricsSource(deps: MetricsSourceDeps): MetricsSource {
  const { effectiveConfig, watch, clock } = deps;
  /** Finding the endpoint scans the process table, so it is done once for each process and configuration. */
  let known: { key: string; endpoint: Located | Unavailable } | undefined;
  let last: (TimedReading & { pid: number }) | undefined;
  let limits = SCRAPE_LIMITS;
  const offers = new OfferSource(clock);
  return {
    hasEnded: () => last !== undefined && !exists(last.pid),
    followFiles: () => offers.follow(),
    confirmQuiet: () => offers.confirmQuiet(),
    configStamp: () => stampOf(effectiveConfig),
    logSampling: () =>
      known !== undefined && "sampling" in known.endpoint ? known.endpoint.sampling : DEFAULT_SAMPLING,
    async read() {
      const runs = (await watch?.())?.runs;
      const key = keyOf(runs, deps);
      const endpoint = known?.key === key ? known.endpoint : await locate(deps);
      const fromMs = clock.monotonicMs();
      const scraped = "unavailable" in endpoint ? endpoint : await scrape(endpoint, limits);
      limits = "unavailable" in scraped && !("unavailable" in endpoint) ? RETRY_LIMITS : SCRAPE_LIMITS;
      const toMs = clock.monotonicMs();
      // The supervisor writes the next configuration while the collector still runs the previous one.
      const hasCounted =
        last?.mayCount === true && "collector" in endpoint && last.pid === endpoint.collector.process.pid;
      const mayCount = hasCounted || counts(endpoint);
      const reading = "unavailable" in scraped ? scraped : parseMetrics(scraped.text, queuesOf(endpoint), mayCount);
      known = "unavailable" in reading && reading.unavailable !== "disabled" ? undefined : { key, endpoint };
      if ("unavailable" in endpoint) return endpoint;
      if ("unavailable" in reading) return reading;
      const now = { ...reading, fromMs, toMs, mayCount, pid: endpoint.collector.process.pid };
      // A reload starts the collector's counters anew, but not the count of its lines.
      const hasReloaded = last?.pid === now.pid && !isSameRun(last, now);
      last = now;
      const { files, ...outside } = await offers.read(endpoint.collector);
      const offered = { ...reading.offered, ...outside, ...(files !== undefined && !hasReloaded && { files }) };
      return { ...reading, offered, fromMs, toMs, mayCount, restarts: runs?.crashesAtMs.length ?? 0 };
    },
  };
}

/** Reads only the counters, and leaves the state of a `MetricsSource` alone. They are undefined if they are unknown. */
export function createCounterReader(deps: MetricsSourceDeps): () => Promise<TimedReading | undefined> {
  let known: { key: string; endpoint: Located } | undefined;
  return async () => {
    const key = keyOf((await deps.watch?.())?.runs, deps);
    const endpoint = known?.key === key ? known.endpoint : await locate(deps);
    known = undefined;
    if ("unavailable" in endpoint) return undefined;
    const fromMs = deps.clock.monotonicMs();
    const scraped = await scrape(endpoint);
    const reading = "unavailable" in scraped ? scraped : parseMetrics(scraped.text, endpoint.queues, endpoint.counts);
    if ("unavailable" in reading) return undefined;
    known = { key, endpoint };
    return { ...reading, fromMs, toMs: deps.clock.monotonicMs() };
  };
}

const keyOf = (runs: CollectorRuns | undefined, { effectiveConfig }: MetricsSourceDeps): string =>
  `${runs && runningId(runs)} ${stampOf(effectiveConfig)}`;
const counts = (it: Located | Unavailable): boolean => "counts" in it && it.counts;
const queuesOf = (it: Located | Unavailable): QueueSettings | undefined => ("queues" in it ? it.queues : undefined);

async function locate(deps: MetricsSourceDeps): Promise<Located | Unavailable> {
  const collector = (await listProcesses()).find((it) => deps.isCollector(it) && isService(it));
  const file = await readForeignFile(deps.effectiveConfig);
  if (collector === undefined || file === undefined) return { unavailable: "unreachable" };
  const config = parseConfig(file.toString("utf8"));
  const settings = metricsSettingsOf(config, collector.args);
  const used = [settings, ...usedComponents(config).filter(({ id }) => readsLines(id))];
  const environment = inspect(used, { depth: 9 }).includes("${") ? await deps.environment() : {};
  const files = fileReceiversOf(config, (text) => expandVariables(text, environment));
  const endpoint = metricsEndpointOf(settings, {
    environment,
    ownAddresses: ownAddresses(),
    hostName: hostname(),
  });
  if ("unavailable" in endpoint) return endpoint;
  // Another process on that port, such as a second collector, would return the wrong metrics.
  if (process.platform === "linux" && !listensOn(collector, endpoint.port)) return { unavailable: "unreachable" };
  return {
    ...endpoint,
    queues: queueSettingsOf(config),
    counts: hasCounting(config),
    sampling: logSamplingOf(telemetrySettingsOf(config, collector.args)),
    collector: { process: collector, metricsPort: endpoint.port, files },
  };
}

function ownAddresses(): string[] {
  try {
    return Object.values(networkInterfaces()).flatMap((list = []) => list.map(({ address }) => address));
  } catch {
    return []; // a sandbox may deny the netlink socket; loopback still works
  }
}
