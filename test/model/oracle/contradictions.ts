/**
 * Checks that the API, myrctl and the web UI say nothing that the engine's rows, or their own words, contradict. It reads
 * what a user reads, so it matches text.
 */
import type { Pool } from "../../../src/store/database.ts";
import { textOf } from "../support/page.ts";
import { isOpen, nameOf, type ShownRollout, type ShownTarget } from "../support/screen.ts";
import { COLUMNS, readViews, type Views } from "../support/views.ts";
import { Violation } from "./violation.ts";
import { faultsOfProblems } from "./problems.ts";

/** Yields what the user sees, for each contradiction of one kind. */
type Rule = (views: Views) => Iterable<string>;

const hasFailed = ({ phase, isRegressed }: ShownTarget): boolean =>
  phase === "failed" || phase === "rolled_back" || isRegressed;
const isUpdated = ({ phase, direction, isRegressed }: ShownTarget): boolean =>
  phase === "succeeded" && direction === "forward" && !isRegressed;
const isRefused = ({ phase, direction, code }: ShownTarget): boolean =>
  phase === "cancelled" && direction === "forward" && (code === "incompatible" || code === "destination_not_allowed");
/** The same change would fail on this host again. */
const wouldFailAgain = (it: ShownTarget): boolean =>
  isRefused(it) || (it.direction === "forward" && ["configuration", "data_flow"].includes(it.failureClass ?? ""));
const targetsOf = ({ targets }: ShownRollout, k: number): ShownTarget[] => targets.filter(({ wave }) => wave === k);
const sum = (counts: readonly number[]): number => counts.reduce((all, count) => all + count, 0);

const textsOf = ({ api, cli, page }: Views): string[] => [
  api.reason,
  api.next?.what ?? "",
  ...api.controls.map(({ effect }) => effect),
  ...[cli.piped, cli.watch, cli.log].flatMap((text) => text.split("\n")),
  ...Object.values(page).map(textOf),
];
const matching = (views: Views, pattern: RegExp): string[] => textsOf(views).filter((text) => pattern.test(text));

type Step = { k: number; isWave: boolean; tone: string; text: string };

/** The timeline's waves and gates. A gate has the number of the wave above it. */
function stepsOf({ api, page }: Views): Step[] {
  let k = -1;
  const steps = (page.timeline.match(/<li class="(wave|gate)".*?(?=<li class="(wave|gate)"|$)/gs) ?? []).map((html) => {
    const isWave = html.startsWith('<li class="wave"');
    if (isWave) k += 1;
    return { k, isWave, tone: /data-tone="(\w+)"/.exec(html)?.[1] ?? "", text: textOf(html) };
  });
  if (k + 1 !== api.waves.length) throw new Error(`the oracle cannot read the timeline: ${page.timeline}`);
  return steps;
}

function* passedWaves(views: Views): Iterable<string> {
  const { rows, api, cli } = views;
  const steps = stepsOf(views).filter(({ isWave }) => isWave);
  for (const { k, name } of api.waves) {
    const targets = targetsOf(rows, k);
    if (!targets.some(hasFailed) && (targets.some(isUpdated) || targets.length === 0)) continue;
    if (steps[k]?.tone === "ok") yield `page: ${steps[k].text}`;
    yield* cli.watch.match(new RegExp(`^✓ +${k + 1} ${name} .*`, "m")) ?? [];
    yield* cli.piped.match(new RegExp(`^${k + 1} ${name} +ended {2}.*`, "m")) ?? [];
  }
}

function* passedGates(views: Views): Iterable<string> {
  const { rows, api } = views;
  for (const { k, tone, text } of stepsOf(views)) {
    const wave = api.waves[k];
    if (wave === undefined || tone !== "ok" || !/^(Bake|Data flow|Analysis)/.test(text)) continue;
    const targets = targetsOf(rows, k);
    const lastedMs = Date.parse(wave.finishedAt ?? "") - Date.parse(wave.startedAt ?? "");
    const isLost = targets.some(hasFailed) && targets.every((it) => it.direction === "forward" && !isUpdated(it));
    const isCutShort = text.startsWith("Bake") && !(wave.state === "ended" && lastedMs >= wave.bakeMs);
    const isHeld = text.startsWith("Data flow") && rows.holds.data_flow !== undefined && api.wave === k;
    if (isLost || isCutShort || isHeld) yield text;
  }
}

