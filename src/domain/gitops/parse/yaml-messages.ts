/**
 * Rewrites the YAML parser's messages for the file's author. The parser talks about tokens; authors know lines,
 * quotes and spaces.
 */
import { isScalar, visit, type Document, type YAMLError } from "yaml";

export type Explained = { offset: number; message: string; hint?: string };
type Context = { text: string; offset: number; line: string; said: string };
type Explain = (context: Context) => Omit<Explained, "offset"> & { offset?: number };

/** Reports the first Git conflict marker in `text`, if any. */
export function conflictOf(text: string): Explained | undefined {
  const marker = /^<{7}(?: .*)?$/m.exec(text);
  if (marker === null) return undefined;
  return { offset: marker.index, message: "a merge conflict was committed", hint: "resolve it and remove its markers" };
}

const STRAY_BRACKET = /flow-(?:map|seq)-start at node end/;

/**
 * Drops follow-on errors. The parser reports a wrongly indented key twice at the same position, and after a stray
 * bracket it reports every later token.
 */
export function withoutEchoes(all: readonly YAMLError[]): YAMLError[] {
  const stray = all.findIndex(({ message }) => STRAY_BRACKET.test(message));
  const errors = all.filter(({ message }, at) => stray < 0 || at <= stray || !message.includes("token in YAML stream"));
  const reported = new Set(errors.filter(({ code }) => code === "BLOCK_AS_IMPLICIT_KEY").map(({ pos }) => pos[0]));
  return errors.filter(({ code, pos }) => code !== "MULTILINE_IMPLICIT_KEY" || !reported.has(pos[0]));
}

