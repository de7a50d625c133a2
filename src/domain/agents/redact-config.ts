/**
 * Masks secrets in an effective configuration. The collector expands `${env:X}` before it reports, so the report
 * contains the host's secrets. A value that was sent as an expression is shown as sent, its expansion is masked
 * wherever else it appears, and so is any value whose key or form suggests a secret.
 */
import { hasExpression, isAbsent, isMap, memberOf, namedValues } from "./config-compare.ts";
import { certainSecretsOf, isDistinctive } from "../secrets/detect.ts";
import { maskValue } from "../secrets/mask.ts";
import { itemPlace, labelOf, memberPlace, rootPlace, type Flows, type Place } from "../secrets/place.ts";
import { MASK, replaceRanges, valueFinder, type Range } from "../secrets/spans.ts";

/** `sent` lists the configurations, as parsed YAML, that `effective` may have come from. */
export function redactConfig(effective: unknown, sent: readonly unknown[], flows?: Flows): unknown {
  const learned = new Set<string>();
  const shown = redact(effective, sent, { place: rootPlace(flows), isUnsure: false, learned });
  return plainOf(shown, valueFinder(learned));
}

/** `isUnsure`: any value here may be the expansion of an expression. */
type Walk = { place: Place; isUnsure: boolean; learned: Set<string> };

function redact(value: unknown, sent: readonly unknown[], walk: Walk): unknown {
  const { place, learned } = walk;
  const expression = sent.find(hasExpression);
  if (expression !== undefined) {
    learn(expression, value, learned);
    return new AsSent(String(maskValue(expression, place)));
  }
  if (Array.isArray(value)) return redactList(value, sent, walk);
  if (isMap(value)) return redactMap(value, sent, walk);
  // A scalar replaced a structure that had an expression, so any part of it may be secret.
  if (sent.some(containsExpression)) return MASK;
  if (value === null || typeof value === "boolean" || value === "") return value;
  if (typeof value === "string" && value !== "[REDACTED]")
    for (const secret of certainSecretsOf({ text: value, place }).filter(isDistinctive)) learned.add(secret);
  return walk.isUnsure || place.certainty !== undefined ? MASK : maskValue(value, place);
}

function redactMap(value: Record<string, unknown>, sent: readonly unknown[], walk: Walk): unknown {
  const maps = sent.flatMap((one) => (isMap(one) ? [one] : Array.isArray(one) ? [namedValues(one) ?? {}] : []));
  const entries = Object.entries(value).map(([key, inner]): [string, unknown] => [
    key,
    redact(inner, membersOf(maps, key), { ...walk, place: memberPlace(walk.place, key, labelOf(value)) }),
  ]);
  return Object.fromEntries(entries);
}

const membersOf = (maps: readonly Record<string, unknown>[], key: string): unknown[] =>
  maps.map((map) => memberOf(map, key)).filter((one) => !isAbsent(one));

function redactList(value: readonly unknown[], sent: readonly unknown[], walk: Walk): unknown {
  const maps = sent.filter(isMap);
  if (maps.length > 0 && namedValues(value) !== undefined)
    return value.map((entry) => redactNamed(entry as Record<string, unknown>, maps, walk));
  const lists = sent.filter(Array.isArray) as unknown[][];
  const fitting = lists.filter((list) => list.length === value.length);
  // If the length of the list changed, any item may be the one that had an expression.
  const isUnsure = lists.some((list) => list.length !== value.length && list.some(containsExpression));
  const inner = (i: number): Walk => ({
    ...walk,
    place: itemPlace(walk.place, value[i - 1], value[i]),
    isUnsure: walk.isUnsure || isUnsure,
  });
  return value.map((entry, i) => redact(entry, isUnsure ? [] : fitting.map((list) => list[i]), inner(i)));
}

/** Redacts one entry of a header list that was sent as a map. */
function redactNamed(entry: Record<string, unknown>, maps: readonly Record<string, unknown>[], walk: Walk): unknown {
  const name = labelOf(entry) ?? "";
  const place = memberPlace(walk.place, name);
  return { ...entry, value: redact(entry["value"], membersOf(maps, name), { ...walk, place }) };
}

/** Marks a text that came from the server, and therefore contains none of the host's secrets. */
class AsSent {
  readonly text: string;
  constructor(text: string) {
    this.text = text;
  }
}

const containsExpression = (value: unknown): boolean =>
  hasExpression(value) ||
  (Array.isArray(value) && value.some(containsExpression)) ||
  (isMap(value) && Object.values(value).some(containsExpression));

/** Remembers the expansion, if the text has exactly one expression. */
function learn(expression: string, value: unknown, learned: Set<string>): void {
  if (typeof value !== "string") return;
  const [before = "", after, ...more] = expression.split(/\$\{[^{}]*\}/);
  if (after === undefined || more.length > 0) return;
  if (!value.startsWith(before) || !value.endsWith(after)) return;
  learned.add(value.slice(before.length, value.length - after.length));
}

/** Unwraps the sent texts, and masks the learned values everywhere else. */
function plainOf(value: unknown, find: (text: string) => Range[]): unknown {
  if (value instanceof AsSent) return value.text;
  if (typeof value === "string") return replaceRanges(value, find(value));
  if (Array.isArray(value)) return value.map((inner) => plainOf(inner, find));
  if (!isMap(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, plainOf(inner, find)]));
}
