/** Rates of telemetry items. */
const COMPACT = new Intl.NumberFormat("en-US", { notation: "compact", maximumSignificantDigits: 3 });
const SMALL = new Intl.NumberFormat("en-US", { maximumFractionDigits: 2 });

export const SIGNAL_ITEMS = { traces: "Spans", metrics: "Metric points", logs: "Log records" } as const;

/** Formats a rate, such as `12.3K/s`. A tiny rate is never rounded to zero, because zero means that data stopped. */
export function perSecond(rate: number): string {
  if (rate > 0 && rate < 0.01) return "<0.01/s";
  return `${(rate < 1 ? SMALL : COMPACT).format(rate)}/s`;
}
