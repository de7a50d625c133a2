/** A rollout on a virtual clock: the simulator's traffic, and the real decisions of the data flow gate. */
import { FLOW_TIMING, HISTORY_SAMPLES, type FlowSample } from "../../../src/domain/data-flow/summary.ts";
import { dataFlow } from "../../../src/domain/gitops/kinds/data-flow.ts";
import { baselineOf, type Baseline } from "../../../src/domain/data-flow/gate/baseline.ts";
import { checkHost } from "../../../src/domain/data-flow/gate/check-host.ts";
import { lookbackMs } from "../../../src/domain/data-flow/gate/timing.ts";
import type { ComparisonSamples } from "../../../src/domain/data-flow/gate/comparison-hosts.ts";
import { UNKNOWN_CHANGE } from "../../../src/domain/data-flow/gate/flow-change.ts";
import { isUndecided, startCheck, type FlowCheck } from "../../../src/domain/data-flow/gate/flow-check.ts";
import { freezeFlowPolicy } from "../../../src/domain/data-flow/gate/flow-policy.ts";
import { decideFlowGate } from "../../../src/domain/data-flow/gate/wave-flow.ts";
import { draw } from "../../../src/sim/draw.ts";
import { Traffic, type FlowFault, type TrafficSpec } from "../../../src/sim/data-flow/traffic.ts";

export type VirtualScenario = {
  seed: number;
  /** In the order of the rollout. */
  hosts: readonly TrafficSpec[];
  /** The cumulative number of hosts that each wave reaches. */
  waves: readonly number[];
  /** How long the hosts have reported before the rollout starts, at time 0. */
  historyMs: number;
  /** Each collector restarts about this often. */
  restartEveryMs?: number;
  /** What the change does to a host. */
  fault?: FlowFault;
  outage?: { fromMs: number; untilMs: number };
};
export type VirtualOutcome = {
  /** `regressed` means that the rollout stopped at the first host that failed its check. */
  end: "succeeded" | "regressed" | "stuck";
  endMs: number;
  /** The data flow checks of the hosts that were offered the change. */
  checks: FlowCheck[];
  /** When the gate held the rollout. */
  heldMs: number[];
};

const POLICY = freezeFlowPolicy(dataFlow.parse({ onNoEvidence: "continue" }));
const [STEP_MS, HEALTH_WAIT_MS, BAKE_MS, LIMIT_MS] = [1_000, 60_000, 120_000, 7_200_000];

type Change = { baseline: Baseline | undefined; check: FlowCheck; offeredMs: number; dueMs: number };
type Host = {
  name: string;
  traffic: Traffic;
  samples: FlowSample[];
  reportMs: number;
  fastUntilMs: number;
  change?: Change;
};

export function runVirtualRollout(scenario: VirtualScenario): VirtualOutcome {
  return new VirtualRollout(scenario).run();
}

class VirtualRollout {
  readonly #scenario: VirtualScenario;
  readonly #hosts: Host[];
  readonly #heldMs: number[] = [];
  #nowMs: number;

