/** Redacts log lines on the host: first the values that the updater knows, then whatever has the form of a secret. */
import { asWritten } from "./references.ts";
import { LIMITS } from "./wire.ts";
import { findInValue, valuesOf } from "../secrets/detect.ts";
import { maskLogLine, printable } from "../secrets/logs.ts";
import { isSecretKey } from "../secrets/names.ts";
import { rootPlace } from "../secrets/place.ts";
import { MASK, MIN_KNOWN_CHARS } from "../secrets/spans.ts";

/** A value, and the text that replaces it. */
export type Secret = readonly [value: string, shownAs: string];

const MIN_SECRET_CHARS = 3;
const SYSTEM_VARIABLE =
  /^(?:PATH|HOME|PWD|USER|LOGNAME|SHELL|LANG|HOSTNAME|[A-Z]+_DIRECTORY|INVOCATION_ID|JOURNAL_STREAM|SYSTEMD_EXEC_PID|MEMORY_PRESSURE_\w+)$/;

export const secretsOfEnvironment = (environment: Readonly<Record<string, string>>): Secret[] =>
  Object.entries(environment).flatMap(([name, value]) =>
    SYSTEM_VARIABLE.test(name) ? [] : secretsOf(value, asWritten(`env:${name}`), isSecretKey(name)),
  );

/** A log may have a value line by line, escaped, or without the scheme of an Authorization header. */
export const secretsOf = (value: string, shownAs = MASK, isSurelySecret = false): Secret[] =>
  value
    .split("\n")
    .map((line) => line.trim().replace(/^(?:Bearer|Basic) +/i, ""))
    .filter(({ length }) => length >= (isSurelySecret ? MIN_SECRET_CHARS : MIN_KNOWN_CHARS))
    .flatMap((line) => [line, escaped(line), escaped(escaped(line)), encodeURIComponent(line.toWellFormed())])
    .map((form) => [form, shownAs]);

const escaped = (text: string): string => JSON.stringify(text).slice(1, -1);

/** The literal secrets of a configuration, including those inside addresses. */
export const secretsOfConfig = (config: unknown): Secret[] =>
  [...valuesOf(config, rootPlace())].flatMap(({ text, place }) =>
    findInValue(text, place).flatMap(({ start, end }) => secretsOf(text.slice(start, end))),
  );

export function createRedactor(secrets: Iterable<Secret>): (line: string) => string {
  const finders = Array.from(new Map(secrets), ([value, name]) => ({ formsIn: finderOf(value), name }));
  return (line) => {
    // Known values go first, because cutting or masking a part of one would leave the rest readable.
    const shownAs = new Map(finders.flatMap(({ formsIn, name }) => formsIn(line).map((form): Secret => [form, name])));
    const found = [...shownAs.keys()].toSorted((a, b) => b.length - a.length);
    const known = replaceEach(line, found, shownAs);
    return shortened(maskLogLine(shortened(printable(known))));
  };
}

/**
 * Matches each special character of `value` both escaped and unescaped, because encoders and URL parts escape different
 * characters.
 */
function finderOf(value: string): (line: string) => string[] {
  const words = value.split(SPECIAL);
  let pattern: RegExp | undefined;
  return (line) => {
    if (!words.every((word) => line.includes(word))) return [];
    if (words.length === 1 || value.length > LIMITS.lineChars) return line.includes(value) ? [value] : [];
    pattern ??= new RegExp(value.replaceAll(SPECIAL, spellingsOf), "giu");
    return line.match(pattern) ?? [];
  };
}

const SPECIAL = /[^A-Za-z0-9]/gu;

function spellingsOf(character: string): string {
  const code = (character.codePointAt(0) ?? 0).toString(16).padStart(4, "0");
  const bytes = Array.from(new TextEncoder().encode(character), (byte) => `%${byte.toString(16).padStart(2, "0")}`);
  return `(?:${bytes.join("")}|\\\\{1,4}u${code}|\\u{${code}}${character === " " ? "|\\+" : ""})`;
}

/** A replacement is not searched again. */
function replaceEach(text: string, [value, ...rest]: readonly string[], shownAs: ReadonlyMap<string, string>): string {
  if (value === undefined) return text;
  return text
    .split(value)
    .map((part) => replaceEach(part, rest, shownAs))
    .join(shownAs.get(value));
}

/** Truncates at a word boundary, because part of a secret might not be recognized and masked. */
const shortened = (text: string): string =>
  text.length <= LIMITS.lineChars ? text : `${text.slice(0, text.lastIndexOf(" ", LIMITS.lineChars - 2) + 1)}…`;
