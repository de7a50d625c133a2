/** Follows secrets through templates, in both directions. It reads text, so it also works for an invalid blueprint. */
import { findInValue, TEMPLATE, type Value } from "./detect.ts";
import { memberPlace, rankOf, specPlace, type Flows, type Place } from "./place.ts";
import { isCertain, replaceRanges } from "./spans.ts";

const READ = /\bparameters((?:\.\w+|\[["'][^"']+["']\])+)/g;
/** These tags choose a branch and print nothing. */
const CONDITION = /^\{%-?\s*(?:if|elsif|unless|case|when)\b/;
/** If a setting, such as a list, has more distinct prefixes than this, its values are masked entirely. */
const MAX_PREFIXES = 20;

/** One parameter in one template. `place` is what the parameter fills, and `prefix` the text before the first tag. */
type Use = { keys: string[]; place: Place; prefix: string };

/** `values` are those of blueprints. Parameters are matched by name, whichever blueprint declares them. */
export function flowsOf(values: Iterable<Value>, earlier?: Flows): Flows {
  const uses = [...values].flatMap(usesIn);
  const flows = { parameters: new Map(earlier?.parameters), settings: new Map(earlier?.settings) };
  const placeOf = (keys: string[]): Place =>
    ["parameters", ...keys].reduce((place, key) => memberPlace(place, key), specPlace(flows));
  for (const { keys, place } of uses) {
    const { path } = placeOf(keys);
    if (rankOf(place) > rankOf(flows.parameters.get(path) ?? specPlace())) flows.parameters.set(path, place);
  }
  for (const { keys, place, prefix } of uses) {
    if (place.certainty !== undefined || placeOf(keys).certainty !== "certain") continue;
    const prefixes = new Set(flows.settings.get(place.path));
    flows.settings.set(place.path, prefixes.add(prefixes.size < MAX_PREFIXES ? prefix : ""));
  }
  return flows;
}

function usesIn({ text, place }: Value): Use[] {
  if (!text.includes("parameters")) return [];
  const tags = [...text.matchAll(TEMPLATE)];
  // Replace each tag with filler text, and check whether the detector reports the filler as a secret.
  const filled = text.replaceAll(TEMPLATE, ({ length }) => "x".repeat(length));
  const spans = findInValue(filled, place);
  const [certain = "", possible = ""] = [spans.filter(isCertain), spans].map((some) =>
    replaceRanges(filled, some, ({ length }) => "!".repeat(length)),
  );
  const prefix = text.slice(0, tags[0]?.index);
  return tags.flatMap(({ 0: tag, index }) => {
    if (CONDITION.test(tag)) return [];
    // A variable can be printed anywhere later in the value.
    const isCertainHere = tag.startsWith("{%") ? spans.some(isCertain) : certain[index] === "!";
    const certainty = isCertainHere ? "certain" : possible[index] === "!" ? "possible" : undefined;
    const used: Place = { ...place, certainty, key: tag === text ? place.key : "" };
    return Array.from(tag.matchAll(READ), ([, keys = ""]) => ({
      keys: keys.match(/(?<=\[["'])[^"']+|\w+/g) ?? [],
      place: used,
      prefix,
    }));
  });
}
