/** The file patterns of a file log receiver: `**`, `*`, `?`, `[a-z]` and `{a,b}`. A wildcard also matches a leading dot. */

const TOKEN = /(?<=^|\/)\*\*(?:\/|$)|\*+|\[[^\]]+\]|\\?./gs;

/** An unanchored regular expression, for RE2 or JavaScript. That of a malformed pattern does not compile. */
export function globSource(pattern: string): string {
  let depth = 0;
  return pattern.replace(TOKEN, (token: string, at: number, all: string) => {
    if (token === "**/") return "(?:.*/)?";
    if (token === "**" && at + 2 === all.length && (at === 0 || all[at - 1] === "/")) return ".*";
    if (token.startsWith("*")) return "[^/]*";
    if (token === "?") return "[^/]";
    if (token.startsWith("[")) return token.replace(/^\[!/, "[^");
    if (token === "{") return (depth++, "(?:");
    if (depth > 0 && token === "}") return (depth--, ")");
    return depth > 0 && token === "," ? "|" : token.slice(-1).replace(/[\\.+*?()|[\]{}^$]/, "\\$&");
  });
}
