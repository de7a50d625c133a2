/** Keeps text from hosts, Git and users from acting on a terminal, reordering its neighbors or hiding characters. */

/** Bidirectional controls, zero-width characters, fillers, tags, annotation marks and line separators. */
const FORMAT = String.raw`\p{Default_Ignorable_Code_Point}\u2028\u2029\ufff9-\ufffb`;
const JOINING_LETTER = String.raw`(?![\p{sc=Latin}\p{sc=Greek}\p{sc=Cyrillic}${FORMAT}])[\p{L}\p{M}]`;

/**
 * Contexts in which a format character is a legitimate part of a word or an emoji. Each pattern ends with that
 * character. None of them affects the text direction.
 */
const NEEDED = [
  // Joiners in Persian and Indic words
  String.raw`${JOINING_LETTER}[\u200c\u200d]`,
  String.raw`\u200c(?=\p{L})(?=\p{sc=Arabic})`,
  // Emoji sequences, keycaps and regional flags
  String.raw`(?:\p{Extended_Pictographic}\ufe0f?|\p{Emoji_Modifier})\u200d`,
  String.raw`[#*0-9]\ufe0f(?=\u20e3)`,
  String.raw`\u{1f3f4}[\u{e0061}-\u{e007a}]{1,5}\u{e007f}?`,
  // One variant of a symbol or an ideograph
  String.raw`[^\0-\x9f${FORMAT}]\p{Variation_Selector}`,
].join("|");

const INVISIBLE = new RegExp(`[${FORMAT}](?<!${NEEDED})`, "gu");
/** Matches what `INVISIBLE` matches, and control characters. */
export const UNSHOWN = new RegExp(String.raw`[\p{Cc}${FORMAT}](?<!${NEEDED})`, "gu");

/** Replaces invisible and control characters with U+FFFD. Use it for one line of text that users read. */
export const visible = (text: string): string => text.toWellFormed().replaceAll(UNSHOWN, "\uFFFD");

/** Like `visible`, but keeps control characters. Use it for finished output that has line breaks and colors. */
export const markInvisible = (text: string): string => text.replaceAll(INVISIBLE, "\uFFFD");

const hex = (code: number | undefined, digits: number): string => (code ?? 0).toString(16).padStart(digits, "0");
const jsonEscape = (char: string): string => char.replaceAll(/./gs, (unit) => `\\u${hex(unit.codePointAt(0), 4)}`);
/** YAML has no surrogate pairs. */
const yamlEscape = (char: string): string => (char.length > 1 ? `\\U${hex(char.codePointAt(0), 8)}` : jsonEscape(char));

/**
 * Escapes invisible and control characters without changing the data. In YAML, they must occur only inside double
 * quotes.
 */
export const escapeUnshown = (serialized: string, format: "json" | "yaml" = "json"): string =>
  serialized.replaceAll(UNSHOWN, (char) =>
    char === "\n" ? char : (format === "json" ? jsonEscape : yamlEscape)(char),
  );

/**
 * `JSON.stringify` alone does not escape invisible or control characters above U+001F, such as U+009B, which starts a
 * control sequence.
 */
export const safeJson = (value: unknown, indent?: number): string =>
  escapeUnshown(JSON.stringify(value ?? null, null, indent));
