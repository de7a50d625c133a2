/** Zod schemas that parse the durations and sizes in configuration files into milliseconds and bytes. */
import { z } from "zod";
import { parseDuration } from "../gitops/duration.ts";

const NO_DURATION = "must be a duration, for example 90s, 5m, 1h30m or 30d";
const NO_SIZE = "must be a size, for example 64MiB";

/**
 * Parses `90s`, `1h30m`, `30d` or `0` into milliseconds. It has no upper limit, unlike durations in Git, so that
 * retention periods can be long.
 */
export const durationMs = z.union([z.string(), z.number()], { error: NO_DURATION }).transform((value, context) => {
  // 0.1.0 also accepts `1d0`.
  const ms = parseDuration(String(value).replace(/d0$/, "d"), Number.MAX_SAFE_INTEGER);
  if (ms === undefined) {
    context.addIssue({ code: "custom", message: NO_DURATION });
    return z.NEVER;
  }
  return ms;
});

const UNITS_BYTES: Record<string, number> = { "": 1, B: 1, KiB: 1024, MiB: 1024 ** 2, GiB: 1024 ** 3 };

/** `64MiB`, `4KiB` or a number of bytes → bytes. */
export const sizeBytes = z.union([z.string(), z.number()], { error: NO_SIZE }).transform((value, context) => {
  const match = /^(\d+)\s*(B|KiB|MiB|GiB)?$/.exec(String(value));
  if (match === null) {
    context.addIssue({ code: "custom", message: NO_SIZE });
    return z.NEVER;
  }
  return Number(match[1]) * (UNITS_BYTES[match[2] ?? ""] ?? 1);
});

/** A transfer rate in bytes per second. Below the minimum, a reader would time out between chunks. */
export const rate = sizeBytes.refine((bytes) => bytes >= 1024 ** 2, "must be at least 1MiB (per second)");
