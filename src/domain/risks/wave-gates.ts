/**
 * Compares the waves of two policies. Names do not count: a gate is kept if the new policy has one that is as strict,
 * and no more hosts get a change before it.
 */
import { lengthText } from "../explain/explain-time.ts";
import { matches } from "../fleet/selector.ts";
import { canonicalJson } from "../gitops/parse/plain-json.ts";
import { plural } from "../plural.ts";
import type { FrozenCheck } from "../rollout/analysis/checks.ts";
import { CONDITION, evaluateResult } from "../rollout/analysis/condition.ts";
import type { FrozenWave } from "../rollout/policy.ts";
import { previewWaves, type Member } from "../rollout/waves.ts";
import { changed, ifHigher, ifShorter, removed, weakened, type GateChange } from "./gate-change.ts";

export type Labels = Record<string, string>;
/** `start` and `end`: how many hosts have the change when the wave's approval and its bake apply. */
export type SizedWave = FrozenWave & { size: number; start: number; end: number };

/** Caches wave sizes, so that when many fleets merge into one, its hosts are not counted again for each of them. */
const knownSizes = new WeakMap<readonly Labels[], Map<string, number[]>>();

function sizesOf(waves: readonly FrozenWave[], hosts: readonly Labels[]): number[] {
  const key = canonicalJson(waves.map(({ upTo, selector }) => [upTo, selector]));
  const known = knownSizes.get(hosts) ?? new Map<string, number[]>();
  const sizes =
    known.get(key) ??
    previewWaves(
      waves.map(({ upTo, selector }, k) => ({ k, upTo, selects: selector !== null, last: k === waves.length - 1 })),
      hosts.map((labels, ord): Member => {
        const selected = waves.flatMap(({ selector }, k) => (selector !== null && matches(selector, labels) ? k : []));
        return { host: "", ord, matches: selected, joined: false, state: "free" };
      }),
    );
  knownSizes.set(hosts, known.set(key, sizes));
  return sizes;
}

/** Computes each wave's size for a change that affects all of `hosts`. */
export function sizeWaves(waves: readonly FrozenWave[], hosts: readonly Labels[]): SizedWave[] {
  const sizes = sizesOf(waves, hosts);
  return waves.map((wave, k) => {
    const start = sizes.slice(0, k).reduce((sum, size) => sum + size, 0);
    // An empty wave passes its bake and its checks to the next wave that has hosts.
    return { ...wave, size: sizes[k] ?? 0, start, end: start + (sizes.slice(k).find((size) => size > 0) ?? 0) };
  });
}

export const compareWaves = (was: readonly SizedWave[], is: readonly SizedWave[]): GateChange[] => [
  ...compareGates("approval", approvalsOf(was), approvalsOf(is), (old, next, what) =>
    old === "two_person" && next !== old ? weakened("approval", `${what} needs only one person`) : [],
  ),
  ...compareGates("analysis", checksOf(was), checksOf(is), compareChecks),
  ...compareGates("bake", bakesOf(was), bakesOf(is), (old, next, what) =>
    next < old ? weakened("bake", `${what} falls to ${lengthText(next)}`) : [],
  ),
  ...compareSteps(was, is),
];

/** `exposed`: hosts that get a change before this gate can stop it. */
type Placed<T> = { name: string; what: string; exposed: number; setting: T };

const approvalsOf = (waves: readonly SizedWave[]): Placed<string>[] =>
  waves.flatMap(({ name, approval, start }) =>
    approval === "none"
      ? []
      : { name, what: `the ${approval} approval of wave ${name}`, exposed: start, setting: approval },
  );
const bakesOf = (waves: readonly SizedWave[]): Placed<number>[] =>
  waves.flatMap(({ name, bakeMs, end }) =>
    bakeMs === 0
      ? []
      : { name, what: `the bake of wave ${name} (${lengthText(bakeMs)})`, exposed: end, setting: bakeMs },
  );
const checksOf = (waves: readonly SizedWave[]): Placed<FrozenCheck>[] =>
  waves.flatMap(({ name, analysis = [], end }) =>
    analysis.map((check) => ({
      name: `${name}/${check.name}`,
      what: `check ${check.name} of wave ${name}`,
      exposed: end,
      setting: check,
    })),
  );
const stepsOf = (waves: readonly SizedWave[]): Placed<null>[] =>
  waves
    .slice(0, -1)
    .map(({ name, end }) => ({ name, what: `the stop after wave ${name}`, exposed: end, setting: null }));

