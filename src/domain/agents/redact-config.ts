/**
 * Masks the secrets that are written into a configuration: any value whose key or form suggests one, and its copies.
 * References such as `${env:X}` stay readable.
 */
import { hasExpression, isMap } from "./config-compare.ts";
import { certainSecretsOf, isDistinctive } from "../secrets/detect.ts";
import { maskValue } from "../secrets/mask.ts";
import { itemPlace, labelOf, memberPlace, rootPlace, type Flows, type Place } from "../secrets/place.ts";
import { MASK, replaceRanges, valueFinder, type Range } from "../secrets/spans.ts";

export function redactConfig(config: unknown, flows?: Flows): unknown {
  const learned = new Set<string>();
  const shown = redact(config, rootPlace(flows), learned);
  return withoutCopies(shown, hasExpression, valueFinder(learned));
}

function redact(value: unknown, place: Place, learned: Set<string>): unknown {
  if (hasExpression(value)) return maskValue(value, place);
  if (Array.isArray(value)) return value.map((item, i) => redact(item, itemPlace(place, value[i - 1], item), learned));
  if (isMap(value)) {
    const label = labelOf(value);
    return Object.fromEntries(
      Object.entries(value).map(([key, inner]) => [key, redact(inner, memberPlace(place, key, label), learned)]),
    );
  }
  if (value === null || typeof value === "boolean" || value === "") return value;
  if (typeof value === "string" && value !== "[REDACTED]")
    for (const secret of certainSecretsOf({ text: value, place }).filter(isDistinctive)) learned.add(secret);
  return place.certainty === undefined ? maskValue(value, place) : MASK;
}

/** Masks what `find` finds in any text that is not exempt. */
export function withoutCopies(
  value: unknown,
  isExempt: (text: string) => boolean,
  find: (text: string) => Range[],
): unknown {
  if (typeof value === "string") return isExempt(value) ? value : replaceRanges(value, find(value));
  if (Array.isArray(value)) return value.map((inner) => withoutCopies(inner, isExempt, find));
  if (!isMap(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, withoutCopies(inner, isExempt, find)]));
}
