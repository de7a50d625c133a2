/** Finds secrets in `name=value` pairs: in queries, connection strings, properties and command lines. */
import { certaintyOfName, isConnectionKey, isExpressionKey, looksGenerated, type Certainty } from "./names.ts";
import { matchAt, type Span } from "./spans.ts";

const NAME = /(?<![\w.-])([\w.-]+)(?: += *|=)(?![=~])/g;
const QUOTED = /(?:'(?:[^'\\]|\\.|''){0,4096}'|"(?:[^"\\]|\\.|""){0,4096}"|\{(?:[^}]|\}\}){0,256}\})(?=$|[\s;,&)"])/y;
/** A separator ends a value only if another pair follows. Otherwise it is a part of the password. */
const UNTIL = {
  ampersand: /\S*?(?=&[\w.-]+=|"(?:[:,)}]|\s)|\s|$)/y,
  semicolon: /.*?(?=;[\w .-]+=|;?$)/my,
  comma: /(?:(?:Bearer|Basic) )?\S*?(?=,[\w.-]+=|\s|$)/y,
  space: /(?:(?:Bearer|Basic) )?.*?(?=(?<!\\)\s|$)/my,
};
/** Matches values that look like a regular expression or its replacement, and so are not secrets. */
const PATTERN = /^(?:[([\\]|\.[*+]|\*\*|\$+\{?\d|%s|["'](?:[,)]|$))/;

/** `key` is the normalized key of the setting, if the text is one. */
export function findInPairs(text: string, key: string): Span[] {
  if (!text.includes("=")) return [];
  const spans: Span[] = [];
  const [isConnection, isExpression] = [isConnectionKey(key), isExpressionKey(key)];
  const firstSeparator = /([;,&]) ?[\w.-]+(?: \w+)?=/.exec(text)?.[1] ?? "";
  let end = 0;
  for (const { 0: head, 1: name = "", index } of text.matchAll(NAME)) {
    if (index < end) continue;
    const before = text.slice(Math.max(0, index - 2), index);
    const separator = index === 0 ? firstSeparator : before === "; " ? ";" : before.slice(-1);
    const named = certaintyOfPair(name, separator);
    if (named === undefined) continue;
    const start = index + head.length;
    const quoted = matchAt(QUOTED, text, start);
    const value = quoted || matchAt(patternAfter(separator), text, start);
    end = start + value.length;
    const isPattern = !isConnection && PATTERN.test(value) && (isExpression || /[*+]/.test(value));
    if (isPattern || /^(?:true|false)$/i.test(value)) continue;
    const isMention = isExpression || separator === '"';
    const certainty = looksGenerated(value) ? "certain" : isMention ? "possible" : named;
    spans.push(quoted === "" ? { start, end, certainty } : { start: start + 1, end: end - 1, certainty });
  }
  return spans;
}

function certaintyOfPair(name: string, separator: string): Certainty | undefined {
  if (!/[?&;]/.test(separator)) return certaintyOfName(name);
  if (/^(?:sig|x-amz-signature)$/i.test(name)) return "certain";
  return /^(?:key|auth|code)$/i.test(name) ? "possible" : certaintyOfName(name);
}

function patternAfter(separator: string): RegExp {
  if (separator === "?" || separator === "&" || separator === '"') return UNTIL.ampersand;
  if (separator === ";") return UNTIL.semicolon;
  return separator === "," ? UNTIL.comma : UNTIL.space;
}

const MEMBER = /(?<![\w.-])([\w.-]+)(?:" ?: ?(?=")|["']?: +|(?<=--[\w-]{1,40}) (?!-))/g;

/** Finds secrets in JSON, header lines and `--flag value` inside one string. */
export function findInMembers(text: string, key: string): Span[] {
  const spans: Span[] = [];
  if (!/[: ]/.test(text) || isExpressionKey(key)) return spans;
  for (const { 0: head, 1: name = "", index } of text.matchAll(MEMBER)) {
    if (index < (spans.at(-1)?.end ?? 0) || certaintyOfName(name) !== "certain") continue;
    const start = index + head.length;
    const quoted = matchAt(/"(?:[^"\\]|\\.){0,8192}"/y, text, start);
    if (quoted !== "") spans.push({ start: start + 1, end: start + quoted.length - 1, certainty: "certain" });
    else spans.push({ start, end: start + matchAt(/.*/y, text, start).length, certainty: "possible" });
  }
  return spans;
}
