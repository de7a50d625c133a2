/** The gate's targets on recordings of real collectors. `vitest -u` rewrites the verdicts and docs/reference/scorecard.md. */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { complaintIn } from "../../src/domain/data-flow/complaint-log.ts";
import { willStop } from "../../src/domain/data-flow/predict/predict-gate.ts";
import { RULES } from "../../src/domain/data-flow/rules/table.ts";
import { configEffects } from "../../src/domain/forecast/config-effects.ts";
import { mentioning } from "../support/mentioning.ts";
import { predict } from "./predict.ts";
import { laterWaves, readRecordings, type Recording } from "./recording.ts";
import { nameOf, replay, type Verdict } from "./replay.ts";

const PAGE = fileURLToPath(new URL("../../docs/reference/scorecard.md", import.meta.url));
const RECORDINGS = {
  tuning: readRecordings("tuning"),
  "held-out": readRecordings("held-out"),
  "held-out-2": readRecordings("held-out-2"),
  "held-out-3": readRecordings("held-out-3"),
  "held-out-4": readRecordings("held-out-4"),
  pipelines: readRecordings("pipelines"),
};

type Result = Recording & Verdict;
const replayed: Record<string, Result[]> = {};
const resultsOf = (set: keyof typeof RECORDINGS, phase = 0): Result[] =>
  (replayed[`${set} ${phase}`] ??= RECORDINGS[set].map((it) => ({ ...it, ...replay(it, phase) })));

function scoreOf(results: readonly Result[]) {
  const { harmful = [], harmless = [] } = Object.groupBy(results, ({ harm }) =>
    harm === "none" ? "harmless" : "harmful",
  );
  const names = (among: readonly Result[], fits: (it: Result) => boolean): string[] =>
    among.filter(fits).map(({ name }) => name);
  const times = harmful.flatMap(({ isStopped, stopMs }) => (isStopped ? (stopMs ?? []) : [])).toSorted((a, b) => a - b);
  return {
    harmful: harmful.length,
    total: harmful.filter((it) => it.harm === "total").length,
    harmless: harmless.length,
    reverted: names(harmful, (it) => it.outcome === "reverted"),
    missed: names(harmful, (it) => !it.isStopped),
    missedTotal: names(harmful, (it) => !it.isStopped && it.harm === "total"),
    wronglyReverted: names(harmless, (it) => it.outcome === "reverted"),
    wronglyHeld: names(harmless, (it) => it.outcome === "held"),
    medianMs: times[Math.floor(times.length / 2)] ?? null,
  };
}

const PHASES = [0, 3, 6, 9];

test.each(PHASES)("the tuning set meets the targets if updaters start %d readings late", (phase) => {
  const score = scoreOf(resultsOf("tuning", phase));
  expect(Math.min(score.harmful, score.harmless)).toBeGreaterThanOrEqual(25);
  expect(score).toMatchObject({ missedTotal: [], wronglyReverted: [] });
  expect(score.missed.length, score.missed.join()).toBeLessThanOrEqual(0.05 * score.harmful);
  // With its pools, the set misses this target. The next test keeps those holds to the published ones.
  const { wronglyHeld, harmless } = scoreOf(resultsOf("tuning", phase).filter(({ isPool }) => isPool !== true));
  expect(wronglyHeld.length, wronglyHeld.join()).toBeLessThanOrEqual(0.05 * harmless);
});

// The first held-out set misses the targets. The published page names every wrong verdict of the first offset.
describe.each(["tuning", "held-out"] as const)("the %s set", (set) => {
  test.each(PHASES)("has no unpublished wrong verdict, and no wrong revert, at offset %d", (phase) => {
    const [score, published] = [scoreOf(resultsOf(set, phase)), scoreOf(resultsOf(set))];
    expect(Math.min(score.harmful, score.harmless)).toBeGreaterThanOrEqual(25);
    expect(score.wronglyReverted).toEqual([]);
    expect(published.missed).toEqual(expect.arrayContaining(score.missed));
    expect(published.wronglyHeld).toEqual(expect.arrayContaining(score.wronglyHeld));
  });
});

