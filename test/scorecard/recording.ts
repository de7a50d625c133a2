/**
 * What real collectors reported around one configuration change, and what their backend received. Written by
 * `npm run scorecard:record`. Times are milliseconds from the change: 0 is the SIGTERM to the canary's old collector.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import type { Reading } from "../../src/domain/data-flow/meter.ts";
import type { Arrival } from "../../src/domain/data-flow/services/tally.ts";
import type { UnavailableReason } from "../../src/domain/data-flow/summary.ts";

/**
 * The held-out sets were written without reading the gate, and the hosts of the later three count by service.
 * `pipelines` has scrapes, Kafka, stored state and other sources than OTLP.
 */
export type RecordingSet = "tuning" | "held-out" | "held-out-2" | "held-out-3" | "held-out-4" | "pipelines";

/** The counts by service that a collector sent. Each request has them by their index in `keys`. */
export type RecordedCounts = {
  keys: Omit<Arrival, "count">[];
  requests: { atMs: number; counts: Record<number, number> }[];
};

export type HostRecording = {
  /** The collector's own metrics, every 5 seconds. */
  readings: { atMs: number; reading: Reading | { unavailable: UnavailableReason } }[];
  /** The collector's JSON log lines with warnings and errors. Older recordings have only partial successes. */
  logLines: { atMs: number; line: string }[];
  services?: RecordedCounts;
  /** Set on a comparison host that got the change later: when its old collector was stopped, and its new one ready. */
  changed?: { atMs: number; startedMs: number };
};

/**
 * Items that should have reached the backend, and those that did. `bytes` is their uncompressed OTLP size, if known.
 * `misnamed` items arrived without the name of their service, and do not count as delivered.
 */
export type Delivery = { offered: number; delivered: number; bytes?: number; misnamed?: number };

export type Recording = {
  name: string;
  description: string;
  traffic: "even" | "bursty" | "sparse" | "scraped";
  /** The canary's configurations. The comparison hosts (`controls`) stay on `before`. */
  before: object;
  after: object;
  /** The change also installed the next version. */
  isUpgrade?: boolean;
  /** When the new collector was ready. */
  startedMs: number;
  endMs: number;
  canary: HostRecording;
  controls: HostRecording[];
  /**
   * The canary and the comparison hosts are gateways behind one balancer. A restart moves their senders to other
   * members.
   */
  isPool?: true;
  /** At the change, the canary lacked traffic that other hosts had. */
  isCanaryIdle?: true;
  /** Only with an idle canary: another host that got the same change, and has the comparison hosts' traffic. */
  busy?: HostRecording & { startedMs: number };
  /** The fleet that reads the canary's topic. It does not change. */
  next?: { config: object; hosts: HostRecording[] };
  /** Fields to add to the policy's `dataFlow`, such as `expected`. */
  dataFlow?: Record<string, unknown>;
  /**
   * The canary's items by the time of their creation, counted after a final drain. For a pool, `after` is counted after
   * `endMs`, with all members changed. For another idle canary, the items are those of a busy host with the same change.
   */
  truth: { stream: string; before: Delivery; after: Delivery }[];
  /** Computed from `truth`. `total` means that at least one stream stopped. A loss takes precedence over `growth`. */
  harm: "none" | "growth" | "partial" | "total";
};

export const folderOf = (set: RecordingSet): string => join(import.meta.dirname, "recordings", set);

/** Sorted by name. Empty if the set has not been recorded. */
export function readRecordings(set: RecordingSet): Recording[] {
  const folder = folderOf(set);
  const files = existsSync(folder) ? readdirSync(folder).toSorted() : [];
  return files.map((file) => JSON.parse(gunzipSync(readFileSync(join(folder, file))).toString()) as Recording);
}

/** Counts the times from `change`, and leaves out what follows `end`. */
export function relativeTo(
  { change, end }: Record<"change" | "end", number>,
  { readings, logLines, services, changed }: HostRecording,
): HostRecording {
  const shift = <T extends { atMs: number }>(events: T[]): T[] =>
    events.filter(({ atMs }) => atMs <= end).map((it) => ({ ...it, atMs: it.atMs - change }));
  return {
    readings: shift(readings),
    logLines: shift(logLines),
    ...(services && { services: { ...services, requests: shift(services.requests) } }),
    ...(changed && { changed: { atMs: changed.atMs - change, startedMs: changed.startedMs - change } }),
  };
}

/** For each host that got the change after the canary, the recording with that host as its canary. */
export const laterWaves = (it: Recording): Recording[] =>
  it.controls.flatMap(({ changed, ...own }, at) => {
    if (changed === undefined) return [];
    const period = { change: changed.atMs, end: it.endMs };
    const others = it.controls.with(at, { ...it.canary, changed: { atMs: 0, startedMs: it.startedMs } });
    return {
      ...it,
      startedMs: changed.startedMs - changed.atMs,
      endMs: it.endMs - changed.atMs,
      canary: relativeTo(period, own),
      controls: others.map((host) => relativeTo(period, host)),
    };
  });