function* activityAfterTheEnd(views: Views): Iterable<string> {
  if (isOpen(views.rows)) return;
  if (views.api.next !== null) yield views.api.next.what;
  // The check of a host that is still updating continues after an abort.
  for (const { tone, text } of stepsOf(views))
    if ((tone === "run" || tone === "act") && !text.startsWith("Data flow")) yield text;
}

function* wrongButtons({ api: { advice, controls }, page }: Views): Iterable<string> {
  const buttons = page.controls.match(/<button[^>]*class="primary".*?<\/button>/g) ?? [];
  const names = buttons.map((html) => textOf(html).toLowerCase().replace("roll back", "rollback"));
  if (names.join() !== (advice.primary ?? "")) yield `the page has "${names.join()}" for ${advice.primary}`;
  yield* buttons.filter((html) => html.includes('aria-disabled="true"'));
  for (const name of [...advice.controls, advice.primary ?? []].flat())
    if (!controls.some((it) => it.name === name && it.allowed)) yield `${name} is advised, but not allowed`;
}

function* futileAdvice({ rows, api }: Views): Iterable<string> {
  const { primary } = api.advice;
  const troubled = rows.targets.filter((it) => hasFailed(it) || isRefused(it));
  if (rows.n === 0 || troubled.length === 0 || !troubled.every(wouldFailAgain)) return;
  if (primary === "retry" || (primary === "resume" && rows.holds.no_evidence?.lacks === "update"))
    yield `${primary}, after: ${api.reason}`;
}

function* unnamedCauses({ rows, api }: Views): Iterable<string> {
  const isStopped = rows.state === "failed" || (rows.holds.no_evidence?.lacks === "update" && rows.ending === null);
  const codes = rows.targets.filter(isRefused).map(({ code }) => code ?? "");
  if (!isStopped || codes.length === 0 || rows.targets.some(hasFailed)) return;
  if (!codes.some((code) => api.reason.includes(code))) yield api.reason;
}

function* doubleHolds({ rows, api, cli, page }: Views): Iterable<string> {
  const { threshold, no_evidence: second } = rows.holds;
  const tried = targetsOf(rows, api.wave ?? -1).filter(({ phase }) => phase !== "pending" && phase !== "cancelled");
  if (threshold === undefined || second === undefined || tried.length === 0 || !tried.every(hasFailed)) return;
  if (second.lacks !== "update" && second.lacks !== "health") return;
  for (const text of [api.reason, cli.piped, cli.watch, textOf(page.state)])
    if (text.includes(second.reason) || /missing evidence|\(no_evidence\)/i.test(text)) yield text;
}

function* deniedDeliveries(views: Views): Iterable<string> {
  const { waves, delivery } = views.api;
  const after = waves.findLast(({ dataFlow }) => dataFlow !== undefined)?.dataFlow?.updated?.after;
  for (const signal of ["logs", "metrics", "traces"] as const)
    if ((after?.[signal].sent ?? 0) > 0)
      yield* matching(views, new RegExp(`no (changed )?host has delivered (${signal}|that traffic)`, "i"));
  if (delivery !== undefined && delivery.hosts.delivering + delivery.hosts.unconfirmed > 0)
    yield* matching(views, /No delivery seen/);
}

function* wrongQueueBars({ api, page }: Views): Iterable<string> {
  const { updated, others } = api.waves.findLast(({ dataFlow }) => dataFlow !== undefined)?.dataFlow ?? {};
  const fills = [updated, others].flatMap((it) => (it ? [it.before.queueFill, it.after.queueFill] : []));
  const row = /Fullest queue.*?<\/tr>/s.exec(page.flow)?.[0] ?? "";
  for (const [, width] of row.matchAll(/width:([\d.]+)%/g))
    if (Number(width) > 100 * Math.max(...fills) + 1) yield `a bar of ${width}% for ${textOf(row)}`;
}

