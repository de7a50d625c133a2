/** Every configured or adopted host receives even traffic, and reports its flow as its updater would. */
import type { FlowSummary } from "../../../src/domain/data-flow/summary.ts";
import type { Pool } from "../../../src/store/database.ts";
import { storeFlowReports, type ReceivedFlow } from "../../../src/store/data-flow/flow-reports.ts";
import type { Host } from "./hosts.ts";
import { isLossy } from "./repository.ts";

const WINDOW_MS = 30_000;
const SPANS_PER_WINDOW = 3_000;
/** After a long wait, only its last minutes are reported. They are enough for a baseline and for a verdict. */
const MOST_WINDOWS = 8;

const latest = new WeakMap<Host, FlowSummary[]>();

/** In its last two reports, all exports of the running collector have failed. */
export const isSeenLosing = (host: Host): boolean =>
  host.isConnected &&
  latest
    .get(host)
    ?.filter(
      ({ run, exporters }) => run === String(host.startedMs) && exporters.some((it) => it.sent === 0 && it.failed > 0),
    ).length === 2;

/** Reports the windows between these two times in which each collector ran. Returns the hosts that reported. */
export async function reportFlow(pool: Pool, hosts: readonly Host[], fromMs: number, toMs: number): Promise<Host[]> {
  const reporting = hosts.filter(
    ({ isConnected, config, isAdopted }) => isConnected && (config !== null || isAdopted === true),
  );
  const windows = Math.min(MOST_WINDOWS, Math.floor((toMs - fromMs) / WINDOW_MS));
  const reports: ReceivedFlow[] = [];
  for (let atMs = toMs - (windows - 1) * WINDOW_MS; atMs <= toMs; atMs += WINDOW_MS)
    for (const host of reporting) {
      const report = { ...summaryOf(host, atMs), ...host.reports?.() };
      latest.set(host, [...(latest.get(host) ?? []).slice(-1), report]);
      reports.push({ host: host.uid, atMs, report });
    }
  await storeFlowReports(pool, reports);
  return windows === 0 ? [] : reporting;
}

function summaryOf({ config, startedMs, losesWith, isIdle, isQueueing }: Host, atMs: number): FlowSummary {
  const accepted = isIdle === true ? 0 : SPANS_PER_WINDOW;
  const sent = isLossy(config) || (config !== null && config.batch === losesWith) ? 0 : accepted;
  const signal = "traces";
  const exported =
    isQueueing === true
      ? { sent: 0, failed: 0, queueSize: 1, queueCapacity: 1_000 }
      : { sent, failed: accepted - sent, queueSize: 0, queueCapacity: 0 };
  return {
    run: String(startedMs),
    uptimeMs: atMs - startedMs,
    windowMs: WINDOW_MS,
    receivers: [{ id: "otlp", signal, accepted, refused: 0 }],
    processors: [],
    exporters: [{ id: "debug", signal, ...exported }],
    memoryBytes: null,
    restarts: 0,
  };
}
