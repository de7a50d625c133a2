/** Runs a recording through the updater's reporter and the gate, as the canary of a rollout with the starter policy. */
import { readFileSync } from "node:fs";
import { parse } from "yaml";
import { rejectionIn } from "../../src/domain/flow/rejection-log.ts";
import { FlowReporter } from "../../src/domain/flow/reporter.ts";
import { HISTORY_SAMPLES, type FlowSample } from "../../src/domain/flow/summary.ts";
import { topologyOf } from "../../src/domain/flow/topology.ts";
import { dataFlow } from "../../src/domain/gitops/kinds/data-flow.ts";
import { baselineOf } from "../../src/domain/rollout/flow/baseline.ts";
import { checkHost, lookbackMs, watchEveryMs } from "../../src/domain/rollout/flow/check-host.ts";
import { changeBetween } from "../../src/domain/rollout/flow/flow-change.ts";
import { startCheck } from "../../src/domain/rollout/flow/flow-check.ts";
import { freezeFlowPolicy, reportEveryMs } from "../../src/domain/rollout/flow/flow-policy.ts";
import { valueAt } from "../../src/domain/value-at.ts";
import type { HostRecording, Recording } from "./recording.ts";

const STARTER = new URL("../../examples/starter/policies/careful.yaml", import.meta.url);
const POLICY = freezeFlowPolicy(dataFlow.parse(valueAt(parse(readFileSync(STARTER, "utf8")), ["spec", "dataFlow"])));
/** The recorder and the updater do not read at the same moments. */
const JITTER_MS = 2_500;
const STEP_MS = 500;

/** An updater that reads the recording instead of a collector, and the server's history of its reports. */
class ReplayedHost {
  readonly reporter = new FlowReporter();
  samples: FlowSample[] = [];
  readonly #readings: HostRecording["readings"];
  #log: HostRecording["logLines"];
  #watchedUntilMs = -Infinity;

  constructor({ readings, logLines }: HostRecording, phase: number) {
    this.#log = logLines;
    this.#readings = readings.slice(phase);
  }

  advance(nowMs: number): void {
    for (let next = this.#readings[0]; next !== undefined && next.atMs <= nowMs; next = this.#readings[0]) {
      this.#readings.shift();
      const { atMs, reading } = next;
      if (this.reporter.dueInMs(atMs) > JITTER_MS) continue;
      if (!("unavailable" in reading) && this.reporter.needsLog({ ...reading, fromMs: atMs, toMs: atMs }))
        this.#readLog(atMs);
      const report =
        "unavailable" in reading
          ? this.reporter.noteFailure(atMs, reading.unavailable)
          : this.reporter.noteReading(
              { ...reading, fromMs: atMs, toMs: atMs + JITTER_MS },
              { newRun: `at${atMs}`, restarts: 0 },
            );
      if (report !== undefined && !("unavailable" in report))
        this.samples = [...this.samples.slice(1 - HISTORY_SAMPLES), { ...report, atMs }];
    }
  }

  #readLog(nowMs: number): void {
    const rejections = this.#log.flatMap(({ atMs, line }) => {
      const rejection = atMs <= nowMs ? rejectionIn(line) : undefined;
      return rejection === undefined ? [] : { ...rejection, atMs };
    });
    this.#log = this.#log.filter(({ atMs }) => atMs > nowMs);
    this.reporter.noteLog({ rejections });
  }

  watch(nowMs: number, everyMs: number): void {
    if (nowMs + 30_000 < this.#watchedUntilMs) return;
    this.#watchedUntilMs = nowMs + 60_000;
    this.reporter.noteWatch(nowMs, { everyMs, forMs: 60_000 });
  }
}

/** `held`: at any time, even if the hold lifted again; `isStopped` says whether it lasted. `stopMs`: the first stop. */
export type Verdict = {
  outcome: "passed" | "no evidence" | "held" | "reverted";
  isStopped: boolean;
  stopMs: number | null;
  says: string;
};

/** `phase`: the updaters start that many readings later, which shifts their reports within the minute. */
export function replay(recording: Recording, phase = 0): Verdict {
  const canary = new ReplayedHost(recording.canary, phase);
  const others = recording.controls.map((it) => new ReplayedHost(it, phase));
  for (const host of [canary, ...others]) host.advance(0);
  const baseline = baselineOf(canary.samples, 0);
  let check = startCheck(baseline, undefined);
  if (baseline === undefined) return { outcome: "no evidence", isStopped: false, stopMs: null, says: check.says };
  const controls = others.flatMap((host) => {
    const own = baselineOf(host.samples, 0);
    return own === undefined || own.signals.length === 0 ? [] : { host, baseline: own };
  });
  const change = changeBetween(topologyOf(recording.before), topologyOf(recording.after));
  const forMs = lookbackMs(POLICY, baseline, change);
  const fixed = { baseline, change, policy: POLICY, offeredMs: 0, changedMs: recording.startedMs, isWaived: false };
  let hold: { stopMs: number; says: string } | undefined;
  const isHeld = (): boolean => check.state === "backend" || check.state === "unconfirmed";
  canary.reporter.noteChange(0);
  for (let nowMs = recording.startedMs; nowMs <= recording.endMs;) {
    for (const host of [canary, ...others]) host.advance(nowMs);
    const recent = ({ samples }: ReplayedHost): FlowSample[] => samples.filter(({ atMs }) => atMs > nowMs - forMs);
    const checked = checkHost({
      ...fixed,
      check,
      nowMs,
      samples: recent(canary),
      controls: controls.map((it) => ({ ...it, isChanged: false, samples: recent(it.host) })),
    });
    ({ check } = checked);
    if (check.state === "regressed")
      return { outcome: "reverted", isStopped: true, stopMs: hold?.stopMs ?? nowMs, says: check.says };
    if (isHeld()) hold ??= { stopMs: nowMs, says: check.says };
    if (checked.isWatched) canary.watch(nowMs, watchEveryMs(POLICY, forMs));
    if (checked.isWatched) for (const host of others) host.watch(nowMs, reportEveryMs(POLICY));
    nowMs = Math.max(checked.nextMs, nowMs + STEP_MS);
  }
  if (hold !== undefined) return { outcome: "held", isStopped: isHeld(), ...hold };
  return {
    outcome: check.state === "no_evidence" || check.state === "checking" ? "no evidence" : "passed",
    isStopped: false,
    stopMs: null,
    says: check.says,
  };
}
