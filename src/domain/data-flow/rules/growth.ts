/** Finds more data, and more memory, than the host had before. */
import { typeOf } from "../components.ts";
import { COLLECTOR } from "../finding.ts";
import { enoughItems, FEWEST_ITEMS, intakeOf, MIN_ITEMS } from "../gate/baseline.ts";
import { addedTo } from "../gate/flow-change.ts";
import { allowanceFor, maxGrowthOf, maxStepOf, type Forecast } from "../gate/flow-policy.ts";
import { expectedVolume, exportedOn, forecastOf, namesOf, siteOfRoute, type Route } from "../gate/routes.ts";
import { LONGEST_WAIT_MS, rateWindowMs, STEP_WINDOW_MS, volumeWindowMs } from "../gate/timing.ts";
import { acceptedBy, sumOf, type Totals } from "../ledger.ts";
import { perSecond } from "../summary.ts";
import { SURGE } from "./exporters.ts";
import { againstForecast, noiseOf, type Unit } from "./forecast.ts";
import type { Gauge, Measure } from "./rule.ts";
import type { Scene } from "./scene.ts";

const byFactor = (expected: number, measured: number, allowed: number, tolerance: number): Measure => ({
  offered: expected,
  expected,
  measured,
  intended: expected * (1 + allowed),
  limit: expected * (1 + allowed) * (1 + tolerance),
});

/** A new receiver may read a file that another receiver reads too. */
export const addedReceivers = ({ baseline, change, policy, age, ...scene }: Scene): Gauge[] =>
  baseline.signals.flatMap(({ signal, rate, isDerived }) =>
    addedTo(change.inputs, signal).flatMap(({ id, everyMs, entrances = [] }): Gauge | [] => {
      const sources = scene.sources.filter(({ of }) => of.signal === signal);
      const windowMs = Math.max(STEP_WINDOW_MS, rateWindowMs(policy, everyMs));
      const isSuccessor = sources.some(({ ids, isChanged }) => ids === null || (isChanged && ids.includes(id)));
      if (isSuccessor || isDerived || age !== "current" || windowMs > LONGEST_WAIT_MS) return [];
      // A second scraper of a type may repeat the first, so it is held like an edit of that one.
      const isSecond = everyMs > 0 && sources.some(({ before }) => typeOf(before.id) === typeOf(id));
      const [allowed, tolerance] = [allowanceFor(policy, "surge", signal, [id]), isSecond ? maxStepOf : maxGrowthOf];
      const measure = ({ signals: { [signal]: it }, ms }: Totals): Measure | undefined => {
        const [items, usual] = [acceptedBy(it, [id]), (rate * ms) / 1000];
        // With uneven traffic, the other receivers in the same period are a better reference than the baseline.
        const others = it.accepted - items || usual;
        // Senders that have moved from another port add nothing.
        const [from, to] = entrances.length > 0 ? [Math.max(others, usual), it.accepted] : [others, others + items];
        return items === 0 ? undefined : { ...byFactor(from, to, allowed, tolerance(policy)), items };
      };
      const afterMs = Math.min(windowMs, policy.windowMs + everyMs);
      return { site: { kind: "receiver", signal, id }, windowMs, afterMs, least: MIN_ITEMS, measure };
    }),
  );

/** The multiple of its earlier volume that a forecast lets an exporter send. Sizes keep the usual tolerance too. */
function forecastLimit(forecast: Forecast | undefined, unit: Unit, tolerance: number): number {
  if (forecast === undefined) return 0;
  const { items, bytes = items, margin } = forecast;
  return unit === "items" ? 1 + items + margin : (1 + bytes + margin) * (bytes > 0 ? 1 + tolerance : 1);
}

export function volumes(scene: Scene, unit: Unit): Gauge[] {
  const routes = scene.routes.filter(({ before }) => before?.wasFailing === false && before.volume?.[unit]?.mean);
  // A collector counts an exporter's bytes for all its signals together.
  const groups = Map.groupBy(scene.age === "current" ? routes : [], (it) => (unit === "bytes" ? it.before?.id : it));
  return [...groups.values()].flatMap((same) => volumeOf(same, unit, scene));
}

