/** Finds new errors of exporters in the collector's log. Only masked text leaves this module. */
import { latestErrors, type LoggedError } from "../../domain/data-flow/error-log.ts";
import { errorTextOf } from "../../domain/data-flow/error-text.ts";
import type { Clock } from "../clock.ts";
import type { Log } from "../host/service.ts";
import type { LogTail } from "./log-tail.ts";

/** Returns the new errors, with times on the monotonic clock. Never throws. */
export type ErrorSource = () => Promise<LoggedError[]>;

/** `redact` is safe only for lines logged since the Unix time `sinceMs`. Older lines may contain unknown secrets. */
export type Redaction = { redact: (text: string) => string; sinceMs: number };

type Deps = {
  tails: readonly LogTail[];
  /** Returns undefined if the host does not share its logs. */
  redaction: () => Promise<Redaction | undefined>;
  clock: Pick<Clock, "nowNanos" | "monotonicMs">;
  log: Pick<Log, "warn">;
};

export function createErrorSource({ tails, redaction, clock, log }: Deps): ErrorSource {
  let hasWarned = false;
  const failed = (error: unknown): undefined => {
    if (!hasWarned) log.warn({ error: String(error) }, "cannot report the exporters' errors from the collector's log");
    hasWarned = true;
    return undefined;
  };
  /**
   * Caches the masked form of each logged text. An error usually repeats, and collecting the host's secrets starts
   * programs.
   */
  let masked = new Map<string, string>();
  return async () => {
    const parts = await Promise.all(tails.map((tail) => tail().catch(failed)));
    const found = latestErrors(parts.flatMap((part) => part?.text.split("\n") ?? []));
    if (found.some(({ text }) => !masked.has(text))) {
      const rules = await redaction().catch(failed);
      if (rules === undefined) return [];
      const redactable = found.filter(({ atMs }) => atMs >= rules.sinceMs);
      masked = new Map(redactable.map(({ text }) => [text, errorTextOf(rules.redact(text))]));
    }
    const offsetMs = Number(clock.nowNanos() / 1_000_000n) - clock.monotonicMs();
    return found.flatMap((it) => {
      const text = masked.get(it.text) ?? "";
      return text === "" ? [] : { ...it, text, atMs: it.atMs - offsetMs };
    });
  };
}
