/** The file patterns of a file log receiver: `**`, `*`, `?`, `[a-z]` and `{a,b}`. */
import { RE2JS } from "re2js";

const TOKEN = /(?<=^|\/)\*\*(?:\/|$)|\*+|\[[^\]]+\]|\\?./gs;
const WINDOWS_PATH = /^(?:[A-Za-z]:[\\/]|\\\\)/;

/** A malformed pattern matches nothing. For a Windows path, both slashes are separators and case is ignored. */
export function matchesGlob(pattern: string, path: string): boolean {
  const isWindows = WINDOWS_PATH.test(path);
  const spell = (text: string): string =>
    (isWindows ? text.replaceAll("\\", "/").toLowerCase() : text).replaceAll(/\/{2,}/g, "/").replace(/^\.\//, "");
  let depth = 0;
  const source = spell(pattern).replace(TOKEN, (token: string, at: number, all: string) => {
    if (token === "**/") return "(?:.*/)?";
    if (token === "**" && at + 2 === all.length && (at === 0 || all[at - 1] === "/")) return ".*";
    if (token.startsWith("*")) return "[^/]*";
    if (token === "?") return "[^/]";
    if (token.startsWith("[")) return token.replace(/^\[!/, "[^");
    if (token === "{") return (depth++, "(?:");
    if (depth > 0 && token === "}") return (depth--, ")");
    return depth > 0 && token === "," ? "|" : RE2JS.quote(token.replace(/^\\(?=.)/s, ""));
  });
  try {
    return RE2JS.compile(source).matches(spell(path));
  } catch {
    return false;
  }
}
