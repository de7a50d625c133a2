/** Finds the secrets in a collector configuration, and the `${env:NAME}` reference that replaces each. */
import { isMap } from "../agents/config-compare.ts";
import { writtenPipelines } from "../collector/config.ts";
import { certainSecretsOf, findInValue, findPrivateKeys, isDistinctive, valuesOf } from "../secrets/detect.ts";
import { rootPlace } from "../secrets/place.ts";
import {
  isCertain,
  MASK,
  REMOVED,
  replaceRanges,
  shifted,
  spansOf,
  valueFinder,
  type Range,
  type Span,
} from "../secrets/spans.ts";
import { looksGenerated } from "../secrets/names.ts";
import { findLikelySecrets } from "../secrets/review.ts";
import { findInComments } from "../secrets/yaml.ts";
import { valueAt } from "../value-at.ts";
import type { Config, Path } from "./collector-file.ts";
import type { InexactSecret } from "./inexact.ts";
import { AS_TEXT, passesValueOn, readsAsText } from "./keep-types.ts";
import { isUntyped } from "./untyped-numbers.ts";

/**
 * `replacement` is the whole new scalar, and ends with `AS_TEXT` if `asText` is set. `values` are the secrets themselves,
 * and must never be shown. `inexact`: no reference is certain to give the collector the original value.
 */
export type Secret = {
  path: Path;
  variables: string[];
  replacement: string;
  values: string[];
  asText?: true;
  inexact?: InexactSecret;
};

/** What the server, the collector and Prometheus print in place of a secret. */
const MARKERS = [MASK, "[REDACTED]", "<secret>"];
const MARKER = new RegExp(MARKERS.map((marker) => marker.replace(/[[\]]/g, "\\$&")).join("|"), "dg");
const WITH_DEFAULT = /(?<!\$)\$\{(?:env:)?(\w+):-[^{}]+\}/g;

/** `variable` is set if the range is a reference whose default must be removed. */
type Cut = Range & { variable?: string };