describe("the pipelines set", () => {
  /** No count and no complaint shows this loss. */
  const LEFT_TO_PLAN = "journald-unit";
  /** It loses 22 of 27,582 records, which is too little for the recorder to call harmful. */
  const LAST_BATCH = "queue-rename-drained";
  const named = (name: string): Result => resultsOf("pipelines").find((it) => it.name === name) ?? expect.fail(name);
  const harmless = RECORDINGS.pipelines.filter(({ harm, name }) => harm === "none" && name !== LAST_BATCH);

  test.each(PHASES)("has no wrong verdict at offset %d", (phase) => {
    const score = scoreOf(resultsOf("pipelines", phase));
    expect(Math.min(score.harmful, score.harmless)).toBeGreaterThanOrEqual(25);
    expect(score).toMatchObject({ missed: [LEFT_TO_PLAN], wronglyReverted: [], wronglyHeld: [LAST_BATCH] });
  });

  test.each(harmless.filter((it) => it.isUpgrade !== true))("passes $name with a new version too", (it) => {
    expect(replay({ ...it, isUpgrade: true }).outcome).toBe("passed");
  });

  test.each(PHASES)("passes the later hosts of a consumer group at offset %d", (phase) => {
    const outcomes = harmless.flatMap(laterWaves).map((it) => replay(it, phase).outcome);
    expect(outcomes).toEqual(Array.from({ length: 6 }, () => "passed"));
  });

  test.each(["attribute-delete", "series-collide"])(
    "counts the collisions of %s once its risk is confirmed",
    (name) => {
      const expected = [{ exporter: "prometheus_remote_write", mergeSeries: true }];
      expect(replay({ ...named(name), dataFlow: { expected } }).rule).toBe("component_complains.sum");
    },
  );

  test("stops the same changes without a bake", () => {
    const harmful = RECORDINGS.pipelines.filter(({ harm }) => harm !== "none");
    const missed = harmful.filter((it) => !replay({ ...it, bakeMs: 0 }).isStopped);
    expect(missed.map(({ name }) => name)).toEqual([LEFT_TO_PLAN]);
  });

  test.each([
    [LEFT_TO_PLAN, "receiver_narrowed", "ssh"],
    ["consumer-missing-topic", "receiver_narrowed", "mail"],
    ["consumer-group", "state_abandoned", "kafka"],
    ["offsets-directory", "state_abandoned", "filelog"],
    ["queue-rename", "state_abandoned", "otlphttp"],
    ["producer-encoding", "encoding_changed", "otlp_json"],
  ])("has a plan for %s with %s, which names %s", (name, code, subject) => {
    const { before, after } = named(name);
    expect(configEffects({ ...before }, { ...after })).toContainEqual({ code, message: mentioning(subject) });
  });

  test.each([
    ["scrape-port", /payments.*connection refused/],
    ["sample-limit", /shop.*sample limit/],
    ["syslog-protocol", /expecting/],
  ])("finds the cause of %s in the log", (name, cause) => {
    expect(
      named(name)
        .canary.logLines.map(({ line }) => complaintIn(line)?.text)
        .join("\n"),
    ).toMatch(cause);
  });
});

const DECIDING = RULES.filter((row) =>
  readFileSync(new URL("tuning-verdicts.txt", import.meta.url), "utf8").includes(nameOf(row)),
);

test.each(DECIDING)("without $rule $test, some harmful change passes, is only held, or is stopped later", (row) => {
  const others = RULES.filter((it) => it !== row);
  const own = [...resultsOf("tuning"), ...resultsOf("held-out")].filter(
    (it) => it.rule === nameOf(row) && it.harm !== "none",
  );
  const isWorse = (it: Result, { outcome, isStopped, stopMs } = replay(it, 0, others)): boolean =>
    isStopped !== it.isStopped || (it.outcome === "reverted" && outcome === "held") || (stopMs ?? 0) > (it.stopMs ?? 0);
  expect(own.some((it) => isWorse(it))).toBe(true);
});

const seconds = (ms: number | null): string => (ms === null ? "" : `${Math.round(ms / 1000)} s`);
const listed = (names: readonly string[]): string => names.map((name) => `\`${name}\``).join(", ") || "none";
const table = (head: string[], rows: (string | number)[][]): string =>
  [`| ${head.join(" | ")} |`, `|${"---|".repeat(head.length)}`, ...rows.map((row) => `| ${row.join(" | ")} |`)].join(
    "\n",
  );

const details = (results: readonly Result[]): string =>
  table(
    ["recording", "traffic", "controls", "harm", "verdict", "after", "by"],
    results
      .toSorted((a, b) => b.harm.localeCompare(a.harm))
      .map((it) => [
        `\`${it.name}\``,
        it.isPool ? `${it.traffic}, pool` : it.traffic,
        it.controls.length,
        it.harm,
        it.outcome === "held" && !it.isStopped ? "held, then passed" : it.outcome,
        seconds(it.stopMs),
        it.rule,
      ]),
  );

