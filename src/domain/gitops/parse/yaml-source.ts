/**
 * Parses YAML into plain data with positions: YAML 1.2 only, core-schema tags, merge keys (explicit keys win, then
 * the first merge), no duplicate keys, bounded expansion. It reports every problem and still returns what it could
 * read, so that later checks do not report follow-on errors.
 */
import { Composer, isScalar, parseAllDocuments, Parser, type CST, type Document } from "yaml";
import { decodeText, encodingOf, isIntact } from "../../text/decode.ts";
import { misplacedSpace, NO_BREAK_HINT, NO_BREAK_MESSAGE } from "../../text/yaml-spaces.ts";
import { linesOf } from "../../yaml-lines.ts";
import type { Plain } from "./plain-json.ts";
import { broken, convertDocument, MAX_NODES, tooDeep } from "./yaml-convert.ts";
import { conflictOf, explainSyntax, withoutEchoes } from "./yaml-messages.ts";
import type { Position, Problem, SourceDocument } from "./yaml-convert.ts";

export type { SourceDocument } from "./yaml-convert.ts";

/** `isParsed` is false after a syntax error. The partial documents are then only good for their names. */
export type YamlFile = { documents: SourceDocument[]; problems: Problem[]; isParsed: boolean };

/** Reads every document of a file. Empty and comment-only documents are left out. */
export function readYaml(bytes: Uint8Array): YamlFile {
  const unreadable = (problem: Problem): YamlFile => ({ documents: [], problems: [problem], isParsed: false });
  const text = decodeText(bytes);
  const lines = linesOf(text);
  const at = (offset: number): Position => {
    const { line, col } = lines.linePos(offset);
    return { line: Math.max(1, line), column: Math.max(1, col) };
  };
  // UTF-16 is refused too: Git shows such a file as binary, so nobody could review a change to it.
  if (encodingOf(bytes) !== "utf-8" || !isIntact(bytes)) {
    const first = at(Math.max(0, text.indexOf("\uFFFD")));
    return unreadable({ ...broken(first, "the file is not UTF-8"), hint: "save it as UTF-8" });
  }
  const space = misplacedSpace(text);
  if (space !== undefined) return unreadable({ ...broken(at(space), NO_BREAK_MESSAGE), hint: NO_BREAK_HINT });
  const parsed = parse(text);
  if (parsed === undefined) return unreadable(tooDeep({ line: 1, column: 1 }));
  const syntax = syntaxProblems(parsed, text, at);
  const problems: Problem[] = [];
  const documents: SourceDocument[] = [];
  const budget = { nodes: MAX_NODES };
  for (const { contents: root } of parsed) {
    if (root === null || (isScalar(root) && root.value === null)) continue;
    const own: Problem[] = [];
    const document = documents.push(convertDocument(root, at, own, budget, "objects")) - 1;
    problems.push(...own.map((problem) => ({ ...problem, document })));
  }
  // After a syntax error, the converter's problems are only follow-on errors.
  return { documents, problems: syntax.length > 0 ? syntax : problems, isParsed: syntax.length === 0 };
}

/** Tokens do not depend on the YAML version, so two readers can share them. */
export type Tokens = readonly CST.Token[];
export const tokensOf = (text: string): Tokens => [...new Parser().parse(text)];

/** Parses `text` as a YAML 1.1 or 1.2 reader would, to check that emitted YAML round-trips. Undefined on any error. */
export function readBack(text: string | Tokens, version: "1.1" | "1.2"): Plain | undefined {
  const tokens = typeof text === "string" ? tokensOf(text) : text;
  // The converter finds duplicate keys, in less than quadratic time.
  const composer = new Composer({ version, uniqueKeys: false, logLevel: "error", intAsBigInt: true });
  const [document, ...more] = composer.compose(tokens);
  if (document === undefined || more.length > 0 || document.contents === null) return undefined;
  if (document.errors.length > 0 || document.warnings.length > 0) return undefined;
  const problems: Problem[] = [];
  const budget = { nodes: Number.POSITIVE_INFINITY };
  const source = convertDocument(document.contents, () => ({ line: 1, column: 1 }), problems, budget, "collector");
  return problems.length > 0 ? undefined : source.data;
}

/** Returns undefined if the file is nested so deeply that the recursive parser overflows the stack. */
function parse(text: string): Document.Parsed[] | undefined {
  try {
    const parsed = parseAllDocuments(text, {
      version: "1.2",
      schema: "core",
      uniqueKeys: false, // our own check reports both positions and resolves aliases
      resolveKnownTags: false,
      intAsBigInt: true,
      prettyErrors: false,
      logLevel: "error",
    });
    return [...parsed] as Document.Parsed[];
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

/** Limit per document. Further errors are usually caused by the first ones. */
const MAX_SYNTAX_PROBLEMS = 20;
/** Explaining an error can take a pass over the document. */
const MAX_EXPLAINED = 200;

function syntaxProblems(parsed: readonly Document.Parsed[], text: string, at: (offset: number) => Position): Problem[] {
  const found = parsed.flatMap((document) => problemsOf(document, text, at));
  const conflict = found.length === 0 ? undefined : conflictOf(text);
  if (conflict === undefined) return found;
  const { offset, message, hint } = conflict;
  return [{ ...broken(at(offset), message), ...(hint === undefined ? {} : { hint }) }];
}

function problemsOf(document: Document.Parsed, text: string, at: (offset: number) => Position): Problem[] {
  const problems = withoutEchoes([...document.errors, ...document.warnings])
    .slice(0, MAX_EXPLAINED)
    .map((error): Problem => {
      const { offset, message, hint } = explainSyntax(error, document, text);
      return { ...broken(at(offset), message), ...(hint === undefined ? {} : { hint }) };
    });
  const { explicit, version } = document.directives.yaml;
  if (explicit === true && version !== "1.2") {
    const hint = "remove the %YAML line; YAML 1.2 is the default";
    const message = `only YAML 1.2 is supported, but the directive specifies ${version}`;
    const place = text.lastIndexOf("%YAML", document.range[0]);
    problems.push({ ...broken(at(place), message), hint });
  }
  const firstOfLine = new Map(problems.toReversed().map((problem) => [problem.line, problem]));
  return [...firstOfLine.values()].toReversed().slice(0, MAX_SYNTAX_PROBLEMS);
}