/** `isMasked`: the configuration comes from the server, so markers stand for secrets. */
export function findSecrets(config: Config, isMasked: boolean): Secret[] {
  const values = [...valuesOf(config, rootPlace())];
  const inUse = values.flatMap(({ text }) => text.match(/(?<=\$\{(?:env:)?)\w+/g) ?? []);
  const freeVariable = variableNamer(inUse);
  const uses = Map.groupBy(inUse, String);
  const defaults = Map.groupBy(
    values.flatMap(({ text }) => text.match(WITH_DEFAULT) ?? []),
    String,
  );
  /** A variable can take over its default only if each use of it is known to have that default. */
  const hasOneDefault = (variable: string, reference: string): boolean =>
    uses.get(variable)?.length === (isMasked && hasMarker(reference) ? 1 : defaults.get(reference)?.length);
  // An anchor can define a secret under an ordinary key.
  const known = new Set(values.flatMap(certainSecretsOf).filter((it) => it.length >= 8 && isDistinctive(it)));
  const ids = new Set(
    [...Object.values(config), writtenPipelines(config)].filter(isMap).flatMap((section) => Object.keys(section)),
  );
  return values.flatMap(({ text, place, path }): Secret[] => {
    const spans: Span[] = findInValue(text, place).filter(isCertain);
    if (spans.length === 0 && known.has(text) && path[0] !== "service")
      spans.push({ start: 0, end: text.length, certainty: "certain" });
    // A component's ID can look generated, and must stay where it is referred to.
    if (!ids.has(text) && !(isMasked && hasMarker(text))) spans.push(...findLikelySecrets({ text, place }));
    const cuts: Cut[] = [...(isMasked ? markersIn(text) : []), ...spans.map((span) => cutOf(text, span))];
    const variables: string[] = [];
    const referTo = (variable = freeVariable(`${path[1] ?? ""}_${place.name}`)): string => {
      variables.push(variable);
      return `\${env:${variable}}`;
    };
    let isWhole = false;
    let inexact: InexactSecret | undefined;
    const replaced = replaceRanges(text, cuts, (part, { variable }) => {
      // Cuts that touch are joined, so the part can be more than the reference.
      if (variable !== undefined && part.match(WITH_DEFAULT)?.[0] === part) {
        if (!hasOneDefault(variable, part)) inexact = "default";
        return referTo(variable);
      }
      isWhole = part === text;
      return referTo();
    });
    if (variables.length === 0) return [];
    const secrets = spans.map(({ start, end }) => text.slice(start, end)).filter((it) => !MARKERS.includes(it));
    const isHidden = isMasked && hasMarker(text);
    if (isWhole && isHidden && isUntyped(path)) inexact = "type";
    const secret = { path: [...path], variables, replacement: replaced, values: secrets, ...(inexact && { inexact }) };
    const mayChangeType = (): boolean =>
      isHidden ? passesValueOn(path) : typeof valueAt(config, path) === "string" && !readsAsText(text);
    return [isWhole && mayChangeType() ? { ...secret, replacement: replaced + AS_TEXT, asText: true } : secret];
  });
}

/** A secret in a default takes the whole default with it. Dollar signs before a cut would escape the new reference. */
function cutOf(text: string, span: Span): Cut {
  if (span.defaultOf !== undefined || isCertain(span)) return span.defaultOf ?? span;
  for (const { 0: reference, 1: variable = "", index } of text.matchAll(WITH_DEFAULT)) {
    const end = index + reference.length;
    if (index < span.start && span.end < end) return { start: index, end, variable };
  }
  let { start } = span;
  while (text[start - 1] === "$") start--;
  return { start, end: span.end };
}

const hasMarker = (text: string): boolean => MARKERS.some((marker) => text.includes(marker));

const markersIn = (text: string): Cut[] => [
  ...spansOf(text, MARKER, "certain"),
  ...[...text.matchAll(WITH_DEFAULT)]
    .filter(([reference]) => hasMarker(reference))
    .map(({ 0: { length }, 1: variable = "", index }) => ({ start: index, end: index + length, variable })),
];

/**
 * Generates unique names such as `OTLPHTTP_AUTHORIZATION` from the setting's location, so similar files get equal
 * names.
 */
function variableNamer(inUse: readonly string[]): (place: string) => string {
  const taken = new Set(inUse);
  const counts = new Map<string, number>();
  return (place) => {
    const stem = (place.toUpperCase().match(/[A-Z\d]+/g) ?? ["SECRET"]).join("_").replace(/^(?=\d)/, "_");
    let [variable, count] = [stem, counts.get(stem) ?? 1];
    while (taken.has(variable)) variable = `${stem}_${++count}`;
    counts.set(stem, count);
    taken.add(variable);
    return variable;
  };
}

/** Removing a word from a comment changes no behavior, so a possible secret is enough. */
const generatedWordsIn = (text: string, { start, end }: Range): Range[] =>
  spansOf(text.slice(start, end), /[\w+/=-]{16,}/dg, "possible")
    .map((word) => shifted(word, start))
    .filter((word) => looksGenerated(text.slice(word.start, word.end)));

/** Links to source code have commit hashes. */
const SOURCE_LINK = /\/(?:blob|tree|commit)\/[\da-f]{40}\b/g;

const likelySecretsIn = (comment: string): Range[] =>
  spansOf(comment, /^.+/dgm, "possible").flatMap(({ start, end }) => {
    const text = comment.slice(start, end).replaceAll(SOURCE_LINK, ({ length }) => " ".repeat(length));
    return findLikelySecrets({ text, place: rootPlace() }).map((span) => shifted(span, start));
  });

/** Returns a function that removes secrets from a comment of the file `yaml`. It gets the comment without its `#` marks. */
export function commentScrubber(yaml: string, secrets: readonly Secret[]): (comment: string) => string {
  const commentedOut = findInComments(yaml)
    .filter(isCertain)
    .map(({ start, end }) => yaml.slice(start, end));
  const known = secrets.flatMap(({ values }) => values).flatMap((value) => value.split("\n"));
  const findKnown = valueFinder([...known, ...commentedOut]);
  return (comment) => {
    const marked = `#${comment.replaceAll("\n", "\n#")}`;
    const found = findInComments(marked)
      .concat(findPrivateKeys(marked))
      .flatMap((span) => (isCertain(span) ? span : generatedWordsIn(marked, span)));
    const ranges = [...found, ...findKnown(marked), ...likelySecretsIn(marked)];
    return replaceRanges(marked, ranges, () => REMOVED).replaceAll(/(?<=^|\n)#/g, "");
  };
}
