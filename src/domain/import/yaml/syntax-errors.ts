/** Explains syntax errors. Unlike the parser's messages, these never quote the file, which can contain secrets. */
import type { Document, YAMLError } from "yaml";
import {
  conflictOf,
  explainSyntax,
  unquotedInBrackets,
  withoutEchoes,
  type Explained,
} from "../../gitops/parse/yaml-messages.ts";
import { misplacedSpace, NO_BREAK_HINT, NO_BREAK_MESSAGE } from "../../text/yaml-spaces.ts";

export const UNRENDERED = {
  message: "this looks like an unrendered Ansible or Helm template",
  hint: "import the rendered file from a host",
};

export function noBreakError(text: string): Explained | undefined {
  const offset = misplacedSpace(text);
  return offset === undefined ? undefined : { offset, message: NO_BREAK_MESSAGE, hint: NO_BREAK_HINT };
}

export function tagError(documents: readonly Document[]): Explained | undefined {
  const tag = documents.flatMap(({ warnings }) => warnings).find(({ code }) => code === "TAG_RESOLVE_FAILED");
  const hint = "write the plain value, or quote a string that starts with !";
  return tag && { offset: tag.pos[0], message: "a blueprint cannot have this tag", hint };
}

export function firstSyntaxError(document: Document, text: string): Explained | undefined {
  const [error] = withoutEchoes(document.errors);
  return error && (conflictOf(text) ?? noBreakError(text) ?? explain(error, document, text));
}

/** Error codes for which the messages of `validate` are reused, because they quote nothing from the file. */
const SHARED = new Set(["BAD_INDENT", "TAB_AS_INDENT", "MULTILINE_IMPLICIT_KEY", "BLOCK_AS_IMPLICIT_KEY"]);

const OWN: Partial<Record<YAMLError["code"], [message: string, hint: string]>> = {
  BAD_DQ_ESCAPE: ["a backslash in double quotes starts an escape", "use single quotes, or double each backslash"],
  BAD_SCALAR_START: ["an unquoted string cannot start with this character", "quote the value"],
  MISSING_CHAR: [
    "a colon, comma, dash or space is missing",
    "write `key: value`, and indent a value more than its key",
  ],
  KEY_OVER_1024_CHARS: ["the key has more than 1024 characters", "shorten it"],
  RESOURCE_EXHAUSTION: ["nested deeper than 128 levels", "use fewer levels"],
};

function explain(error: YAMLError, document: Document, text: string): Explained {
  const [offset] = error.pos;
  const [line = ""] = text.slice(text.lastIndexOf("\n", offset - 1) + 1).split("\n", 1);
  if (/^[^"'#]*(?:\{[{%]|<%)/.test(line)) return { offset, ...UNRENDERED };
  if (line.startsWith("```")) return { offset, message: "this is a Markdown code fence", hint: "remove the line" };
  if (/^ *[|>][-+\d]*\s*$/.test(line))
    return { offset, message: "this block is not indented", hint: "move the | or > to the line of its key" };
  if (SHARED.has(error.code) || /^Missing closing|^Flow \w+ must end/.test(error.message))
    return explainSyntax(error, document, text);
  const [message, hint] = OWN[error.code] ?? ["unexpected text", "check the indentation, or quote the whole value"];
  return unquotedInBrackets(error, text) ?? { offset, message, hint };
}
