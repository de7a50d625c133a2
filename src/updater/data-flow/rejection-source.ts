/** Finds new partial successes in the places where the collector's log can be. Only numbers and IDs leave this module. */
import { rejectionIn } from "../../domain/data-flow/rejection-log.ts";
import type { LogExcerpt } from "../../domain/data-flow/rejections.ts";
import type { Clock } from "../clock.ts";
import type { Log } from "../host/service.ts";
import type { LogTail } from "./log-tail.ts";

/** Returns the new rejections, with times on the monotonic clock. Never throws. */
export type RejectionSource = () => Promise<LogExcerpt>;

type Deps = { tails: readonly LogTail[]; clock: Pick<Clock, "nowNanos" | "monotonicMs">; log: Pick<Log, "warn"> };

export function createRejectionSource({ tails, clock, log }: Deps): RejectionSource {
  let hasWarned = false;
  const unreadable = (error: unknown) => {
    if (!hasWarned) log.warn({ error: String(error) }, "cannot read the collector's log; rejected items count as sent");
    hasWarned = true;
    return { text: "", hasGap: true };
  };
  return async () => {
    const parts = await Promise.all(tails.map((tail) => tail().catch(unreadable)));
    const offsetMs = Number(clock.nowNanos() / 1_000_000n) - clock.monotonicMs();
    const found = parts.flatMap(({ text }) => text.split("\n").flatMap((line) => rejectionIn(line) ?? []));
    return {
      rejections: found.map((it) => ({ ...it, atMs: it.atMs - offsetMs })),
      hasGap: parts.some(({ hasGap }) => hasGap),
    };
  };
}
