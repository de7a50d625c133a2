/** Measures the effect of a change on a host, and compares it with the forecast. */
import type { Details } from "../finding.ts";
import { MIN_ITEMS } from "../gate/baseline.ts";
import { allowanceFor, type Forecast } from "../gate/flow-policy.ts";
import type { Counted, ForecastCounts } from "../gate/forecasts.ts";
import { expectedVolume, exportedOn, forecastOf, namesOf, siteOfRoute, type Route } from "../gate/routes.ts";
import { LONGEST_WAIT_MS, volumeWindowMs } from "../gate/timing.ts";
import { covers, exportedBy, ratio, totalsOf, warmedUp, type Totals } from "../ledger.ts";
import { hasGrown } from "../queue.ts";
import type { FlowSample } from "../summary.ts";
import type { Gauge, Measure, Notes, Observed } from "./rule.ts";
import type { Scene } from "./scene.ts";

export type Unit = "items" | "bytes";

/** Undefined if the baseline has no volume in this unit, or if nothing was accepted. */
function countOf(route: Route, unit: Unit, totals: Totals, { baseline }: Scene): Counted | undefined {
  const [{ of, before, ids, sources, feeds }, { sent, bytes }] = [route, exportedOn(route, totals)];
  // A collector counts an exporter's bytes for all its signals together, and may stop reporting them.
  const isShared =
    baseline.signals.some((it) => it !== of && it.exporters.some(({ id }) => id === before?.id)) ||
    Object.values(totals.signals).some((it) => it !== totals.signals[of.signal] && exportedBy(it, ids).sent > 0);
  if (of.isDerived || (unit === "bytes" && (isShared || (sent > 0 && bytes === 0)))) return undefined;
  // Receivers that the change adds to the exporter or takes from it are part of the effect.
  const isRewired = sources?.toSorted().join() !== feeds?.toSorted().join();
  const usual = expectedVolume(isRewired ? { ...route, sources: null } : route, unit, totals);
  return usual > 0 ? { sent: unit === "items" ? sent : bytes, usual } : undefined;
}

/** The measured counts for each forecast that has enough traffic in `samples`. */
export const countForecasts = (scene: Scene, samples: readonly FlowSample[]): ForecastCounts[] =>
  scene.routes.flatMap((route) => {
    const forecast = forecastOf(route, scene.policy);
    if (forecast === undefined) return [];
    const totals = totalsOf(warmedUp(samples, route.warmUpMs));
    const [items, bytes] = [countOf(route, "items", totals, scene), countOf(route, "bytes", totals, scene)];
    const isEnough = covers(totals.ms, Math.max(scene.policy.windowMs, 2 * route.delayMs));
    if (items === undefined || items.usual < MIN_ITEMS || !isEnough) return [];
    // A figure that only the baseline's own variation excuses is not shown.
    const isWithin = (noise: number): boolean => {
      const [least, most] = limitsOf(route, forecast, "items", scene, noise);
      return items.sent >= least * items.usual && items.sent <= most * items.usual;
    };
    if (!isWithin(0) && isWithin(noiseOf(route, "items"))) return [];
    return { exporter: forecast.exporter, signal: forecast.signal, items, ...(bytes && { bytes }) };
  });

const isCanary = ({ canaryWave = Infinity }: Forecast, { wave = 0 }: Scene): boolean => wave <= canaryWave;

export function againstForecast(route: Route, totals: Totals, scene: Scene, unit: Unit = "items"): Details["forecast"] {
  const forecast = forecastOf(route, scene.policy);
  const [expected, counted] = [forecast?.[unit], forecast && countOf(route, unit, totals, scene)];
  if (forecast === undefined || expected === undefined || counted === undefined) return undefined;
  const on = isCanary(forecast, scene) ? "canary" : "this host";
  return { expected, measured: counted.sent / counted.usual - 1, margin: forecast.margin, on };
}

export function noiseOf({ before }: Route, unit: Unit): number {
  const { mean = 0, deviation = 0 } = before?.volume?.[unit] ?? {};
  return Math.min(1, ratio(3 * deviation, mean));
}

/** The least and the most that the exporter may send, as multiples of its earlier volume. */
function limitsOf(route: Route, forecast: Forecast, unit: Unit, { policy }: Scene, noise: number): [number, number] {
  const factor = 1 + (forecast[unit] ?? 0);
  // A telemetry sample predicts sizes less well than counts.
  const margin = forecast.margin * (unit === "items" ? 1 : 2 * Math.max(1, factor));
  const allowed = (of: "delivery" | "growth"): number => allowanceFor(policy, of, route.of.signal, namesOf(route));
  const least = allowed("delivery") > 0 ? Math.min(factor, 1 - allowed("delivery")) : factor;
  const most = allowed("growth") > 0 ? Math.max(factor, 1 + allowed("growth")) : factor;
  return [(least - margin) * (1 - noise), (most + margin) * (1 + noise)];
}

/** More failures than this distort the result. */
const FAILURES = 0.02;

/** Hosts of later waves may have another mix of services, so only the canary must match the forecast. */
export const misses = (scene: Scene, unit: Unit, sign: -1 | 1): Gauge[] =>
  scene.routes.flatMap((route): Gauge | [] => {
    const [{ of, before, warmUpMs }, { policy }] = [route, scene];
    const [forecast, windowMs] = [forecastOf(route, policy), volumeWindowMs(policy, route.delayMs)];
    if (forecast?.[unit] === undefined || !isCanary(forecast, scene) || scene.age !== "current") return [];
    if (before?.wasFailing !== false || route.isDerived || windowMs > LONGEST_WAIT_MS) return [];
    if (allowanceFor(policy, "forecast", of.signal, namesOf(route)) > 0) return [];
    const [least, most] = limitsOf(route, forecast, unit, scene, noiseOf(route, unit));
    const measure = (totals: Totals): Measure | undefined => {
      const [counted, items] = [
        countOf(route, unit, totals, scene),
        countOf(route, "items", totals, scene)?.usual ?? 0,
      ];
      const it = exportedOn(route, totals);
      const isDistorted = ratio(it.failed, it.sent + it.failed) > before.failedShare + FAILURES;
      if (counted === undefined || items < 1 || it.sent === 0 || isDistorted || hasGrown(it, before.fill))
        return undefined;
      const { sent: measured, usual: offered } = counted;
      const [expected, limit] = [offered * (1 + (forecast[unit] ?? 0)), offered * (sign < 0 ? least : most)];
      const chance = 2 * offered * Math.sqrt(Math.max(measured / offered, least) / items);
      return { offered, expected, measured, limit, chance, items };
    };
    const explain = ({ total }: Observed): Notes => ({
      details: { unit, forecast: againstForecast(route, total, scene, unit) },
      allowances: [{ of: "forecast", signal: of.signal, component: forecast.exporter, drop: 1 }],
    });
    return { site: siteOfRoute(route), windowMs, warmUpMs, least: MIN_ITEMS, measure, explain };
  });