function* wrongCounts({ rows, api, cli }: Views): Iterable<string> {
  const parts = [{ ...api, name: "the rollout", targets: rows.targets }];
  const waves = api.waves.map((wave) => ({ ...wave, targets: targetsOf(rows, wave.k) }));
  for (const { name, hosts, targets } of [...parts, ...waves]) {
    const { succeeded, restored, inProgress, failed, pending, cancelled } = hosts;
    const shown = [sum([succeeded, restored, inProgress, failed, pending, cancelled]), succeeded];
    const actual = [targets.length, targets.filter(isUpdated).length];
    if (shown.join() !== actual.join() || Object.values(hosts).some((count) => count < 0))
      yield `${name} has ${JSON.stringify(hosts)} for ${JSON.stringify(targets)}`;
  }
  const [total, ...counts] = /^Hosts: .*/m.exec(cli.piped)?.[0].match(/\d+/g)?.map(Number) ?? [];
  if (total !== rows.targets.length || sum(counts) !== total) yield `myrctl counts ${total} as ${counts.join(" + ")}`;
}

/** Sentences stay on one line in a pipe, for `grep`. */
const MAX_FIGURES_CHARS = 120;

const longLines = ({ cli }: Views): string[] => [
  ...`${cli.terminal}\n${cli.watch}`.split("\n").filter((line) => line.length > COLUMNS),
  ...cli.log.split("\n").filter((line) => line.length > MAX_FIGURES_CHARS),
  ...cli.piped.split("\n").filter((line) => /\/s → /.test(line) && line.length > MAX_FIGURES_CHARS),
];

const RULES: Record<string, Rule> = {
  "a wave looks passed, but its hosts failed or none succeeded": passedWaves,
  "a gate looks passed, but it did not finish, holds the rollout, or its hosts failed": passedGates,
  "a finished rollout looks active": activityAfterTheEnd,
  "the main button is not the advised control, or is not allowed": wrongButtons,
  "the advised control cannot help": futileAdvice,
  "the reason does not say why hosts were refused": unnamedCauses,
  "one cause is shown as two holds": doubleHolds,
  "a claim of no delivery stands beside a delivery": deniedDeliveries,
  "a queue's bar is fuller than the queue": wrongQueueBars,
  "counts do not add up": wrongCounts,
  "an estimate is zero hosts": (views) => matching(views, /\b(about|up to) 0 hosts/i),
  "a value is missing from a sentence": (views) => matching(views, /\b(undefined|null|NaN|Invalid Date)\b|\[object /),
  "a line of myrctl is too long": longLines,
};

export const contradictionsOf = (views: Views): { rule: string; seen: string }[] =>
  Object.entries(RULES).flatMap(([rule, check]) => Array.from(check(views), (seen) => ({ rule, seen })));

/** Rollouts that differ only in names, times and the order of their hosts look alike. */
const shapeOf = ({ n, state, ending, holds, waves, targets }: ShownRollout, circumstances: unknown): string =>
  JSON.stringify([
    [n === 0, state, ending, circumstances],
    [Object.keys(holds), holds.no_evidence?.lacks, holds.data_flow?.flow],
    waves.map((wave) => [wave.state, wave.bakeUntil === null]),
    targets.map((it) => [it.wave, it.direction, it.phase, it.code, it.failureClass, it.isRegressed].join()).toSorted(),
  ]);

/** The shapes that have passed in this process. A faulty one is checked again, so that its sequence can be shrunk. */
const passed = new Set<string>();

/** Throws a `Violation` for the first contradiction. */
export async function checkViews(
  pool: Pool,
  rollouts: readonly ShownRollout[],
  { now, hasFlow, losing }: { now: Date; hasFlow: boolean; losing: readonly string[] },
): Promise<void> {
  for (const rows of rollouts) {
    const isNewest = !rollouts.some(({ fleet, n }) => fleet === rows.fleet && n > rows.n);
    const isLosing =
      rows.n > 0 &&
      rows.targets.some((it) => it.direction === "forward" && it.phase === "succeeded" && losing.includes(it.host));
    const shape = shapeOf(rows, [hasFlow, isNewest, isLosing]);
    if (passed.has(shape)) continue;
    const views = await readViews(pool, rows, now);
    const [first] = contradictionsOf(views);
    if (first !== undefined) throw new Violation("display", first.rule, `${nameOf(rows)}: ${first.seen}`);
    const [fault] = await faultsOfProblems(pool, views, now, isLosing);
    if (fault !== undefined)
      throw new Violation("display", "each cause has one entry and a safe action", `${nameOf(rows)}: ${fault}`);
    passed.add(shape);
  }
}
