/** Finds no-break spaces where YAML needs a space. They come with text copied from web pages and are invisible. */
import { CST, Lexer } from "yaml";

export const NO_BREAK_SPACE = /[\u00a0\u2007\u202f]/;
export const NO_BREAK_MESSAGE = "this is a no-break space, which YAML reads as text";
export const NO_BREAK_HINT = "replace every no-break space (U+00A0) with a normal space";

/** Matches a non-breaking space in the indentation, after a dash, or after the colon of a line's first key. */
const AS_SYNTAX = /^[ -]*(?:\w[^\s:#]*:)?[\u00a0\u2007\u202f]/gm;

/**
 * The offset of the first no-break space that breaks the structure or, with `inValues`, that starts or ends an unquoted
 * value. Those in quotes, block scalars and comments are content.
 */
export function misplacedSpace(text: string, inValues = false): number | undefined {
  if (!NO_BREAK_SPACE.test(text)) return undefined;
  const asSyntax = new Set(Array.from(text.matchAll(AS_SYNTAX), (match) => match.index + match[0].length - 1));
  for (const [offset, scalar] of plainScalars(text)) {
    for (const { index } of scalar.matchAll(new RegExp(NO_BREAK_SPACE, "g"))) {
      const isAtEdge = index === 0 || index === scalar.length - 1 || scalar[index - 1] === ":";
      if (asSyntax.has(offset + index) || (inValues && isAtEdge)) return offset + index;
    }
  }
  return undefined;
}

function* plainScalars(text: string): Generator<[offset: number, text: string]> {
  let [offset, isScalar, isBlock] = [0, false, false];
  for (const token of new Lexer().lex(text)) {
    if (isScalar) {
      if (!isBlock) yield [offset, token];
      [isScalar, isBlock] = [false, false];
    } else if (token === CST.SCALAR || token === CST.DOCUMENT || token === CST.FLOW_END) {
      isScalar = token === CST.SCALAR;
      continue; // the lexer's markers are not in the text
    } else if (CST.tokenType(token) === "block-scalar-header") isBlock = true;
    offset += token.length;
  }
}
