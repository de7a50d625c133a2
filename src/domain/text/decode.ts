/** The one decoder for files that users write: editors and shells choose the encoding and the line ends. */

export type Encoding = "utf-8" | "utf-16le" | "utf-16be" | "utf-32le" | "utf-32be";

/** Detects the encoding by the byte order mark or, as YAML does, by the zero bytes around a first ASCII character. */
export function encodingOf(bytes: Uint8Array): Encoding {
  const start = Array.from(bytes.subarray(0, 4), (byte) => byte.toString(16).padStart(2, "0")).join("");
  if (/^(?:fffe0000|(?!00)[0-7].000000)/.test(start)) return "utf-32le";
  if (/^(?:0000feff|000000(?!00)[0-7])/.test(start)) return "utf-32be";
  if (/^(?:fffe|(?!00)[0-7].00(?!00)..00)/.test(start)) return "utf-16le";
  if (/^(?:feff|00(?!00)[0-7].00(?!00)..)/.test(start)) return "utf-16be";
  return "utf-8";
}

/** The characters without the byte order mark. Invalid bytes become U+FFFD. */
export function decodeCharacters(bytes: Uint8Array): string {
  const encoding = encodingOf(bytes);
  if (encoding === "utf-8") return new TextDecoder().decode(bytes);
  // TextDecoder has no UTF-32, and no UTF-16BE in a Node.js without full ICU.
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const [width, isLittle] = [encoding.startsWith("utf-16") ? 2 : 4, encoding.endsWith("le")];
  let text = "";
  for (let at = 0; at < bytes.length; at += width) {
    const isCut = at + width > bytes.length;
    const code = isCut ? 0xfffd : width === 2 ? view.getUint16(at, isLittle) : view.getUint32(at, isLittle);
    text += String.fromCodePoint(code > 0x10ffff ? 0xfffd : code);
  }
  return text.replace(/^\uFEFF/, "");
}

/** The text with LF line ends. Invalid bytes become U+FFFD, so a comment in a legacy code page does no harm. */
export const decodeText = (bytes: Uint8Array): string => decodeCharacters(bytes).replace(/\r\n?/g, "\n");

/** Whether decoding loses nothing. */
export function isIntact(bytes: Uint8Array): boolean {
  if (encodingOf(bytes) !== "utf-8") return !decodeCharacters(bytes).includes("\uFFFD");
  try {
    new TextDecoder("utf-8", { fatal: true }).decode(bytes);
    return true;
  } catch (error) {
    if (error instanceof TypeError) return false;
    throw error;
  }
}

/**
 * Cleans up PEM for OpenSSL. Web pages and email add no-break spaces and indentation, and concatenated files contain
 * byte order marks.
 */
export const decodePem = (bytes: Uint8Array): string =>
  decodeText(bytes)
    .replace(/[\u00a0\u2007\u202f]/g, " ")
    .replace(/^[ \t\uFEFF]+/gm, "");