  constructor(scenario: VirtualScenario) {
    const { seed, historyMs } = scenario;
    this.#scenario = scenario;
    this.#nowMs = -historyMs;
    this.#hosts = scenario.hosts.map((spec, at) => {
      const [name, startMs] = [`host-${at}`, -historyMs];
      const traffic = new Traffic(seed, name, spec);
      traffic.start(startMs);
      return {
        name,
        traffic,
        samples: [],
        reportMs: startMs + draw(seed, name, "phase") * 60_000,
        fastUntilMs: startMs,
      };
    });
  }

  run(): VirtualOutcome {
    while (this.#nowMs < 0) this.#step();
    let end: VirtualOutcome["end"] = "succeeded";
    for (const [k, upTo] of this.#scenario.waves.entries())
      if (end === "succeeded") end = this.#runWave(this.#scenario.waves[k - 1] ?? 0, upTo);
    const checks = this.#hosts.flatMap(({ change }) => change?.check ?? []);
    return { end, endMs: this.#nowMs, checks, heldMs: this.#heldMs };
  }

  #runWave(from: number, upTo: number): VirtualOutcome["end"] {
    const wave = this.#hosts.slice(from, upTo);
    const others = [...this.#hosts.slice(upTo), ...this.#hosts.slice(0, from)].flatMap((host) => {
      const baseline = baselineOf(host.samples, this.#nowMs);
      return baseline === undefined || baseline.signals.length === 0 ? [] : [{ host, baseline }];
    });
    const changes = wave.map((host) => this.#change(host));
    let bakeUntilMs = Infinity;
    while (this.#nowMs < LIMIT_MS) {
      this.#step();
      for (const host of wave) this.#check(host, others);
      const checks = changes.map(({ check }) => check);
      if (checks.some(({ state }) => state === "regressed")) return "regressed";
      const isWorking = changes.some(
        ({ check, offeredMs }) => check.state === "checking" || this.#nowMs < offeredMs + HEALTH_WAIT_MS,
      );
      if (!isWorking) bakeUntilMs = Math.min(bakeUntilMs, this.#nowMs + BAKE_MS);
      const facts = {
        updated: checks.length,
        passed: checks.filter(({ state }) => state === "passed").length,
        undecided: checks.filter(({ state, waitsFromMs }) => isUndecided(state) && (waitsFromMs ?? 0) <= bakeUntilMs)
          .length,
        whyNoEvidence: null,
      };
      const isHeld = checks.some(({ state }) => state === "backend" || state === "unconfirmed");
      const verdict = isHeld ? { is: "hold" } : decideFlowGate(facts, POLICY);
      if (verdict.is === "hold") this.#heldMs.push(this.#nowMs);
      if (verdict.is === "pass" && this.#nowMs >= bakeUntilMs) return "succeeded";
    }
    return "stuck";
  }

  #change(host: Host): Change {
    const baseline = baselineOf(host.samples, this.#nowMs);
    const check = startCheck(baseline, host.samples.at(-1));
    host.change = { baseline, check, offeredMs: this.#nowMs, dueMs: check.state === "checking" ? 0 : Infinity };
    this.#restart(host);
    this.#watch(host, FLOW_TIMING.fastForMs);
    return host.change;
  }

  #check({ change, ...host }: Host, others: readonly { host: Host; baseline: Baseline }[]): void {
    const nowMs = this.#nowMs;
    if (change?.baseline === undefined || nowMs < change.dueMs) return;
    const recent = (samples: readonly FlowSample[]) =>
      samples.filter(({ atMs }) => atMs > nowMs - lookbackMs(POLICY, change.baseline));
    const comparisonHosts = others.map(({ host: it, baseline }): ComparisonSamples => ({
      baseline,
      isChanged: it.change !== undefined,
      samples: recent(it.samples),
    }));
    const { baseline, check, offeredMs } = change;
    const times = { offeredMs, changedMs: offeredMs, nowMs };
    const checked = checkHost({
      ...times,
      change: UNKNOWN_CHANGE,
      baseline,
      check,
      comparisonHosts,
      samples: recent(host.samples),
      isWaived: false,
      policy: POLICY,
    });
    [change.check, change.dueMs] = [checked.check, checked.nextMs];
    if (!checked.isWatched) return;
    for (const it of this.#hosts)
      if (it.change === change || others.some((other) => other.host === it)) this.#watch(it, 60_000);
  }

  /** An updater that starts to be watched reports at once. */
  #watch(host: Host, forMs: number): void {
    if (host.fastUntilMs <= this.#nowMs) host.reportMs = this.#nowMs;
    host.fastUntilMs = Math.max(host.fastUntilMs, this.#nowMs + forMs);
  }

  #restart(host: Host): void {
    host.traffic.start(this.#nowMs, host.change && this.#scenario.fault);
  }

  #step(): void {
    const { seed, outage, restartEveryMs = Infinity } = this.#scenario;
    const nowMs = (this.#nowMs += STEP_MS);
    for (const host of this.#hosts) {
      if (nowMs === outage?.fromMs || nowMs === outage?.untilMs)
        host.traffic.setBackendDown(nowMs, nowMs === outage.fromMs);
      if (nowMs % 13_000 === 0 && draw(seed, host.name, "restart", nowMs) < 13_000 / restartEveryMs)
        this.#restart(host);
      if (nowMs < host.reportMs) continue;
      const sample = host.traffic.sample(nowMs);
      if (sample !== undefined && sample.windowMs > 0)
        host.samples = [...host.samples.slice(1 - HISTORY_SAMPLES), sample];
      host.reportMs = nowMs + (nowMs < host.fastUntilMs ? FLOW_TIMING.fastEveryMs : FLOW_TIMING.restEveryMs);
    }
  }
}
