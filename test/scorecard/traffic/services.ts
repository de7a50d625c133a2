/** Trials on hosts that count 20 services, each with a series of its own. One network receiver accepts them all. */
import type { HostRecording, RecordedCounts } from "../recording.ts";
import { replay, STARTER_BAKE_MS } from "../replay.ts";
import { type Change, configOf } from "./changes.ts";
import { FUTURE_TICKS, MINUTE, NOTHING, OLD_START_MS, PAST_TICKS, readingOf, sumOf } from "./scene.ts";
import { goalOf, OTHERS, type Goal, type Trial } from "./score.ts";
import { type Random, seeded, type Series, thin, TICK_MS, ticksOf } from "./series.ts";

const SERVICES = 20;
const MAX_DRAWS = 1_000;

/** `loses`: what happens to the canary's first service. `passes` applies to all services, and is declared. */
type ServiceChange = Change & { loses?: "unreceived" | "dropped" | "unnamed" };

export const SERVICE_CHANGES: readonly ServiceChange[] = [
  { name: "harmless restart", harm: "none", edit: "batch" },
  { name: "harmless receiver edit", harm: "none", edit: "receiver" },
  { name: "harmless filter", harm: "none", edit: "filter" },
  { name: "declared filter", harm: "none", edit: "filter", passes: 0.6 },
  { name: "harmless upgrade", harm: "none", edit: "upgrade" },
  { name: "filter drops a service", harm: "total", edit: "filter", loses: "dropped" },
  { name: "declared filter drops a service", harm: "total", edit: "filter", passes: 0.6, loses: "dropped" },
  { name: "receiver edit loses a service", harm: "total", edit: "receiver", loses: "unreceived" },
  { name: "upgrade loses a service", harm: "total", edit: "upgrade", loses: "unreceived" },
  { name: "a service loses its name", harm: "total", edit: "batch", loses: "unnamed" },
];

/** It sends in each ten minutes of the hour before the change, and would in the ten after it. */
const isRegular = (ticks: readonly number[]): boolean =>
  [-60, -50, -40, -30, -20, -10, 0].every((from) => sumOf(ticks, from, from + 10) > 0);

const KEYS = Array.from({ length: SERVICES + 1 }, (_, at) => {
  return { signal: "logs", exporters: ["otlp_http"], name: at < SERVICES ? `service-${at}` : "" } as const;
});

function hostOf(services: readonly number[][], change: ServiceChange | undefined, random: Random): HostRecording {
  const requests: RecordedCounts["requests"] = [];
  let [accepted, sent] = [0, 0];
  const readings = Array.from({ length: PAST_TICKS + FUTURE_TICKS }, (_, tick) => {
    const atMs = (tick + 1 - PAST_TICKS) * TICK_MS;
    const { edit, loses, passes = 1 } = (atMs > 0 && change) || {};
    if (edit !== undefined && tick === PAST_TICKS) [accepted, sent] = [0, 0];
    const counts: Record<number, number> = {};
    for (const [at, ticks] of services.entries()) {
      const fate = at === 0 ? loses : undefined;
      const events = fate === "unreceived" ? 0 : (ticks[tick] ?? 0);
      const passed = fate === "dropped" ? 0 : thin(events, passes, random);
      [accepted, sent] = [accepted + events, sent + passed];
      counts[fate === "unnamed" ? SERVICES : at] = passed;
    }
    requests.push({ atMs, counts });
    const counted = {
      ...NOTHING,
      first: accepted,
      sent,
      ...(edit === "filter" && { incoming: accepted, outgoing: sent }),
    };
    return { atMs, reading: readingOf(counted, "otlp", edit === undefined ? atMs - OLD_START_MS : atMs, 0) };
  });
  return { readings: readings.slice(Math.floor(random() * MINUTE)), logLines: [], services: { keys: KEYS, requests } };
}

/** A service has the same series on each host, at another time. A lost one is regular on the canary. */
function drawFleet(all: readonly number[][], hosts: number, { loses }: ServiceChange, random: Random): number[][][] {
  const cut = (ticks: readonly number[]): number[] => {
    const from = Math.floor(random() * (ticks.length - PAST_TICKS - FUTURE_TICKS + 1));
    return ticks.slice(from, from + PAST_TICKS + FUTURE_TICKS);
  };
  for (let draw = 0; draw < MAX_DRAWS; draw += 1) {
    const order = all.map((ticks) => ({ ticks, place: random() })).toSorted((a, b) => a.place - b.place);
    const own = Array.from({ length: SERVICES }, (_, at) => order[at % order.length]?.ticks ?? []);
    const fleet = Array.from({ length: hosts }, () => own.map(cut));
    if (loses === undefined || isRegular(fleet[0]?.[0] ?? [])) return fleet;
  }
  throw new Error("no series sends regularly");
}

/** `count`: the trials for each change. */
export function runServiceTrials(series: readonly Series[], count: number, seed: number): Trial[] {
  const random = seeded(seed);
  const all = series.map((it) => ticksOf(it, random)).filter(({ length }) => length >= PAST_TICKS + FUTURE_TICKS);
  return SERVICE_CHANGES.flatMap((change) =>
    Array.from({ length: count }, (_, at) => {
      const [canary = [], ...others] = drawFleet(all, 1 + (OTHERS[at % OTHERS.length] ?? 0), change, random);
      const drop = change.passes && `${Math.round(100 - 100 * change.passes)}%`;
      const verdict = replay({
        before: configOf("otlp", change, "before"),
        after: configOf("otlp", change, "after"),
        isUpgrade: change.edit === "upgrade",
        startedMs: 1_000,
        endMs: FUTURE_TICKS * TICK_MS,
        bakeMs: STARTER_BAKE_MS,
        canary: hostOf(canary, change, random),
        controls: others.map((it) => hostOf(it, undefined, random)),
        ...(drop && { dataFlow: { expected: [{ exporter: "otlp_http", drop }] } }),
      });
      return { kind: `${SERVICES} services`, change, verdict };
    }),
  );
}

export const serviceGoalsOf = (trials: readonly Trial[]): Goal[] => [
  goalOf(trials, "loss of a regular service passes", ({ harm }) => harm === "total", "passed", 0),
  goalOf(trials, "harmless change is held", ({ harm }) => harm === "none", "held", 0.05),
  goalOf(trials, "harmless change is reverted", ({ harm }) => harm === "none", "reverted", 0),
];