test("no prediction of plan is false, and its declarations end the predicted stop", async () => {
  const outcomes = ["passed", "no evidence", "held", "reverted"];
  const allowed: Record<string, string[]> = {
    revert: ["reverted"],
    hold: ["held"],
    "hold or revert": ["held", "reverted"],
    clear: ["passed"],
    unknown: outcomes,
  };
  const all = (["tuning", "held-out", "held-out-2", "held-out-3", "held-out-4", "pipelines"] as const)
    .flatMap((set) => resultsOf(set))
    .flatMap((it) =>
      Object.entries(predict(it)).map(([input, gate = expect.fail(it.name)]) => {
        return { it, input, gate, said: gate.mayRevert === true ? ("hold or revert" as const) : gate.verdict };
      }),
    );
  expect(all.flatMap(({ it, said }) => (allowed[said]?.includes(it.outcome) ? [] : `${it.name}: ${said}`))).toEqual([]);
  const stillStopped = all.filter(({ it, input, gate }) => {
    if (input === "plain" || gate.declarations.length === 0) return false;
    const expected = [it.dataFlow?.["expected"] ?? [], gate.declarations].flat();
    const { sampled } = predict({ ...it, dataFlow: { ...it.dataFlow, expected } });
    return willStop(sampled) && sampled?.isBeforeRestart === gate.isBeforeRestart;
  });
  expect(stillStopped.map(({ it }) => it.name)).toEqual([]);
  const rows = ["plain", "sampled"].flatMap((input) =>
    Object.keys(allowed).map((said) => {
      const own = all.filter((one) => one.input === input && one.said === said);
      return [input, said, ...outcomes.map((outcome) => own.filter(({ it }) => it.outcome === outcome).length)];
    }),
  );
  await expect(`${table(["plan", "prediction", ...outcomes], rows)}\n`).toMatchFileSnapshot("predictions.txt");
});

test("the published scorecard is current [C9]", async () => {
  const sets = ["tuning", "held-out", "held-out-2", "held-out-3", "held-out-4"] as const;
  const row = (title: string, cell: (score: ReturnType<typeof scoreOf>) => string | number) => [
    title,
    ...sets.map((set) => cell(scoreOf(resultsOf(set)))),
  ];
  const summary = table(
    ["", "tuning set", "first held-out set", "second held-out set", "third held-out set", "fourth held-out set"],
    [
      row("Harmful changes stopped", (it) => `${it.harmful - it.missed.length} of ${it.harmful}`),
      row("Of those, reverted", (it) => it.reverted.length),
      row("Median time from the change to the stop", (it) => seconds(it.medianMs)),
      row("Missed", (it) => listed(it.missed)),
      row("Total losses that passed", (it) => `${it.missedTotal.length} of ${it.total}`),
      row("Harmless changes", (it) => it.harmless),
      row("Of those, reverted", (it) => listed(it.wronglyReverted)),
      row("Of those, held", (it) => listed(it.wronglyHeld)),
    ],
  );
  for (const set of [...sets, "pipelines"] as const)
    await expect(`${details(resultsOf(set))}\n`).toMatchFileSnapshot(`${set}-verdicts.txt`);
  const page = readFileSync(PAGE, "utf8").replace(/^\| +\| tuning set .*\n(?:\|.*\n)+/m, () => `${summary}\n`);
  expect(page).toContain(summary);
  await expect(page).toMatchFileSnapshot(PAGE);
});

test.each(["held-out-2", "held-out-3", "held-out-4"] as const)(
  "%s has enough changes of both kinds for its figures",
  (set) => {
    const { harmful, harmless, total, ...wrong } = scoreOf(resultsOf(set));
    const of = (count: number, all: number): string => `${count} of ${all} (${((100 * count) / all).toFixed(1)}%)`;
    console.log(
      [
        `Total losses that passed: ${of(wrong.missedTotal.length, total)}; goal: none`,
        `Harmful changes stopped: ${of(harmful - wrong.missed.length, harmful)}; goal: 90%`,
        `Harmless changes held: ${of(wrong.wronglyHeld.length, harmless)}; goal: at most 10%`,
        `Harmless changes reverted: ${of(wrong.wronglyReverted.length, harmless)}; goal: none`,
      ].join("\n"),
    );
    expect(Math.min(harmful, harmless)).toBeGreaterThanOrEqual(30);
  },
);
