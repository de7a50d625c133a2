/** The settings of a reported configuration whose values the server cannot see, and so cannot compare. */
import { hasExpression, isMap } from "../agents/config-compare.ts";
import type { ReportedFile } from "../agents/mask-report.ts";
import { UNSEEN_REASONS, type WatchedReportGroup } from "../api-schemas/watched.ts";
import { isOpampExtension } from "../fleet/components.ts";
import { untypedNumbers } from "../import/untyped-numbers.ts";
import { MASK } from "../secrets/spans.ts";
import { dumpOf, isExact, rawOf } from "./reported-config.ts";

type Unseen = WatchedReportGroup["unseen"][number];

/** What this server, a collector and its embedded Prometheus settings print in place of a secret. */
const MASKS = [MASK, "[REDACTED]", "<secret>"];

/** Why a text does not show its value. Undefined if it does. */
export function hiddenReason(value: unknown): Unseen["reason"] | undefined {
  if (hasExpression(value)) return "reference";
  return typeof value === "string" && MASKS.some((mask) => value.includes(mask)) ? "secret" : undefined;
}

/** The `opamp` extension only connects the host, and always has a token. It does not affect telemetry. */
export const isOfOpamp = ([section, id = ""]: readonly string[]): boolean =>
  section === "extensions" && isOpampExtension(id);

const isZero = (value: unknown): boolean =>
  typeof value === "object" && value !== null ? Object.values(value).every(isZero) : !value;
const isHollow = (entry: unknown): boolean => isMap(entry) && isZero(entry);

/**
 * A dump omits most settings without a trace, so for a lossy report this list is never complete. An entry of a list
 * in which nothing is set is such a trace.
 */
export function findUnseen(files: readonly ReportedFile[]): Unseen[] {
  const isDump = !isExact(files);
  const walk = (value: unknown, path: readonly string[]): Unseen[] => {
    if (isOfOpamp(path)) return [];
    const at = (reason: Unseen["reason"] | undefined): Unseen[] => (reason ? [{ path: path.join("."), reason }] : []);
    if (isMap(value)) return Object.entries(value).flatMap(([key, inner]) => walk(inner, [...path, key]));
    if (!Array.isArray(value)) {
      const reason = hiddenReason(value);
      // A dump has expanded values, so `${1}` in it is only text.
      return at(isDump && reason === "reference" ? undefined : reason);
    }
    if (isDump && value.some(isHollow)) return at("omitted");
    return value.flatMap((item: unknown, index) =>
      isHeader(item) ? walk(item.value, [...path, item.name]) : walk(item, [...path, String(index)]),
    );
  };
  const config = rawOf(files) ?? dumpOf(files);
  const untyped = untypedNumbers(config)
    .filter((path) => !isOfOpamp(path.map(String)))
    .map((path): Unseen => ({ path: path.join("."), reason: "type" }));
  return [...walk(config, []), ...untyped].toSorted(
    (a, b) => UNSEEN_REASONS.indexOf(a.reason) - UNSEEN_REASONS.indexOf(b.reason),
  );
}

/** A dump has headers as a list of names and values. */
const isHeader = (item: unknown): item is { name: string; value: unknown } =>
  isMap(item) && typeof item["name"] === "string" && "value" in item && Object.keys(item).length === 2;
