/** The forecasts that a rollout checks, and how their results are shown. Changes are fractions: -0.38 is 38% less. */
import { DEFAULT_FORECAST_MARGIN, type Declaration } from "../../gitops/kinds/data-flow.ts";
import {
  ALMOST_ALL,
  fractionOf,
  unusedOf,
  type Allowance,
  type FlowPolicy,
  type Effect,
  type Forecast,
} from "./flow-policy.ts";
import { printableName } from "../../explain/describe-headline.ts";
import { serviceName } from "../services/counts.ts";

/** What a host has sent, and what it would have sent without the change. */
export type Counted = { sent: number; usual: number };
export type ForecastCounts = Pick<Forecast, "exporter" | "signal"> & { items: Counted; bytes?: Counted };

export const hasForecast = ({ declared = [] }: FlowPolicy, fleet: string): boolean =>
  declared.some((it) => it.forecast !== undefined && it.fleet === fleet);

/** `used`: the declarations of the fleet's latest successful rollout. */
export function declaredForecasts(policy: FlowPolicy, fleet: string, used: readonly Declaration[]): Forecast[] {
  const current = unusedOf(policy, fleet, used).flatMap(({ exporter, signal, forecast }): Forecast[] => {
    if (exporter === undefined || signal === undefined || forecast === undefined) return [];
    const { items, bytes, margin = DEFAULT_FORECAST_MARGIN, configuration, lostServices } = forecast;
    if (configuration !== policy.configuration) return [];
    const effect = { items: fractionOf(items), ...(bytes !== undefined && { bytes: fractionOf(bytes) }) };
    return [{ exporter, signal, ...effect, margin: fractionOf(margin), ...(lostServices && { lostServices }) }];
  });
  return current.filter((it) => current.findLast((other) => isSameStream(it, other)) === it);
}

type Stream = Pick<Forecast, "exporter" | "signal">;
export const isSameStream = (a: Stream, b: Stream): boolean => a.exporter === b.exporter && a.signal === b.signal;

/**
 * Turns a forecast into allowances for a host that catches up. That host may have missed other changes too, so it need
 * not match the forecast.
 */
export function allowancesOf(forecast: Forecast): Allowance[] {
  const { exporter: component, signal, items, bytes = items, margin, lostServices = [] } = forecast;
  const [drop, growth] = [items <= -1 ? 1 : Math.min(ALMOST_ALL, margin - items), Math.max(items, bytes)];
  return [
    ...(items < 0 ? [{ of: "delivery", signal, component, drop } as const] : []),
    ...(growth > 0 ? [{ of: "growth", signal, component, drop: growth + margin } as const] : []),
    ...lostServices.map((name): Allowance => ({ of: "service", signal, component: serviceName(name), drop: 1 })),
  ];
}

/** The sums over the hosts of one wave. `bytes` is absent unless they all report sizes. */
export type WaveCounts = ForecastCounts & { wave: number; hosts: number };
export type ForecastResult = Stream &
  Pick<Forecast, "lostServices"> & {
    forecast: Effect;
    margin: number;
    /** Null until a host has measured this forecast. */
    canary: (Effect & { wave: number; hosts: number }) | null;
  };

export const effectOf = ({ items, bytes }: Pick<ForecastCounts, "items" | "bytes">): Effect => ({
  items: items.sent / items.usual - 1,
  ...(bytes !== undefined && { bytes: bytes.sent / bytes.usual - 1 }),
});

/** The canary is the first wave that has measured the forecast. */
export function resultOf(forecast: Forecast, counts: readonly WaveCounts[]): ForecastResult {
  const { exporter, signal, items, bytes, margin, lostServices } = forecast;
  const [first] = counts.filter((it) => isSameStream(it, forecast)).toSorted((a, b) => a.wave - b.wave);
  return {
    exporter,
    signal,
    forecast: { items, ...(bytes !== undefined && { bytes }) },
    margin,
    ...(lostServices && { lostServices }),
    canary: first === undefined ? null : { wave: first.wave, hosts: first.hosts, ...effectOf(first) },
  };
}

export function withCanary(forecast: Forecast, counts: readonly WaveCounts[]): Forecast {
  const { canary } = resultOf(forecast, counts);
  return canary === null ? forecast : { ...forecast, canaryWave: canary.wave };
}

/** Formats a change as a percentage. Only a total loss is shown as −100%. */
export function changeText(change: number): string {
  const percent = change > -1 ? Math.max(-99, Math.round(change * 100)) : -100;
  return percent === 0 ? "0%" : `${percent < 0 ? "−" : "+"}${Math.abs(percent)}%`;
}

export const marginText = (margin: number): string => `±${Number((margin * 100).toFixed(3))} points`;

/** Such as "audit loses all its logs; ". Empty without a lost service. */
export function lossText(services: readonly string[] = [], signal: string): string {
  const names = services.slice(0, MAX_NAMED).map(printableName);
  const more = services.length > names.length ? ` and ${services.length - names.length} more` : "";
  const verb = services.length === 1 ? "loses all its" : "lose all their";
  return services.length === 0 ? "" : `${names.join(", ")}${more} ${verb} ${signal}; `;
}
const MAX_NAMED = 20;

/** What reviewers must see of a declared forecast, also where no sample can be run. */
export const declaredEffect = ({
  signal,
  exporter,
  items,
  margin,
  lostServices,
}: Forecast): { code: string; message: string } => ({
  code: DECLARED,
  message: `declared for the canary: ${signal} to ${exporter}: ${lossText(lostServices, signal)}${changeText(items)} items, margin ${marginText(margin)}`,
});
export const DECLARED = "declared";

/** One line of text for each forecast that wave `k` has measured. */
export const describeCanary = (results: readonly ForecastResult[], k: number): string[] =>
  results.flatMap((it) => (it.canary?.wave === k ? describeForecast(it) : []));

/** For example "logs to otlp_http: forecast −38%, canary −36% (margin ±10 points)". */
export function describeForecast(
  { exporter, signal, forecast, margin, canary, lostServices }: ForecastResult,
  hasEnded = false,
): string {
  const pair = (unit: keyof Effect, missing: string): string => {
    const measured = canary?.[unit];
    return `forecast ${changeText(forecast[unit] ?? 0)}, ${measured === undefined ? missing : `canary ${changeText(measured)}`}`;
  };
  const missing = hasEnded || canary !== null ? "not measured" : "not measured yet";
  const bytes = forecast.bytes === undefined ? "" : `; bytes: ${pair("bytes", missing)}`;
  return `${signal} to ${exporter}: ${lossText(lostServices, signal)}${pair("items", missing)} (margin ${marginText(margin)})${bytes}`;
}
