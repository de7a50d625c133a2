/** Tries every change on every kind of traffic, and compares the verdicts with the gate's goals. */
import { replay, type Verdict } from "../replay.ts";
import { type Change, CHANGES, PROCESSOR_DROPS_HALF, RECEIVERS } from "./changes.ts";
import { FUTURE_TICKS, hasEvents, PAST_TICKS, sceneOf, type Traffic } from "./scene.ts";
import { type Random, seeded, type Series, ticksOf } from "./series.ts";

export type Trial = { kind: string; change: Change; verdict: Verdict };

/** The canary's comparison hosts, in turn. */
export const OTHERS = [0, 2, 0, 5];
const MAX_DRAWS = 100;

/** `count`: the trials for each kind and change. The canary takes the kind's series in turn, each at a random time. */
export function runTrials(series: readonly Series[], count: number, seed: number, changes = CHANGES): Trial[] {
  return [...Map.groupBy(series, ({ kind }) => kind)].flatMap(([kind, own]) => {
    const random = seeded(seed);
    const all = own.map((it) => ticksOf(it, random)).filter(({ length }) => length >= PAST_TICKS + FUTURE_TICKS);
    if (all.length === 0) throw new Error(`no ${kind} series is three hours long`);
    return changes.flatMap((change) => {
      const offset = Math.floor(random() * all.length);
      return Array.from({ length: count }, (_, at) => {
        const [canary, ...others] = drawFleet(
          all,
          { first: offset + at, hosts: 1 + (OTHERS[at % OTHERS.length] ?? 0) },
          change,
          random,
        );
        if (canary === undefined) throw new Error(`the ${kind} series have too few events`);
        const type = RECEIVERS[Math.floor(at / OTHERS.length) % RECEIVERS.length] ?? "otlp";
        return { kind, change, verdict: replay(sceneOf(canary, others, { type, change, random })) };
      });
    });
  });
}

/** Each source of the fleet gets a series of its own, as far as there are enough. Empty if the canary stays idle. */
function drawFleet(
  all: readonly number[][],
  { first, hosts }: { first: number; hosts: number },
  change: Change,
  random: Random,
): Traffic[] {
  for (let draw = 0; draw < MAX_DRAWS; draw += 1) {
    const cut = (at: number): number[] => {
      const ticks = all[(first + Math.floor(draw / 10) + at) % all.length] ?? [];
      const from = Math.floor(random() * (ticks.length - PAST_TICKS - FUTURE_TICKS + 1));
      return ticks.slice(from, from + PAST_TICKS + FUTURE_TICKS);
    };
    const fleet = Array.from({ length: hosts }, (_, at) => ({ affected: cut(2 * at), other: cut(2 * at + 1) }));
    if (fleet[0] !== undefined && hasEvents(fleet[0], change)) return fleet;
  }
  return [];
}

/** A harmful change must stay stopped. A harmless one counts as held even if the hold lifts again. */
function outcomeOf({ change, verdict: { outcome, isStopped } }: Trial): "passed" | "held" | "reverted" {
  if (outcome === "reverted") return outcome;
  return isStopped || (outcome === "held" && change.harm === "none") ? "held" : "passed";
}

export type Goal = { name: string; count: number; of: number; most: number; isMet: boolean };

type Aim = [name: string, fits: (it: Change) => boolean, outcome: string, most: number];

export function goalOf(trials: readonly Trial[], ...[name, fits, outcome, most]: Aim): Goal {
  const own = trials.filter(({ change }) => fits(change));
  const count = own.filter((it) => outcomeOf(it) === outcome).length;
  return { name, count, of: own.length, most, isMet: own.length > 0 && count <= most * own.length };
}

export function goalsOf(trials: readonly Trial[]): Goal[] {
  const goal = (...aim: Aim): Goal => goalOf(trials, ...aim);
  return [
    goal("total loss passes", ({ harm }) => harm === "total", "passed", 0),
    goal("a processor drops half, and passes", ({ name }) => name === PROCESSOR_DROPS_HALF, "passed", 0),
    goal("partial loss passes", ({ harm }) => harm === "partial", "passed", 0.2),
    goal("doubling passes", ({ harm }) => harm === "doubling", "passed", 0.1),
    ...CHANGES.filter(({ harm }) => harm === "none").map((it) =>
      goal(`${it.name} is held`, (one) => one === it, "held", 0.05),
    ),
    goal("harmless change is reverted", ({ harm }) => harm === "none", "reverted", 0),
  ];
}

const table = (head: readonly string[], rows: readonly string[][]): string =>
  [head, head.map(() => "---"), ...rows].map((row) => `| ${row.join(" | ")} |`).join("\n");

export function describeTrials(trials: readonly Trial[], results: readonly Goal[]): string {
  const kinds = [...new Set(trials.map(({ kind }) => kind))];
  const cell = (own: readonly Trial[]): string =>
    ["passed", "held", "reverted"].map((outcome) => own.filter((it) => outcomeOf(it) === outcome).length).join("/");
  const rows = [...Map.groupBy(trials, ({ change }) => change.name)].map(([name, own]) => {
    const times = own
      .flatMap(({ verdict }) => (verdict.isStopped ? (verdict.stopMs ?? []) : []))
      .toSorted((a, b) => a - b);
    const medianMs = times[Math.floor(times.length / 2)];
    return [
      name,
      ...kinds.map((kind) => cell(own.filter((it) => it.kind === kind))),
      medianMs === undefined ? "" : (medianMs / 60_000).toFixed(1),
    ];
  });
  const goals = results.map(({ name, count, of, most, isMet }) => [
    name,
    `${count} of ${of} (${((100 * count) / of).toFixed(1)}%)`,
    `${most === 0 ? "none" : `at most ${100 * most}%`}${isMet ? "" : ": MISSED"}`,
  ]);
  return [
    table(["passed/held/reverted", ...kinds, "minutes to a stop"], rows),
    table(["", "result", "goal"], goals),
  ].join("\n\n");
}
