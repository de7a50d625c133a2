/**
 * Rewrites text that go-yaml, the collector's reader, accepts beyond YAML 1.2 into YAML 1.2 with the same meaning.
 * Line numbers stay the same. Most differences are inside quotes and brackets, where go-yaml ignores indentation.
 */
import { CST, Lexer } from "yaml";

type Edit = { start: number; end: number; text: string };

export function toStandardYaml(original: string): string {
  // go-yaml reads scalars the same way with and without the directive.
  const text = original.replace(/\r\n?/g, "\n").replace(/^%YAML 1\.1\b/gm, "%YAML 1.2");
  const edits: Edit[] = [];
  for (let from: number | undefined = 0; from !== undefined;) from = collectEdits(text, from, edits);
  const pieces = edits.map((edit, k) => text.slice(edits[k - 1]?.end ?? 0, edit.start) + edit.text);
  return pieces.join("") + text.slice(edits.at(-1)?.end ?? 0);
}

/** Stops after a value of several lines, in which the lexer may lose its place. Returns where to resume. */
function collectEdits(text: string, from: number, edits: Edit[]): number | undefined {
  let handled = from;
  for (const [start, token] of syntaxTokens(text, from)) {
    if (start < handled) continue;
    if (!/^["'[{]/.test(token)) {
      const standard = respellToken(token, text[start - 1], text[start + token.length]);
      if (standard !== token) edits.push({ start, end: start + token.length, text: standard });
      continue;
    }
    const value = readDelimited(text, start);
    if (value === undefined) return undefined;
    if (value.text.includes("\n")) {
      // An unclosed quote ends at the start of a later string. The parser names the right line for that mistake.
      if (!/^[ \t]*(?:#|\n|$)/.test(text.slice(value.end)) || DOCUMENT_MARKER.test(value.text)) return undefined;
      edits.push({ ...value, text: indented(value.text, text.slice(text.lastIndexOf("\n", start) + 1, start)) });
      return value.end;
    }
    edits.push(value);
    handled = value.end;
  }
  return undefined;
}

const DOCUMENT_MARKER = /\n(?:---|\.\.\.)\s/;

/** Every token with its offset, except unquoted and block scalars. */
function* syntaxTokens(text: string, from: number): Generator<[offset: number, token: string]> {
  let [offset, isScalar] = [from, false];
  for (const token of new Lexer().lex(text.slice(from))) {
    if (!isScalar && (token === CST.SCALAR || token === CST.DOCUMENT || token === CST.FLOW_END)) {
      isScalar = token === CST.SCALAR;
      continue;
    }
    if (!isScalar) yield [offset, token];
    isScalar = false;
    offset += token.length;
  }
}

function respellToken(token: string, before = " ", after = " "): string {
  if (token.startsWith("#")) return /\s/.test(before) ? token : ` ${token}`;
  if (token === "!") return "";
  return /^\*[\w-]+:$/.test(token) && /\s/.test(after) ? `${token.slice(0, -1)} :` : token;
}

const WORD = String.raw`(?:[^\s,[\]{}:]|:(?=\S))+`;
/** In order: a quoted string, a comment, an anchor, alias or tag, an indicator, spaces, and an unquoted string. */
const FLOW_TOKEN = new RegExp(
  String.raw`"[^"\\]*(?:\\[^][^"\\]*)*"|'[^']*(?:''[^']*)*'|#[^\n]*|[&*!][^\s,[\]{}]*|[,[\]{}:?]|\s+|(?!["'])${WORD}(?:\s+(?!#)${WORD})*`,
  "y",
);

/** The quoted string, list or map that begins at `start`. Undefined if it is never closed. */
function readDelimited(text: string, start: number): Edit | undefined {
  let [end, depth, standard] = [start, 0, ""];
  do {
    FLOW_TOKEN.lastIndex = end;
    const [token] = FLOW_TOKEN.exec(text) ?? [];
    if (token === undefined) return undefined;
    if (token === "[" || token === "{") depth++;
    if (token === "]" || token === "}") depth--;
    standard += respellInFlow(token, text[end - 1], text[end + token.length]);
    end += token.length;
  } while (depth > 0);
  return { start, end, text: standard };
}

function respellInFlow(token: string, before = " ", after = " "): string {
  if (token.startsWith('"')) return token.replace(/\\[^]/g, (escape) => (escape === "\\'" ? "'" : escape));
  if (token === "?") return "? ";
  // To go-yaml, `[C:, -]` has two strings.
  const isString = (token === "-" || /^[^#&*!'][^]*:$/.test(token)) && /[,\]}]/.test(after);
  return isString ? `'${token.replaceAll("'", "''")}'` : respellToken(token, before, after);
}

/** Caps the added indentation, so that the rewritten text cannot grow without limit. */
const MAX_INDENT = 200;

/** Indents continuation lines more than the key or dash in `lineHead`. */
function indented(value: string, lineHead: string): string {
  const width = Math.min(lineHead.search(/[^ ?:-]|$/) + 1, MAX_INDENT);
  return value.replace(/\n *(?=[^\n ])/g, (head) => head.padEnd(width + 1));
}
