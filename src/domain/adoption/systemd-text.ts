/** Reads what systemd prints about a unit. Values can be secrets, so no error message includes them. */

const OTHER_UNIT_TYPE = /\.(?:socket|target|timer|path|mount|automount|swap|device|slice|scope)$/;
const ESCAPES: Readonly<Record<string, string>> = { a: "\x07", b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v" };

/** The full name of the service that a user typed, or why it is not one. */
export function serviceName(typed: string): { name: string } | { problem: string } {
  const stem = typed.replace(/\.service$/, "");
  if (!/^[\w:\\][\w:.\\-]*(?:@[\w:.\\@-]*)?$/.test(stem) || stem.length > 247)
    return { problem: "takes the name of a systemd service, for example otel-agent.service" };
  if (OTHER_UNIT_TYPE.test(typed)) return { problem: `takes a service, and ${typed} is another type of unit` };
  if (stem.indexOf("@") === stem.length - 1)
    return { problem: `takes one instance of a template, for example ${stem}NAME.service` };
  return { name: `${stem}.service` };
}

/** The system service in the text of `/proc/PID/cgroup`. Undefined for a session, a user's service or a container. */
export function serviceOfCgroup(text: string): string | undefined {
  // systemd uses the unified hierarchy or its own. In a container, the other one may be the outer machine's.
  const paths = [/^0::(.*)$/m, /^\d+:name=systemd:(.*)$/m].map((line) => line.exec(text)?.[1] ?? "");
  const unit = paths.flatMap((path) => path.split("/")).find((part) => part !== "" && !part.endsWith(".slice"));
  return unit?.endsWith(".service") === true && !unit.startsWith("user@") ? unit : undefined;
}

/** Splits the value of `$NAME` on a command line as systemd does: quotes keep a word together and are removed. */
export const splitWords = (value: string): string[] =>
  (value.match(/(?:"(?:[^"\\]|\\.)*"?|'(?:[^'\\]|\\.)*'?|\\.?|[^\s"'\\])+/gs) ?? []).map((word) =>
    word.replaceAll(/"((?:[^"\\]|\\.)*)"?|'((?:[^'\\]|\\.)*)'?|\\(.?)/gs, (_, ...[double, single, escaped]: string[]) =>
      escaped === undefined ? (double ?? single ?? "").replaceAll(/\\(.)/gs, "$1") : escaped,
    ),
  );

/** Parses the `Environment` property. `isComplete` is false if systemd hid a value, as old versions do for some. */
export function inlineEnvironment(shown: string): { variables: Map<string, string>; isComplete: boolean } {
  const words = (shown.match(/"(?:[^"\\]|\\.)*"|\S+/g) ?? []).map((word) =>
    word.startsWith('"') ? word.slice(1, -1).replaceAll(/\\([0-7]{3}|.)/g, unescaped) : word,
  );
  const pairs = words.flatMap((word): [string, string][] => {
    const [, name, value = ""] = /^([A-Za-z_]\w*)=(.*)$/s.exec(word) ?? [];
    return name === undefined ? [] : [[name, value]];
  });
  return { variables: new Map(pairs), isComplete: pairs.length === words.length };
}

const unescaped = (_: string, code: string): string =>
  code.length === 3 ? String.fromCodePoint(Number.parseInt(code, 8)) : (ESCAPES[code] ?? code);

export type Assignment = [name: string, value: string];

/** The assignments in the `[Service]` sections of `systemctl cat`, in order. */
export function serviceAssignments(text: string): Assignment[] {
  let section = "";
  const lines = text.replaceAll(/^[ \t]*[#;].*$/gm, "").replaceAll(/\\\n+/g, " ");
  return lines.split("\n").flatMap((line): Assignment[] => {
    section = /^\[(.+)\]$/.exec(line.trim())?.[1] ?? section;
    const [, name, value = ""] = /^(\w+)\s*=\s*(.*)$/.exec(line.trim()) ?? [];
    return section === "Service" && name !== undefined ? [[name, value]] : [];
  });
}

/** The settings that have a value, after resets by later drop-ins. */
export const serviceSettings = (text: string): string[] =>
  [...new Map(serviceAssignments(text))].flatMap(([name, value]) => (value === "" ? [] : name));

const unescapedName = (part: string): string =>
  part
    .replaceAll("-", "/")
    .replaceAll(/\\x([\da-f]{2})/gi, (_, code: string) => String.fromCodePoint(Number.parseInt(code, 16)));

/** Expands the specifiers that depend on the unit's name, so that the value means the same in another unit. */
export function expandUnitSpecifiers(value: string, unit: string): string {
  const N = unit.replace(/\.service$/, "");
  const [, p = "", i = ""] = /^([^@]*)@?(.*)$/.exec(N) ?? [];
  const j = p.slice(p.lastIndexOf("-") + 1);
  const [P, I, J] = [p, i, j].map(unescapedName);
  const values: Record<string, string | undefined> = { n: unit, N, p, P, i, I, j, J, f: `/${I || P}` };
  return value.replaceAll(/%(.)/g, (specifier, letter: string) => values[letter]?.replaceAll("%", "%%") ?? specifier);
}

/**
 * `systemctl show` prints a command without its quotes. If the running process has the same command line, its arguments
 * restore the word boundaries.
 */
export const withWordsOf = (command: readonly string[], running: readonly string[]): string[] =>
  running.length > 0 && running.slice(1).join(" ") === command.slice(1).join(" ")
    ? [...command.slice(0, 1), ...running.slice(1)]
    : [...command];