function volumeOf(routes: readonly Route[], unit: Unit, scene: Scene): Gauge | [] {
  const [{ policy }, route] = [scene, routes.find((it) => it.isTouched)];
  const most = (valueOf: (it: Route) => number): number => Math.max(...routes.map(valueOf));
  const windowMs = most((it) => volumeWindowMs(policy, it.delayMs));
  if (route?.before == null || windowMs > LONGEST_WAIT_MS) return [];
  const isSelected = unit === "items" && route.selectsOtherwise === true && !route.isDerived;
  const tolerance = Math.min(maxGrowthOf(policy), isSelected ? maxStepOf(policy) : Infinity);
  const [noise, { sentRate }] = [most((it) => noiseOf(it, unit)), route.before];
  const allowed = most((it) => allowanceFor(policy, "growth", it.of.signal, namesOf(it)));
  const forecast = most((it) => forecastLimit(forecastOf(it, policy), unit, tolerance));
  const factor = Math.max((1 + Math.max(tolerance, noise)) * (1 + allowed), forecast * (1 + noise));
  const measure = (totals: Totals): Measure | undefined => {
    const items = sumOf(routes, (it) => exportedOn(it, totals).sent);
    const expected = sumOf(routes, (it) => expectedVolume(it, unit, totals));
    const measured = unit === "items" ? items : sumOf(routes, (it) => exportedOn(it, totals).bytes);
    // A connector's output does not follow the intake, so it must have grown in absolute terms too.
    const absolute = route.isDerived ? (factor * sentRate * totals.ms) / 1000 : 0;
    const limit = unit === "bytes" ? expected * factor : Math.max(absolute, expected * (factor + 2 / Math.sqrt(items)));
    return measured * expected === 0 ? undefined : { ...byFactor(expected, measured, allowed, 0), limit, items };
  };
  return {
    site: siteOfRoute(route),
    windowMs,
    warmUpMs: route.warmUpMs,
    least: enoughItems(sentRate),
    measure,
    explain: ({ total }) => ({
      details: { unit, rateBefore: sentRate, forecast: againstForecast(route, total, scene, unit) },
    }),
  };
}

/** Rare traffic fills no window. Connectors have no counters, and a forecast has its own rule. */
export const copies = ({ routes, policy, ledger }: Scene): Gauge[] =>
  routes.flatMap((route): Gauge | [] => {
    const { of, before, feeds } = route;
    if (before?.wasFailing !== false || route.isDerived || !route.isTouched || forecastOf(route, policy)) return [];
    const usual = Math.max(1, route.share, before.volume?.items.mean ?? 0);
    const allowed = allowanceFor(policy, "growth", of.signal, namesOf(route));
    const measureIn = (it: Totals): Measure =>
      byFactor(
        usual * acceptedBy(it.signals[of.signal], feeds),
        exportedOn(route, it).sent,
        allowed,
        maxGrowthOf(policy),
      );
    const [all, latest] = [measureIn(ledger.total), measureIn(ledger.window(2 * policy.windowMs).total)];
    // A backlog from before the change ends.
    const items = latest.measured >= MIN_ITEMS && latest.measured <= latest.limit ? 0 : all.expected;
    const afterMs = volumeWindowMs(policy);
    return { site: siteOfRoute(route), afterMs, least: FEWEST_ITEMS, measure: () => ({ ...all, items }) };
  });

/** Smaller growth is ignored, because a small collector's memory can double for harmless reasons. */
const MIN_MEMORY_GROWTH = 100 * 2 ** 20;

export function memory({ baseline: { memoryBytes: before, signals }, policy, age }: Scene): Gauge[] {
  if (!before || signals.length === 0 || allowanceFor(policy, "memory", null) > 0) return [];
  const tolerance = Math.max(MIN_MEMORY_GROWTH / before, policy.maxMemoryGrowth);
  const hasMoreLoad = (total: Totals): boolean =>
    signals.some((it) => perSecond(intakeOf(it, total), total.ms) > it.rate * SURGE);
  const gauge: Gauge = {
    site: COLLECTOR,
    measure: ({ memoryBytes }) => (memoryBytes === null ? undefined : byFactor(before, memoryBytes, 0, tolerance)),
    explain: ({ total }) => ({
      caveat: hasMoreLoad(total) ? "traffic" : age === "current" ? undefined : "uncertain",
      // A collector that has just started may be working off a backlog.
      mayBeBuffered: true,
      allowances: [{ of: "memory", signal: null, drop: 1 }],
    }),
  };
  return [gauge];
}
