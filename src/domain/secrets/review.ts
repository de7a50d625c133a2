/** Finds the values that are too uncertain to fail a validation, and too suspicious for an import to write. */
import { findInAssignments, isPlaceholder, SCHEME } from "./attributes.ts";
import { findInValue, type Value } from "./detect.ts";
import { certaintyOfName, describesSecret, looksGenerated } from "./names.ts";
import { isCertain, spansOf, type Range, type Span } from "./spans.ts";

/** A reference of an old collector, of receiver_creator or of a log operator, or a group of a regular expression. */
const IS_COMPUTED = /^(?:\$[A-Z_][A-Z\d_]*|`[^`]+`|EXPR\(.*\)|\$+\{?\d\}?)$/;
const REFERENCE = /\$\{[\w.]+(?::(?!-)(?![\w.]+:-)[^{}]*)?\}/g;
const BEFORE_DEFAULT = /\$\{(?:env:)?\w+:-/g;
const CERTIFICATE = /-----BEGIN (?:CERTIFICATE|PUBLIC KEY)-----[^]*?(?:-----END|$)/g;
/** Host names and IDs that cloud providers generate. They look random, but are not secret. */
const HOST_OR_ID = /(?::\/\/|@)[\w.-]+|[\w-]{1,63}(?:\.[\w-]{1,63}){1,8}:\d+|\b(?:arn|sha256):\S+/g;
/** The values of these settings look random, and are public. */
const IDENTIFIER =
  /(?:^|[_.-])(?:ids?|uid|uuid|guid|arn|sha\d*|hash|digest|checksum|fingerprint|thumbprint|commit|revision|version|image|include|exclude)$/i;

/** The likely secrets of a value, apart from its certain ones. */
export function findLikelySecrets(value: Value): Span[] {
  const { text, place } = value;
  const spans = findInValue(text, place);
  const assignments = findInAssignments(text);
  const certain = spans.filter(isCertain);
  // A certain secret explains the setting's name, so the text around it needs evidence of its own.
  const isSuspect = isNamedSecret(value) && certain.length === 0 ? mayBePassword : mayBeToken;
  const named = spans.flatMap((span): Span[] => {
    const start = span.start + (SCHEME.exec(text.slice(span.start, span.end))?.[0].length ?? 0);
    const part = text.slice(start, span.end).trim();
    if (isCertain(span) || isPlaceholder(part) || IS_COMPUTED.test(part) || part.startsWith("-----")) return [];
    const isAssigned = assignments.some((it) => it.start === span.start && it.end === span.end);
    return isAssigned || isSuspect(part, value) ? [{ ...span, start }] : [];
  });
  const words = findGeneratedWords(value).map((word): Span => ({ ...word, certainty: "possible" }));
  return [...outside(named, certain), ...outside(words, [...certain, ...named])];
}

const outside = (spans: readonly Span[], others: readonly Range[]): Span[] =>
  spans.filter(({ start, end }) => !others.some((it) => it.start < end && start < it.end));

const isNamedSecret = ({ place }: Value): boolean =>
  place.certainty === "certain" || (place.certainty !== undefined && certaintyOfName(place.name) !== undefined);

/** A value under a secret's name is suspect, unless it looks like a count, a duration, a path or a prefix. */
function mayBePassword(part: string, { text, place }: Value): boolean {
  if (text.includes("${") && !text.includes(":-")) return mayBeToken(part, { text, place });
  return place.isAttribute || (part.length >= 6 && !/^(?:[\d.]+[a-zµ]{1,2})+$|^\.{0,2}\/|^https?:/.test(part));
}

/**
 * Whether an ordinary header, a user name or a parameter such as `?key=` looks like a token. Most such values are plain
 * words, such as a tenant name.
 */
const mayBeToken = (part: string, { place }: Value): boolean =>
  !IDENTIFIER.test(place.name) && !/org-?id$/i.test(place.name) && /^[\w+/=.~-]{12,}$/.test(part) && isMixed(part);

/** Words and names rarely switch between letters and digits. */
const isMixed = (word: string): boolean => (word.match(/[a-z](?=\d)|\d(?=[a-z])/gi)?.length ?? 0) >= 3;

/** The words of a value under an ordinary name that look like generated tokens. */
export function findGeneratedWords({ text, place }: Value): Range[] {
  if (IDENTIFIER.test(place.name) || (describesSecret(place.name) && !/url$|endpoint$/i.test(place.name))) return [];
  const literal = [REFERENCE, BEFORE_DEFAULT, CERTIFICATE, HOST_OR_ID].reduce(
    (rest, form) => rest.replaceAll(form, ({ length }) => " ".repeat(length)),
    text,
  );
  return spansOf(literal, /[\w+=-]{20,}/dg, "possible").filter(({ start, end }) =>
    literal.slice(start, end).split(/[_=-]/).some(isRandom),
  );
}

/** Camel case has few capitals, and each starts a word. */
const isRandom = (part: string): boolean =>
  part.length >= 16 &&
  (isMixed(part) ||
    looksGenerated(part) ||
    (/[a-z]/.test(part) && (part.match(/[a-z][A-Z]/g)?.length ?? 0) * 4 > part.length));