/** Pairs each old gate with its best match among the new ones, one to one, and reports what is removed or weakened. */
function compareGates<T>(
  gate: string,
  was: readonly Placed<T>[],
  is: readonly Placed<T>[],
  compare: (old: T, next: T, what: string) => GateChange[],
): GateChange[] {
  type Fits = (old: Placed<T>, next: Placed<T>) => boolean;
  const losses = (old: Placed<T>, next: Placed<T>): GateChange[] => [
    ...compare(old.setting, next.setting, old.what),
    ...(next.exposed > old.exposed
      ? weakened(gate, `${old.what} comes after ${plural(next.exposed, "host")} instead of ${old.exposed}`)
      : []),
  ];
  const keeps: Fits = (old, next) => losses(old, next).length === 0;
  const isNamesake: Fits = (old, next) => old.name === next.name;
  const bestFirst: Fits[] = [(old, next) => isNamesake(old, next) && keeps(old, next), keeps, isNamesake, () => true];
  const successors = new Map<Placed<T>, Placed<T>>();
  const free = new Set(is);
  for (const fits of bestFirst)
    for (const old of was.filter((one) => !successors.has(one))) {
      const next = [...free].find((one) => fits(old, one));
      if (next !== undefined && free.delete(next)) successors.set(old, next);
    }
  return was.flatMap((old) => {
    const next = successors.get(old);
    return next === undefined ? removed(gate, old.what) : losses(old, next);
  });
}

function compareSteps(was: readonly SizedWave[], is: readonly SizedWave[]): GateChange[] {
  const lost = compareGates("waves", stepsOf(was), stepsOf(is), () => []);
  if (lost.length > 0) return lost;
  const largest = (waves: readonly SizedWave[]): number => Math.max(...waves.map(({ size }) => size));
  // Smaller early waves leave a few more hosts for the last one, which is no loss.
  const hosts = was.reduce((sum, { size }) => sum + size, 0);
  if (largest(is) - largest(was) > Math.max(1, hosts / 4))
    return weakened("waves", `the largest wave grows from ${largest(was)} to ${largest(is)} hosts`);
  // These edits leave today's sizes as they are, but matter for other hosts or a larger fleet.
  return was.slice(0, -1).flatMap((old, k) => {
    const next = is.length === was.length ? is[k] : is.find(({ name }) => name === old.name);
    if (next === undefined) return [];
    if (old.selector !== null && canonicalJson(old.selector) !== canonicalJson(next.selector))
      return changed("waves", `wave ${old.name} has another selector`);
    return ifHigher("waves", old.upTo, next.upTo, () => [], `upTo of wave ${old.name}`);
  });
}

function compareChecks(old: FrozenCheck, next: FrozenCheck, what: string): GateChange[] {
  const edit = (field: keyof FrozenCheck, isLaxer: boolean): GateChange[] =>
    isLaxer ? weakened("analysis", `${field} of ${what} changes from ${old[field]} to ${next[field]}`) : [];
  const byField: Record<Exclude<keyof FrozenCheck, "name">, GateChange[]> = {
    provider: old.provider === next.provider ? [] : changed("analysis", `${what} has another provider`),
    query: old.query === next.query ? [] : changed("analysis", `${what} has another query`),
    condition: edit("condition", !implies(next.condition, old.condition)),
    count: edit("count", next.count < old.count),
    failureLimit: edit("failureLimit", next.failureLimit > old.failureLimit),
    inconclusiveLimit: edit("inconclusiveLimit", next.inconclusiveLimit > old.inconclusiveLimit),
    intervalMs: ifShorter("analysis", old.intervalMs, next.intervalMs, `interval of ${what}`),
    initialDelayMs: ifShorter("analysis", old.initialDelayMs, next.initialDelayMs, `initialDelay of ${what}`),
  };
  return Object.values(byField).flat();
}

/**
 * Whether every value that meets `next` also meets `old`. Five samples are enough, because a condition flips only at
 * its limit.
 */
function implies(next: string, old: string): boolean {
  const limitOf = (condition: string): number => Number(CONDITION.exec(condition)?.[2]);
  const meets = (condition: string, value: number): boolean =>
    evaluateResult(condition, { series: [{ labels: {}, value }] }).outcome === "passed";
  const [a, b] = [limitOf(next), limitOf(old)];
  return [-Number.MAX_VALUE, a, (a + b) / 2, b, Number.MAX_VALUE].every(
    (value) => !meets(next, value) || meets(old, value),
  );
}
