/** Records scenarios side by side. */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import type { HostRecording, Recording } from "../recording.ts";
import { validate, type Machine } from "./collector.ts";
import { recordHost, type HostResult, type Schedule } from "./host.ts";
import { MINUTE, type Base, type Scenario } from "./scenario.ts";
import { harmOf } from "./truth.ts";

/** The drain outlasts the wait of tail sampling. The final SIGTERM flushes the batches. */
export const FULL = { oldMs: 12 * MINUTE, afterMs: 17 * MINUTE, drainMs: 40_000 };
export const SMOKE = { oldMs: 20_000, afterMs: 25_000, drainMs: 10_000 };
const CONTROLS = 3;
/** Collectors start one after another, so that they do not compete for the CPU. */
const STAGGER_MS = 310;

type Round = { binary: string; folder: string; timing: typeof FULL };

/** Validates all configurations, then starts the hosts. One scenario can fail without the others. */
export async function startRound(
  scenarios: readonly Scenario[],
  { binary, folder, timing }: Round,
): Promise<Map<Scenario, Promise<Recording>>> {
  let machines = 0;
  const newMachine = (): Machine => {
    const address = `127.1.${++machines >> 8}.${machines & 255}`;
    mkdirSync(join(folder, address));
    return { binary, address, folder: join(folder, address) };
  };
  await validateAll(newMachine(), scenarios);

  const controlled = new Set(scenarios.filter((it) => it.controls).map((it) => it.base));
  const first = Date.now();
  const lastChange = first + timing.oldMs + (controlled.size * CONTROLS + scenarios.length) * STAGGER_MS;
  let hosts = 0;
  const nextStart = (): number => first + hosts++ * STAGGER_MS;
  const scheduleOf = (start: number, change: number): Schedule => {
    return { start, change, end: change + timing.afterMs, drained: change + timing.afterMs + timing.drainMs };
  };
  const recordControls = (base: Base): Promise<HostResult>[] =>
    Array.from({ length: CONTROLS }, () =>
      recordHost(newMachine(), { name: `control ${hosts}`, base }, scheduleOf(nextStart(), lastChange)),
    );
  const controlsOf = new Map([...controlled].map((base) => [base, recordControls(base)]));

  const record = async (scenario: Scenario): Promise<Recording> => {
    const { name, description, base, after, ageMs = Infinity } = scenario;
    const change = nextStart() + timing.oldMs;
    const schedule = scheduleOf(change - Math.min(ageMs, timing.oldMs), change);
    const others = scenario.controls ? (controlsOf.get(base) ?? []) : [];
    const [canary, ...controls] = await Promise.all([recordHost(newMachine(), scenario, schedule), ...others]);
    return {
      name,
      description,
      traffic: base.traffic,
      before: base.config,
      after,
      startedMs: canary.started - change,
      endMs: timing.afterMs,
      canary: relativeTo(schedule, canary),
      controls: controls.map((it) => relativeTo(schedule, it)),
      truth: canary.truth,
      harm: harmOf(canary.truth),
    };
  };
  return new Map(scenarios.map((it) => [it, record(it)]));
}

async function validateAll(machine: Machine, scenarios: readonly Scenario[]): Promise<void> {
  const configs = new Map(scenarios.flatMap(({ name, base, after }) => [base.config, after].map((it) => [it, name])));
  const problems: string[] = [];
  for (const [config, name] of configs)
    await validate(machine, config).catch((error: Error) => problems.push(`${name}: ${error.message}`));
  if (problems.length > 0) throw new Error(`invalid collector configurations:\n${problems.join("\n")}`);
}

function relativeTo({ change, end }: Schedule, { readings, logLines }: HostRecording): HostRecording {
  const shift = <T extends { atMs: number }>(events: T[]): T[] =>
    events.filter(({ atMs }) => atMs <= end).map((it) => ({ ...it, atMs: it.atMs - change }));
  return { readings: shift(readings), logLines: shift(logLines) };
}
