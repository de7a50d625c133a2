/**
 * Redacts an error from a collector's log. The server does not know the host's secrets, so it masks by form: every quoted
 * value, every value of a key that suggests a secret, credentials in addresses, and every word that looks generated.
 */
import { isSecretKey, MASK, maskInText } from "./redact-config.ts";

export const redactLogText = (text: string): string =>
  maskInText(maskQuoted(text.replaceAll(/-----BEGIN [^]*?(?:-----END [A-Z ]*-----|$)/g, MASK)))
    .replaceAll(/(?<![^\s(=])(?![a-z+]+:\/\/)[^\s:@=]+:\S+@/g, `${MASK}@`)
    .replaceAll(/(?<![\w.-])([\w.-]+)(=|:(?!:) ?)(?=(\S+))/g, markSecretValue)
    .replaceAll(/\0\S+/g, MASK)
    .replaceAll(/[\w+=~%!$*^#-]{8,}/g, (word) => (looksGenerated(word) ? MASK : word))
    .replaceAll(/[\p{Cc}\p{Cf}]/gu, " ");

/** `password=x` and `api_key: x`. In `extensions::bearertokenauth: no token`, the word before the colon is no key. */
function markSecretValue(whole: string, key: string, separator: string): string {
  const isKey = isSecretKey(key) && (separator === "=" || !/auth$/i.test(key));
  return isKey ? `${whole}\0` : whole;
}

/** An unclosed quote runs to the end of the text. An apostrophe inside a word opens none. */
const QUOTED = /"(?:[^"\\]|\\[^])*(?:"|\\?$)|`[^`]*(?:`|$)|(?<!\w)'[^']*(?:'|$)/g;
/** Where a collector quotes the name of a component, pipeline or key, not a value. */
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
function looksGenerated(word: string): boolean {
  const isPlain = (part: string): boolean =>
    /^(?:\d{0,10}|(?:[A-Z]{0,5}[a-z]{2,18}){1,4}[A-Z]{0,4}|[A-Za-z]{1,6}\d{0,3}[a-z]?|k8s[a-z]{0,14}|[A-Z]{1,12})$/.test(
      part,
    );
  return word.split(/[_=-]/).some((part) => part.length > 24 || !isPlain(part));
}
