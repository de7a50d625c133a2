/**
 * Simulates the telemetry that passes through one collector. It has no clock: callers pass times that never decrease.
 */
import { measure, type Baseline, type TimedReading } from "../../domain/data-flow/meter.ts";
import { FLOW_TIMING, type FlowSample, type Signal } from "../../domain/data-flow/summary.ts";
import { draw } from "../draw.ts";

export const TRAFFIC_PATTERNS = ["steady", "bursty", "idle"] as const;
/** `perSecond` is the average number of items that pass from the receiver `otlp` to `exporter`. */
export type TrafficSpec = {
  pattern: (typeof TRAFFIC_PATTERNS)[number];
  perSecond: number;
  signal?: Signal | undefined;
  exporter?: string | undefined;
};

export const FLOW_FAULTS = ["exporter_unreachable", "exporter_rejected", "filter_drops_all"] as const;
export type FlowFault = (typeof FLOW_FAULTS)[number];

/**
 * The rate is constant within a slot. The slot length is not a multiple of a report interval, so that bursts straddle
 * windows.
 */
const SLOT_MS = 7_000;
const BURST_SHARE = 0.3;
const BATCH_MS = 200;
const RECORDS_PER_REQUEST = 20;
const QUEUE_CAPACITY = 1_000;
/** After an outage, the backend accepts this multiple of the average rate. */
const DRAIN_FACTOR = 20;
const MIB = 1024 ** 2;

type Run = { startMs: number; fault: FlowFault | undefined } & Record<
  "accepted" | "batched" | "queued" | "sent" | "failed",
  number
>;

export class Traffic {
  private readonly seed: number;
  private readonly name: string;
  private readonly spec: TrafficSpec;
  /** Slots count from the first start, so that a run does not depend on the time of day. */
  private originMs: number | undefined;
  private atMs = 0;
  private run: Run | undefined;
  private isBackendDown = false;
  private baseline: Baseline | undefined;

  constructor(seed: number, name: string, spec: TrafficSpec) {
    this.seed = seed;
    this.name = name;
    this.spec = spec;
  }

  /** Starts or restarts the collector, which resets its counters and discards its queue. */
  start(atMs: number, fault?: FlowFault): void {
    this.originMs ??= atMs - Math.floor(draw(this.seed, this.name, "traffic offset") * SLOT_MS);
    this.atMs = atMs;
    this.run = { startMs: atMs, fault, accepted: 0, batched: 0, queued: 0, sent: 0, failed: 0 };
  }

  stop(): void {
    this.run = undefined;
  }

  setBackendDown(atMs: number, isDown: boolean): void {
    this.advance(atMs);
    this.isBackendDown = isDown;
  }

  /** What the metrics endpoint shows; undefined while the collector is down. */
  read(atMs: number): TimedReading | undefined {
    this.advance(atMs);
    const { run } = this;
    if (run === undefined) return undefined;
    const { signal = "logs", exporter = "otlp_http" } = this.spec;
    const uptimeMs = Math.round(atMs - run.startMs);
    const accepted = Math.floor(run.accepted);
    const queueSize = Math.ceil(run.queued / RECORDS_PER_REQUEST);
    const counts = { sent: Math.floor(run.sent), failed: Math.floor(run.failed) };
    // A new process starts small, and garbage collection makes its size vary.
    const mib = 45 + 15 * Math.min(1, uptimeMs / 120_000) + 8 * draw(this.seed, this.name, "memory", this.slotAt(atMs));
    const isFiltered = run.fault === "filter_drops_all" && accepted > 0;
    return {
      fromMs: atMs,
      toMs: atMs,
      uptimeMs,
      receivers: accepted === 0 ? [] : [{ id: "otlp", signal, accepted, refused: 0 }],
      processors: isFiltered ? [{ id: "filter", signal, incoming: accepted, outgoing: 0 }] : [],
      exporters: [{ id: exporter, signal, ...counts, queueSize, queueCapacity: QUEUE_CAPACITY }],
      memoryBytes: Math.round(mib * MIB + queueSize * 10_000),
    };
  }

  /** All items that have reached the exporter in this run, as of the last reading. */
  exported(): number {
    const { sent = 0, failed = 0, queued = 0 } = this.run ?? {};
    return sent + failed + queued;
  }

  /** The window since the last call, as the server would store it. For tests that need no connection. */
  sample(atMs: number): FlowSample | undefined {
    const reading = this.read(atMs);
    if (reading === undefined) return undefined;
    const { baseline, summary } = measure(this.baseline, reading, { newRun: String(Math.round(atMs)), minWindowMs: 0 });
    this.baseline = baseline;
    return summary && { ...summary, restarts: 0, atMs };
  }

  private slotAt(atMs: number): number {
    return Math.floor((atMs - (this.originMs ?? 0)) / SLOT_MS);
  }

  private advance(toMs: number): void {
    while (this.run !== undefined && this.atMs < toMs) {
      const slot = this.slotAt(this.atMs);
      const endMs = Math.min(toMs, Math.max(this.atMs + 1, (this.originMs ?? 0) + (slot + 1) * SLOT_MS));
      this.move(this.run, this.rateIn(slot), endMs - this.atMs);
      this.atMs = endMs;
    }
  }

  private rateIn(slot: number): number {
    const { pattern, perSecond } = this.spec;
    if (pattern === "idle") return 0;
    const chance = draw(this.seed, this.name, "traffic", slot);
    if (pattern === "steady") return perSecond * (0.95 + 0.1 * chance);
    return chance < BURST_SHARE ? perSecond / BURST_SHARE : 0;
  }

  private move(run: Run, rate: number, ms: number): void {
    const arrived = (rate * ms) / 1_000;
    run.accepted += arrived;
    if (run.fault === "filter_drops_all") return;
    const batched = Math.min(run.batched + arrived, (rate * BATCH_MS) / 1_000);
    const flushed = run.batched + arrived - batched;
    run.batched = batched;
    if (run.fault === "exporter_rejected") {
      run.failed += flushed;
      return;
    }
    const waiting = run.queued + flushed;
    const isStuck = run.fault === "exporter_unreachable" || this.isBackendDown;
    const sent = isStuck ? 0 : Math.min(waiting, (DRAIN_FACTOR * this.spec.perSecond * ms) / 1_000);
    run.sent += sent;
    run.queued = Math.min(waiting - sent, QUEUE_CAPACITY * RECORDS_PER_REQUEST);
    run.failed += waiting - sent - run.queued;
  }
}

export type TrafficSettings = TrafficSpec & { reportEveryMs: number; fastEveryMs: number };

export const DEFAULT_TRAFFIC: TrafficSettings = {
  pattern: "steady",
  perSecond: 80,
  reportEveryMs: FLOW_TIMING.restEveryMs,
  fastEveryMs: FLOW_TIMING.fastEveryMs,
};