/** Explains unquoted values such as `[${env:IP}:8888]` and `{endpoint: [::1]:80}`, without quoting any of the file. */
export function unquotedInBrackets({ pos: [offset], message }: YAMLError, text: string): Explained | undefined {
  if (!message.includes("between flow") && !STRAY_BRACKET.test(message)) return undefined;
  if (!/^(?:[^\s"'\]}][[{]|\]:)$/.test(text.slice(offset - 1, offset + 1))) return undefined;
  return {
    offset,
    message: "inside [ ] or { }, an unquoted value cannot contain brackets or braces",
    hint: 'quote the whole value, as in ["${env:HOST}:8888"]',
  };
}

/** Rewrites a parser error, and moves its offset to where the author should look. */
export function explainSyntax(error: YAMLError, document: Document, text: string): Explained {
  const [offset] = error.pos;
  const lineStart = text.lastIndexOf("\n", offset - 1) + 1;
  const line = /^.*/.exec(text.slice(lineStart))?.[0] ?? "";
  const context: Context = { text, offset, line, said: error.message };
  const explained = unquotedInBrackets(error, text) ?? (BY_CODE[error.code] ?? keep)(context);
  if (/closing ["']quote/.test(error.message)) return { ...explained, offset: startOfQuote(document, offset) };
  const isTemplate = BARE_TEMPLATE.test(line);
  return { offset, ...explained, ...(isTemplate ? { hint: TEMPLATE_HINT } : {}) };
}

/** `key: {{ … }}` is an unquoted template, which YAML parses as nested maps. */
const BARE_TEMPLATE = /(?:^|[:,[-])\s*\{[{%]/;
export const TEMPLATE_HINT = 'quote a value that starts with a template: "{{ … }}"';

const keep: Explain = ({ said }) => ({ message: said.charAt(0).toLowerCase() + said.slice(1) });

const startOfQuote = (document: Document, end: number): number => {
  let start = end;
  visit(document, (_, node) => {
    if (isScalar(node) && node.type?.startsWith("QUOTE") === true && node.range != null && node.range[0] <= end)
      start = node.range[0];
  });
  return start;
};

/** The offset of the first non-blank character on the error's line. */
const textStart = ({ text, offset }: Context): number => {
  const lineStart = text.lastIndexOf("\n", offset - 1) + 1;
  return lineStart + (/^[ \t]*/.exec(text.slice(lineStart))?.[0].length ?? 0);
};

const badIndent: Explain = (context) => {
  const flow = /^Flow (map|sequence)/.exec(context.said)?.[1];
  if (flow !== undefined) {
    const [what, open, close] = flow === "map" ? ["map", "{", "}"] : ["list", "[", "]"];
    const hint = `close it with ${close}, and indent its lines more than its key`;
    return { message: `the ${what} opened with ${open} is not closed before this line`, hint };
  }
  const what = /sequence/.test(context.said)
    ? "the items of a list"
    : /mapping/.test(context.said)
      ? "the keys of a map"
      : undefined;
  if (what === undefined) return keep(context);
  const hint = "indent it like the previous lines, with spaces";
  return { offset: textStart(context), message: `wrong indentation: ${what} must start in the same column`, hint };
};

const missing: Explain = (context) => {
  const quote = /closing (["'])quote/.exec(context.said)?.[1];
  if (quote !== undefined)
    return {
      message: "the quote that starts here is not closed",
      hint: `close it with ${quote}, and indent any continuation lines more than the key`,
    };
  const flow = /must end with a (.)/.exec(context.said)?.[1] ?? /Expected .* to end with (.)/i.exec(context.said)?.[1];
  if (flow !== undefined) return { message: `missing closing ${flow}` };
  if (!/Implicit map keys/.test(context.said)) return keep(context);
  const [, key, value] = /^\s*(?:- )?([^\s:]+):(\S+)/.exec(context.line) ?? [];
  const hint = key === undefined ? "use `key: value`" : `add a space after the colon: ${key}: ${value}`;
  return { message: "this line has no `: ` and is not part of a value", hint };
};

/** Explains `a: b: c` on one line or, far more often, a key that is indented as if it continued the previous value. */
const innerMap: Explain = ({ text, offset, line, said }) => {
  const lineEnd = text.indexOf("\n", offset);
  const rest = lineEnd === -1 ? text.slice(offset) : text.slice(offset, lineEnd);
  const below =
    lineEnd === -1 || /:\s|:$/.test(rest) ? null : /^[ \t]*\S[^\n]*:(?=\s|$)/m.exec(text.slice(lineEnd + 1));
  if (below === null) {
    const hint = "quote a string that contains a colon, or start the nested map on a new line";
    return { message: "a value cannot contain another `key: value` on the same line", hint };
  }
  const place = textStart({ text, offset: lineEnd + 1 + below.index, line, said });
  const hint = "align it with the previous key";
  return { offset: place, message: "wrong indentation: the key on the previous line already has a value", hint };
};

const badStart: Explain = ({ text, offset }) => {
  const char = text.charAt(offset);
  return { message: `an unquoted string cannot start with ${char}`, hint: `quote it: "${char}…"` };
};

const badTag: Explain = (context) => {
  const tag = /^Unresolved tag: (?:tag:yaml\.org,2002:(.+)|(.+))$/.exec(context.said);
  if (tag === null) return keep(context);
  const hint = "remove it; the supported tags are !!str, !!int, !!float, !!bool, !!null, !!seq and !!map";
  return { message: `unknown tag ${tag[1] === undefined ? tag[2] : `!!${tag[1]}`}`, hint };
};

const BY_CODE: Partial<Record<YAMLError["code"], Explain>> = {
  BAD_INDENT: badIndent,
  MISSING_CHAR: missing,
  BAD_SCALAR_START: badStart,
  TAG_RESOLVE_FAILED: badTag,
  TAB_AS_INDENT: () => ({ message: "tabs are not allowed in indentation", hint: "indent with spaces" }),
  // The exact position depends on the stack size, so only the line is stable.
  RESOURCE_EXHAUSTION: (context) => ({ offset: textStart(context), message: "nested too deeply to parse" }),
  MULTILINE_IMPLICIT_KEY: () => ({
    message: "a key and its `:` must be on one line",
    hint: "a `: ` is missing here, or the indentation is wrong",
  }),
  BLOCK_AS_IMPLICIT_KEY: innerMap,
  BAD_DQ_ESCAPE: ({ said }) => {
    const escape = said.replace(/^Invalid escape sequence /, "");
    return {
      message: `${escape} is not a valid escape in a double-quoted string`,
      hint: `use single quotes, or write \\${escape}`,
    };
  },
  UNEXPECTED_TOKEN: (context) =>
    context.said.endsWith("at node end")
      ? { message: "unexpected text after the value", hint: "quote the whole value" }
      : keep(context),
};
