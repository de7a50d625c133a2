/** Prepares values for jsonb columns. */

/** Any escape of JSON text, so that an escaped backslash before a `u` is taken for what it is. */
const ESCAPE = /\\(?:u(?:0000|d[89a-f][0-9a-f]{2})|.)/g;
const UNSTORABLE = /\\u(?:0000|d[89a-f])/;

/**
 * The JSON text of `value` for a jsonb parameter. What jsonb refuses becomes U+FFFD, in names too: NUL, and half of a
 * surrogate pair (a text cut at its limit). Texts come from repositories, hosts and people; one character must not keep a
 * row, and whoever waits for it, from being written. Only what the caller itself made `undefined` is not to be given here.
 */
export function jsonb(value: unknown): string {
  const text = JSON.stringify(value);
  if (!UNSTORABLE.test(text)) return text;
  return text.replaceAll(ESCAPE, (escape) => (escape.length > 2 ? "\uFFFD" : escape));
}
