/** Masks the words that only look like secrets, in a configuration that nobody has reviewed for display. */
import { writtenPipelines } from "../collector/config.ts";
import { isMap } from "../agents/config-compare.ts";
import { findInComparisons } from "./attributes.ts";
import { itemPlace, labelOf, memberPlace, rootPlace, type Place } from "./place.ts";
import { findGeneratedWords } from "./review.ts";
import { replaceRanges, type Range } from "./spans.ts";

/** A domain name outside of a path. Providers generate its first label. */
const DOMAIN = /(?<![\w./-])[a-z\d-]{1,63}(?:\.[a-z\d-]{1,63}){1,7}\.[a-z]{2,12}(?![\w.-])/g;

export function maskSuspects(config: unknown): unknown {
  // Keys are never masked, so the references to a component or a pipeline must not be either.
  const sections = isMap(config) ? Object.values(config) : [];
  const maps = [...sections, writtenPipelines(config)].filter(isMap);
  const ids = new Set(maps.flatMap((map) => Object.keys(map)));
  const mask = (value: unknown, place: Place): unknown => {
    if (typeof value === "string") return ids.has(value) ? value : replaceRanges(value, suspectsIn(value, place));
    if (Array.isArray(value)) return value.map((item, at) => mask(item, itemPlace(place, value[at - 1], item)));
    if (!isMap(value)) return value;
    const label = labelOf(value);
    return Object.fromEntries(
      Object.entries(value).map(([key, it]) => [key, mask(it, memberPlace(place, key, label))]),
    );
  };
  return mask(config, rootPlace());
}

function suspectsIn(text: string, place: Place): Range[] {
  const words = findGeneratedWords({ text: text.replaceAll(DOMAIN, ({ length }) => " ".repeat(length)), place });
  return [...words, ...findInComparisons(text)].map(({ start, end }) => {
    // An import replaces the mask with a reference, which a dollar sign before it would escape.
    let from = start;
    while (text[from - 1] === "$") from--;
    return { start: from, end };
  });
}
