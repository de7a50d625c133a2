/** A host's flow reports as chart series. Pure. */
import type { AgentFlow } from "./reads-hosts.ts";

type Report = Pick<AgentFlow["history"][number], "at" | "windowSeconds" | "rates">;
type Rates = Report["rates"]["signals"][number];
export type Signal = Rates["signal"];
export type Outcome = "accepted" | "refused" | "sent" | "failed";

/** Consecutive windows never touch exactly, because the server timestamps them on arrival. */
const GAP_TOLERANCE_MS = 10_000;

/** The reports in time order, with null where no report covers the time between two of them. */
export function withGaps(history: readonly Report[]): { timeMs: number; report: Report | null }[] {
  return history.flatMap((report, index) => {
    const timeMs = Date.parse(report.at);
    const startMs = timeMs - report.windowSeconds * 1_000;
    const previousMs = Date.parse(history[index - 1]?.at ?? report.at);
    const gap = startMs - previousMs > GAP_TOLERANCE_MS ? [{ timeMs: startMs, report: null }] : [];
    return [...gap, { timeMs, report }];
  });
}

/** Zero if the report does not list the signal. Null if there is no report, because the rate is then unknown. */
export const rateOf = (report: Report | null, signal: Signal, outcome: Outcome): number | null =>
  report === null ? null : (report.rates.signals.find((it) => it.signal === signal)?.[outcome] ?? 0);

export const signalsOf = (history: readonly Report[]): Signal[] =>
  (["traces", "metrics", "logs"] as const).filter((signal) =>
    history.some(({ rates }) => rates.signals.some((it) => it.signal === signal)),
  );
