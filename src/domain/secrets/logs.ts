/** Masks log text. A log has no structure to rely on, so these rules mask more than the detector alone. */
import { findInText } from "./detect.ts";
import { maskInText } from "./mask.ts";
import { isSecretKey, looksGenerated } from "./names.ts";
import { isCertain, MASK, replaceRanges } from "./spans.ts";

export const printable = (text: string): string => text.replaceAll(/[\p{Cc}\p{Cf}]/gu, " ");

const LOGIN = /(?<![^\s("=])(?![a-z+]+:\/\/)[^\s:@="(]+:[^\s"]{1,512}@/g;
const KEY = /(?<![\w.-])([\w.-]+)(?:\\*["'])?(?:=|:(?!:) ?)/g;
const MARKED_VALUE = /\0(?:\\+".*?(?:\\"|$)|"(?:[^"\\]|\\.)*"?|'[^']*'?|\w+\([^)]*\)?|[^\s"]*)/g;

/** Masks a log line on a host, where the secret values that the host knows have already been replaced. */
export const maskLogLine = (text: string): string =>
  maskInText(text.replace(/^[A-Za-z0-9+/]{60,}=*$/, MASK))
    .replaceAll(LOGIN, `${MASK}@`)
    .replaceAll(KEY, markSecretValue)
    .replaceAll(MARKED_VALUE, MASK)
    .replaceAll(/[\w+=-]{20,}/g, (word) => (looksGenerated(word) ? MASK : word));

/**
 * Masks log text on the server, which does not know the host's secrets. It also masks quoted values and every unusual
 * word.
 */
export const redactLogText = (text: string): string =>
  printable(maskLogLine(maskQuoted(text))).replaceAll(/[\w+=~%!$*^#-]{8,}/g, (word) => (isUnusual(word) ? MASK : word));

/** Masks a line of Myriarch's own log, where a library's error can quote a secret. The result is still valid JSON. */
export const maskJsonLine = (line: string, mask: string): string =>
  line.replaceAll(/"[^"\\]*(?:\\.[^"\\]*)*"/g, (quoted) => {
    if (/^"[A-Za-z\d:.]{0,40}"$/.test(quoted)) return quoted;
    const text = JSON.parse(quoted) as string;
    const secrets = findInText(text).filter(isCertain);
    return secrets.length === 0 ? quoted : JSON.stringify(replaceRanges(text, secrets, () => mask));
  });

/**
 * Marks the values in `password=x` and `api_key: x` for masking. In `extensions::bearertokenauth: no token`, the word
 * before the colon is a component, not a key.
 */
const markSecretValue = (whole: string, key: string): string =>
  isSecretKey(key) && (whole.endsWith("=") || !/auth$/i.test(key)) ? `${whole}\0` : whole;

/** An unclosed quote runs to the end of the text. An apostrophe inside a word does not open a quote. */
const QUOTED = /"(?:[^"\\]|\\[^])*(?:"|\\?$)|`[^`]*(?:`|$)|(?<!\w)'[^']*(?:'|$)/g;
/** Phrases after which a collector quotes the name of a component, pipeline or key, and not a value. */
const BEFORE_NAME =
  /(?:configuration for|unknown type:|for id:|failed to (?:create|start|build)|data type|pipeline|receiver|processor|exporter|connector|extension) $/;
const NAME = /^.[\w./[\]:-]{0,100}.$/;

function maskQuoted(text: string): string {
  return text.replaceAll(QUOTED, (quoted: string, at: number) => {
    const before = text.slice(Math.max(0, at - 30), at);
    const isKeyPath = quoted.startsWith("'") && /(?:^|\n|\* |error decoding )$/.test(before);
    const isName = NAME.test(quoted) && (isKeyPath || BEFORE_NAME.test(before));
    return isName ? quoted : `${quoted[0]}${MASK}${quoted[0]}`;
  });
}

/** Words of a message, key names and host names are made of short parts that are all letters or end in a few digits. */
function isUnusual(word: string): boolean {
  const isPlain = (part: string): boolean =>
    /^(?:\d{0,10}|(?:[A-Z]{0,5}[a-z]{2,18}){1,4}[A-Z]{0,4}|[A-Za-z]{1,6}\d{0,3}[a-z]?|k8s[a-z]{0,14}|[A-Z]{1,12})$/.test(
      part,
    );
  return word.split(/[_=-]/).some((part) => part.length > 24 || !isPlain(part));
}
