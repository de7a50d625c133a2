/** Secrets and tokens in files. Problems complete the sentence "FILE …" and never quote the content. */
import { decodeCharacters } from "./decode.ts";

/**
 * Decodes a secret that is shared with another system. Inner line ends stay as they are, because they are part of its
 * value.
 */
export function decodeSecret(bytes: Uint8Array): string {
  const text = decodeCharacters(bytes);
  // Random bytes can start like UTF-16, but do not decode to Latin text.
  return /^[\s\x20-\xff]*$/.test(text) ? text.trim() : decodeKey(bytes);
}

/**
 * Decodes the server's own key. Any bytes are a valid key, and stored data depends on exactly this decoding, so the
 * encoding is never detected.
 */
export const decodeKey = (bytes: Uint8Array): string => new TextDecoder().decode(bytes).trim();

/** Why a trimmed value cannot be sent in an HTTP header. */
export function headerProblem(value: string): string | undefined {
  if (/[\r\n]/.test(value)) return "must contain exactly one token, but has several lines";
  if (/[^\t\x20-\x7e\x80-\xff]/.test(value))
    return "must contain exactly one token, but has invisible or non-ASCII characters; copy the token again and save it as UTF-8";
  return undefined;
}

const MAX_TOKEN_CHARS = 512;

/** Why a trimmed value is not a token as the server issues them. */
export function tokenProblem(value: string): string | undefined {
  const but = (cause: string): string => `must contain exactly one token, but ${cause}`;
  if (value === "") return but("is empty");
  const problem = headerProblem(value);
  if (problem !== undefined) return problem;
  if (/\s/.test(value)) return but(`has a ${value.includes("\u00a0") ? "no-break space" : "space"} inside`);
  if (/[^\x21-\x7e]/.test(value)) return but("has non-ASCII characters");
  return value.length > MAX_TOKEN_CHARS ? but(`is longer than ${MAX_TOKEN_CHARS} characters`) : undefined;
}
