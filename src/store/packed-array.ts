/**
 * An array parameter as one text, for hot statements. The driver's array syntax escapes each quote of a JSON text, and
 * PostgreSQL reads it character by character.
 */

/** Valid JSON never contains it. */
const SEPARATOR = 31;

/** Each text must be JSON, an array of numbers, or a word of our own. */
export const packed = (values: readonly (string | number | boolean | null)[]): Buffer =>
  Buffer.from(values.map((it) => it ?? "-").join(String.fromCodePoint(SEPARATOR)));

/** SQL for the array that parameter `n` has `packed`. */
export const unpacked = (n: number, type: string): string =>
  `string_to_array($${n}::text, chr(${SEPARATOR}), '-')::${type}[]`;
