/** Compares a sent value with its effective value, allowing for the ways in which a collector rewrites values. */

/** `path` is the place of the value in the configuration. */
export function sameScalar(sent: unknown, effective: unknown, path: readonly string[]): boolean {
  const [a, b] = [textOf(sent), textOf(effective)];
  if (spellingsOf(a, path).includes(b)) return true;
  if (a !== "" && b !== "" && Number(a) === Number(b)) return true;
  const [first, second] = [nanosOf(a), nanosOf(b)];
  if (first !== undefined && second !== undefined) return first === second;
  // A size or an enum value that is dumped as its internal number cannot be compared.
  if (typeof sent === "string" && ["number", "bigint"].includes(typeof effective)) return Number.isNaN(Number(sent));
  return /^[a-z_]+$/i.test(a) && wordOf(a) === wordOf(b);
}

function textOf(scalar: unknown): string {
  if (typeof scalar === "string" || typeof scalar === "number" || typeof scalar === "bigint") return String(scalar);
  return scalar === null || scalar === undefined ? "" : JSON.stringify(scalar);
}

function spellingsOf(sent: string, path: readonly string[]): string[] {
  const key = path.at(-1) ?? "";
  const text = sent.replaceAll("$$", () => "$");
  if (key.endsWith("_url_path")) return [sent, text, `/${text}`];
  if (key === "endpoint" && path[0] === "service") return [sent, text, `http://${text}`, `https://${text}`];
  return [sent, text];
}

/** Enum values come back in the collector's spelling: `detailed` as `Detailed`, `WARNING` as `warn`. */
const wordOf = (text: string): string => text.toLowerCase().replace(/^warning$/, "warn");

const UNIT_NANOS: Readonly<Record<string, number>> = {
  ns: 1,
  us: 1e3,
  "\u00B5s": 1e3,
  "\u03BCs": 1e3,
  ms: 1e6,
  s: 1e9,
  m: 60e9,
  h: 3600e9,
  d: 86_400e9,
  w: 7 * 86_400e9,
  y: 365 * 86_400e9,
};
const PART = String.raw`(\d{1,15}(?:\.\d{0,9})?|\.\d{1,9})(${Object.keys(UNIT_NANOS)
  .toSorted((a, b) => b.length - a.length)
  .join("|")})`;
const DURATION = new RegExp(`^-?(?:${PART})+$`);
const PARTS = new RegExp(PART, "g");

/** A duration as Go or Prometheus writes it, such as `1m30s` or `1d`. A plain integer counts nanoseconds. */
function nanosOf(text: string): number | undefined {
  if (/^-?\d+$/.test(text)) return Number(text);
  if (!DURATION.test(text)) return undefined;
  const parts = Array.from(text.matchAll(PARTS), ([, count, unit = ""]) => Number(count) * (UNIT_NANOS[unit] ?? 0));
  return Math.round(parts.reduce((sum, part) => sum + part, 0)) * (text.startsWith("-") ? -1 : 1);
}
