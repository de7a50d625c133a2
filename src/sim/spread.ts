/** Distributions of durations across hosts: fixed, between two bounds, or with a long tail. */
import { z } from "zod";
import { durationMs } from "../domain/config/units.ts";

export type Spread =
  | { kind: "fixed"; ms: number }
  | { kind: "uniform"; minMs: number; maxMs: number }
  | { kind: "tail"; medianMs: number; p99Ms: number };

/** The largest timer delay. A larger one fires immediately. */
export const LONGEST_MS = 2 ** 31 - 1;
export const duration = durationMs.refine((ms) => ms <= LONGEST_MS, "must be at most 24 days");

/** Durations are capped at this multiple of p99, so that a scenario always ends. */
const LONGEST = 10;

const range = z
  .strictObject({ min: duration, max: duration })
  .refine(({ min, max }) => min <= max, "min is longer than max")
  .transform(({ min, max }): Spread => ({ kind: "uniform", minMs: min, maxMs: max }));
const tail = z
  .strictObject({ median: duration, p99: duration })
  .refine(({ median, p99 }) => median <= p99, "median is longer than p99")
  .transform(({ median, p99 }): Spread => ({ kind: "tail", medianMs: median, p99Ms: p99 }));

/** `2s`, `{min: 1s, max: 5s}` or `{median: 2s, p99: 30s}`. */
export const spread = z.union([duration.transform((ms): Spread => ({ kind: "fixed", ms })), range, tail], {
  error: "must be a duration, {min, max} or {median, p99}",
});

/**
 * The duration in milliseconds at the quantile `chance`, in [0, 1). A `tail` is a log-logistic distribution with the
 * given median and p99.
 */
export function sample(of: Spread, chance: number): number {
  if (of.kind === "fixed") return of.ms;
  if (of.kind === "uniform") return Math.round(of.minMs + (of.maxMs - of.minMs) * chance);
  if (of.medianMs === 0) return 0;
  const exponent = Math.log(of.p99Ms / of.medianMs) / Math.log(99);
  return Math.round(Math.min(of.medianMs * (chance / (1 - chance)) ** exponent, of.p99Ms * LONGEST, LONGEST_MS));
}
