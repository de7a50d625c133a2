/** Formats times and durations. The date is added if it is not today, and the year if it is not this year. */

/** Undefined means the browser's time zone. */
export type Zone = "UTC" | undefined;

/** Formatters are expensive to create. */
const formatters = new Map<string, Intl.DateTimeFormat>();
function format(at: number, zone: Zone, options: Intl.DateTimeFormatOptions): string {
  const key = `${zone ?? ""} ${JSON.stringify(options)}`;
  const known =
    formatters.get(key) ?? new Intl.DateTimeFormat("en-GB", { ...options, timeZone: zone, hourCycle: "h23" });
  formatters.set(key, known);
  return known.format(at);
}

const day = (at: number, zone: Zone): string => format(at, zone, { year: "numeric", month: "2-digit", day: "2-digit" });

/** `02:08` today, `26 Nov 11:02` on another day, `26 Nov 2025 11:02` in another year. */
export function absolute(at: number, now: number, zone: Zone, seconds = false): string {
  const time = clock(at, zone, seconds);
  if (day(at, zone) === day(now, zone)) return time;
  const sameYear = format(at, zone, { year: "numeric" }) === format(now, zone, { year: "numeric" });
  const date = format(at, zone, { day: "numeric", month: "short", ...(sameYear ? {} : { year: "numeric" }) });
  return `${date} ${time}`;
}

export const clock = (at: number, zone: Zone, seconds = true): string =>
  format(at, zone, { hour: "2-digit", minute: "2-digit", ...(seconds ? { second: "2-digit" } : {}) });

/** A rounded duration, such as `40 s`, `6 min`, `26 h` or `3 d`. The unit changes at 90 s, 90 min and 48 h. */
export function span(ms: number): string {
  const s = Math.max(0, Math.round(ms / 1_000));
  if (s < 90) return `${s} s`;
  if (s < 5_400) return `${Math.round(s / 60)} min`;
  return s < 172_800 ? `${Math.round(s / 3_600)} h` : `${Math.round(s / 86_400)} d`;
}

/** `02:08 (6 min ago)`, or `02:16 (in 2 min)` for a time in the future. */
export function since(at: number, now: number, zone: Zone, seconds = false): string {
  return `${absolute(at, now, zone, seconds)} (${at - now > 1_500 ? `in ${span(at - now)}` : `${span(now - at)} ago`})`;
}

/** `02:40 (in 26 min)`, or `02:40 (due)` once the time has passed. */
export function until(at: number, now: number, zone: Zone): string {
  const text = absolute(at, now, zone, at - now < 120_000);
  return at <= now ? `${text} (due)` : `${text} (in ${span(at - now)})`;
}

/** An exact duration: `1 min 10 s`. */
export function took(ms: number): string {
  if (ms < 1_000) return `${Math.max(0, Math.round(ms))} ms`;
  const s = Math.round(ms / 1_000);
  if (s < 60) return `${s} s`;
  return s < 3_600
    ? `${Math.floor(s / 60)} min ${s % 60} s`
    : `${Math.floor(s / 3_600)} h ${Math.floor((s % 3_600) / 60)} min`;
}

/** The zone's UTC offset, such as `UTC+1`. The offset depends on the time, because of daylight saving. */
export function zoneName(at: number, zone: Zone): string {
  if (zone === "UTC") return "UTC";
  const parts = new Intl.DateTimeFormat("en-GB", { timeZone: zone, timeZoneName: "shortOffset" }).formatToParts(at);
  const name = parts.find(({ type }) => type === "timeZoneName")?.value ?? "local";
  return name === "GMT" ? "UTC+0" : name.replace("GMT", "UTC");
}
