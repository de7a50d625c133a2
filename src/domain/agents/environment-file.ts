/**
 * Reads and edits files in the syntax of systemd's `EnvironmentFile=`. Values are secrets, so error messages never
 * include a line's content.
 */

/** An undefined value removes the variable. */
export type VariableChanges = ReadonlyMap<string, string | undefined>;
export const VARIABLE_NAME = /^[A-Za-z_]\w*$/;

/** One assignment, which may span lines, or one line of anything else. `bare` is the unquoted end of the value. */
type Entry = { source: string; name: string | undefined; value: string; bare: string };

const QUOTED = /'([^']*)'[ \t]*|"((?:[^"\\]|\\.)*)"[ \t]*/gs;
const ENTRY = new RegExp(
  String.raw`(?:[ \t]*(?<name>[^\s#;=][^=\r\n]*)=[ \t]*(?<quoted>(?:${QUOTED.source})*)(?<bare>(?:[^\\\r\n]|\\.?)*)|[^\r\n]*)(?:\r\n?|\n|$)`,
  "gs",
);

const unescaped = (_: string, character: string): string => (character === "\n" ? "" : character);

function entriesOf(text: string): Entry[] {
  return Array.from(text.matchAll(ENTRY), ({ 0: source, groups }) => {
    const { name, quoted = "", bare = "" } = groups ?? {};
    const start = quoted.replaceAll(
      QUOTED,
      (_, single: string | undefined, double: string) => single ?? double.replaceAll(/\\(["\\`$\n])/g, unescaped),
    );
    const end = bare.replace(/(?<!\\)[ \t]+$/, "").replaceAll(/\\(.?)/gs, unescaped);
    return { source, name: name?.trimEnd(), value: start + end, bare };
  });
}

/** The variables that a service gets from this file. Like systemd, it skips lines that are not assignments. */
export const parseEnvironmentFile = (text: string): Record<string, string> =>
  Object.fromEntries(
    entriesOf(text).flatMap(({ name = "", value }) => (VARIABLE_NAME.test(name) ? [[name, value]] : [])),
  );

/** Reads an operator's file. It refuses lines that systemd would skip, or that a shell or Docker would read differently. */
export function readVariables(text: string): { variables: Map<string, string>; problems: string[] } {
  const variables = new Map<string, string>();
  const problems: string[] = [];
  let line = 1;
  for (const entry of entriesOf(text)) {
    const name = entry.name?.replace(/^export\s+/, "") ?? "";
    if (!/^\s*(?:[#;]|$)/.test(entry.source)) {
      const problem = VARIABLE_NAME.test(name) ? valueProblem(entry) : "expected NAME=value";
      if (problem === undefined) variables.set(name, entry.value);
      else problems.push(`line ${line}: ${problem}`);
    }
    line += entry.source.split(/\r\n?|\n/).length - 1;
  }
  return { variables, problems };
}

function valueProblem({ source, value, bare }: Entry): string | undefined {
  // With one of these in the file, systemd does not start the service.
  if (value.includes("\0") || /\p{Noncharacter_Code_Point}/u.test(value)) return "the value is not text";
  if (/^["']/.test(bare)) return "the quote is not closed";
  if (bare.includes("\\")) return "put a value with a backslash in single quotes";
  if (bare !== "" && /^[^=]*=[ \t]*["']/.test(source)) return "text follows the closing quote";
  if (bare !== "" && /\s#/.test(source)) return "put the comment on its own line, or the value in quotes";
  return undefined;
}

/** Keeps comments, order, and the spelling of every value that does not change. */
export function editEnvironmentFile(text: string, changes: VariableChanges): string {
  const entries = entriesOf(text);
  const kept = entries.map(({ source, name = "", value }) =>
    changes.has(name) && changes.get(name) !== value ? assignment(name, changes.get(name)) : source,
  );
  const added = [...changes].filter(([name]) => !entries.some((entry) => entry.name === name));
  const [head, tail] = [kept.join(""), added.map(([name, value]) => assignment(name, value)).join("")];
  return head === "" || tail === "" || head.endsWith("\n") ? head + tail : `${head}\n${tail}`;
}

function assignment(name: string, value: string | undefined): string {
  if (value === undefined) return "";
  if (/^[\w.~+/=:,@-]*$/.test(value)) return `${name}=${value}\n`;
  return value.includes("'") ? `${name}="${value.replaceAll(/["\\]/g, "\\$&")}"\n` : `${name}='${value}'\n`;
}
