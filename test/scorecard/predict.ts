/** What `plan` would have predicted for a recording, from the reports before its change. */
import type { GatePrediction, MeasuredFleet } from "../../src/domain/api-schemas/gate-prediction.ts";
import { baselineOf, NO_BASELINE } from "../../src/domain/data-flow/gate/baseline.ts";
import { exportedBy, totalsOf } from "../../src/domain/data-flow/ledger.ts";
import { predictGate } from "../../src/domain/data-flow/predict/predict-gate.ts";
import { SIGNALS, type FlowSample, type Signal } from "../../src/domain/data-flow/summary.ts";
import { MIN_ITEMS } from "../../src/domain/forecast/comparison.ts";
import type { Recording } from "./recording.ts";
import { beforeChange, STARTER_BAKE_MS } from "./replay.ts";

/**
 * The recordings have no telemetry. So what the canary sent per accepted item after the change stands in for a sample
 * that is like its traffic.
 */
function measure(before: readonly FlowSample[], after: readonly FlowSample[]): MeasuredFleet {
  const [old, now] = [totalsOf(before).signals, totalsOf(after).signals];
  const all = SIGNALS.flatMap((signal) =>
    Array.from(old[signal].exporters, ([exporter, was]) => {
      const [is, scale] = [exportedBy(now[signal], [exporter]), now[signal].accepted / old[signal].accepted];
      const items = (is.sent + is.failed) / ((was.sent + was.failed) * scale) - 1;
      const bytes = was.bytes > 0 ? is.bytes / (was.bytes * scale) - 1 : items;
      const kept = servicesIn(after, signal, exporter);
      const lostServices = [...servicesIn(before, signal, exporter)].filter((name) => !kept.has(name));
      return was.sent === 0 ? [] : { exporter, signal, items, bytes, records: was.sent * scale, lostServices };
    }).flat(),
  );
  const streams = all.filter(({ records }) => records >= MIN_ITEMS);
  // A forecast gives no figure if a processor fails on the sample.
  const hasErrors = SIGNALS.some((it) => now[it].refused > old[it].refused);
  // Nor is it complete if a processor begins to warn: see `collector_warns` in measured-fleets.ts.
  const isComplete = !hasErrors && (warns(before) || !warns(after)) && streams.length === all.length;
  return { fleet: "", streams: hasErrors ? [] : streams, isComplete };
}

const warns = (samples: readonly FlowSample[]): boolean =>
  samples.some((it) => it.complaints?.rows.some(({ kind, type }) => kind === "processor" && type === "log"));

const servicesIn = (samples: readonly FlowSample[], signal: Signal, exporter: string): Set<string> =>
  new Set(
    samples
      .flatMap((it) => it.services?.groups ?? [])
      .flatMap((it) => (it.signal === signal && it.exporters.includes(exporter) ? it.counts : []))
      .map(({ name }) => name),
  );

export function predict(recording: Recording): Record<"plain" | "sampled", GatePrediction | undefined> {
  const { policy, canary, change, before } = beforeChange(recording);
  const history = canary.samples;
  const canaries = [{ history, change, baseline: baselineOf(history, 0) ?? NO_BASELINE }];
  const outlook = {
    fleet: "",
    policy,
    canaries,
    changes: [change],
    streams: before.streams,
    bakeMs: STARTER_BAKE_MS,
    nowMs: 0,
  };
  canary.advance(recording.endMs);
  const measured = measure(
    history,
    canary.samples.filter((it) => it.atMs > 0 && it.run !== history.at(-1)?.run),
  );
  return { plain: predictGate({ ...outlook, measured: undefined }), sampled: predictGate({ ...outlook, measured }) };
}
