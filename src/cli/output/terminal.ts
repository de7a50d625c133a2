/** Terminal helpers: color, removal of control characters, and display width. */
import { styleText } from "node:util";
import { visible } from "../../domain/text/unshown.ts";

export type Paint = (style: "red" | "green" | "yellow" | "cyan" | "bold" | "dim", text: string) => string;

/**
 * Uses color only on a terminal, unless NO_COLOR or TERM=dumb is set. As in Node, FORCE_COLOR overrides all of these:
 * `0` and `false` turn color off, and any other value turns it on.
 */
export function paintFor(env: NodeJS.ProcessEnv, isTerminal: boolean): Paint {
  const { FORCE_COLOR: forced, NO_COLOR: none, TERM: term } = env;
  const isOff = (none ?? "") !== "" || term === "dumb";
  const isColourful = forced === undefined ? isTerminal && !isOff : !["0", "false"].includes(forced);
  return isColourful ? (style, text) => styleText(style, text, { validateStream: false }) : (_, text) => text;
}

export { visible };

/** Created on first use, because that takes several milliseconds. */
let graphemes: Intl.Segmenter | undefined;
/** Blocks whose characters take two columns (East Asian Width W and F), as terminals draw them. */
const WIDE =
  /^[\u1100-\u115f\u2e80-\u303e\u3041-\ua4cf\ua960-\ua97c\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6\u{1f300}-\u{1f64f}\u{1f900}-\u{1f9ff}\u{20000}-\u{3fffd}]/u;
const EMOJI = /\p{Emoji_Presentation}|\ufe0f/u;
const NO_WIDTH = /^[\p{Mn}\p{Me}\p{Cf}]+$/u;

/** Fast path for ASCII. The segmenter is too slow for 10,000 rows. */
const ONE_COLUMN_EACH = /^[ -~]*$/;

/** Columns that `text` (without control characters) takes on a terminal. */
export function widthOf(text: string): number {
  if (ONE_COLUMN_EACH.test(text)) return text.length;
  let width = 0;
  graphemes ??= new Intl.Segmenter("en", { granularity: "grapheme" });
  for (const { segment } of graphemes.segment(text)) {
    width += NO_WIDTH.test(segment) ? 0 : WIDE.test(segment) || EMOJI.test(segment) ? 2 : 1;
  }
  return width;
}
