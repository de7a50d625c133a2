/**
 * Serializes a configuration as one YAML document with sorted keys, such that YAML 1.1 and 1.2 parsers read the same
 * data. Anything else can keep a supervisor from starting at its next restart.
 */
import { Document, Pair, Scalar, YAMLMap, YAMLSeq, type Node } from "yaml";
import {
  compareText,
  decodeKey,
  digitsOf,
  isLargeInteger,
  isPlainMap,
  samePlain,
  type Plain,
  type PlainMap,
} from "../gitops/parse/plain-json.ts";
import { readBack, tokensOf } from "../gitops/parse/yaml-source.ts";

/** Undefined if a YAML 1.1 or 1.2 parser would not read the document back as `data`. */
export function emitYaml(data: PlainMap): string | undefined {
  const document = new Document(null, { version: "1.2", customTags: (tags) => [FLOAT, ...tags] });
  document.contents = nodeOf(data) as never;
  const text = document.toString({ lineWidth: 0, doubleQuotedAsJSON: true, doubleQuotedMinMultiLineLength: Infinity });
  const bytes = text.replace(SPECIAL, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);
  const tokens = tokensOf(bytes);
  const isSame = samePlain(readBack(tokens, "1.1"), data) && samePlain(readBack(tokens, "1.2"), data);
  return isSame ? bytes : undefined;
}

/**
 * Line breaks and control characters that parsers treat differently. They are escaped, which works only in double
 * quotes.
 */
// oxlint-disable-next-line no-control-regex -- the pattern must match control characters
const SPECIAL = /[\u007f-\u009f\u2028\u2029\ufeff\ufffe\uffff]/g;

/**
 * In YAML 1.1 a number with an exponent needs a dot: `1e+21` would be text there. Numbers beyond 2^53 are written as
 * floats, because parsers would reject or round `1e20` written as an integer.
 */
const FLOAT = {
  tag: "tag:yaml.org,2002:float",
  default: true,
  identify: (value: unknown): boolean =>
    typeof value === "number" && (/e/.test(String(value)) || (Number.isInteger(value) && !Number.isSafeInteger(value))),
  test: /^never$/,
  resolve: Number,
  stringify: ({ value }: { value: unknown }): string =>
    Number(value)
      .toExponential()
      .replace(/^(-?\d+)e/, "$1.0e"),
};

/** A string is unquoted only if every parser reads it as a string. Some YAML 1.1 parsers read `e1` and `e-1` as floats. */
const PLAIN_TEXT = /^[A-Za-z][A-Za-z0-9_./-]*$/;
const NOT_PLAIN = /^(?:y|n|yes|no|on|off|true|false|null|nan|inf|e-?\d+)$/i;

function textNode(text: string): Scalar {
  const node = new Scalar(text);
  node.type = PLAIN_TEXT.test(text) && !NOT_PLAIN.test(text) ? Scalar.PLAIN : Scalar.QUOTE_DOUBLE;
  return node;
}

const scalarNode = (value: string | number | boolean | null): Scalar =>
  typeof value === "string" ? textNode(value) : new Scalar(value);

function nodeOf(value: Plain): Node {
  if (Array.isArray(value)) {
    const list = new YAMLSeq();
    list.items = value.map(nodeOf);
    return list;
  }
  if (isLargeInteger(value)) return new Scalar(BigInt(digitsOf(value)));
  if (!isPlainMap(value)) return scalarNode(value);
  const map = new YAMLMap();
  map.items = Object.entries(value)
    .toSorted(([a], [b]) => compareText(a, b))
    .map(([key, member]) => new Pair(scalarNode(decodeKey(key)), nodeOf(member)));
  return map;
}
