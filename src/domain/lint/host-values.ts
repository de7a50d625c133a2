/**
 * Replaces what only a host can resolve, such as `${env:TOKEN}` and `${file:/path}`, before a collector validates a
 * configuration elsewhere. Otherwise the collector would fail on them, or read this machine's files and the network.
 */
import { isPlainMap, type Plain } from "../gitops/parse/plain-json.ts";
import type { Path } from "../gitops/parse/yaml-convert.ts";

/** `$$` is a literal dollar sign. References can be nested. */
const REFERENCE = /\$\$|\$\{(?:[^{}]|\{[^{}]*\})*\}/g;
const VARIABLE = /^\$\{(?:env:)?([A-Za-z_]\w*)\}$/;
const WITH_DEFAULT = /^\$\{env:[A-Za-z_]\w*:-[^$]*\}$/;
const PROVIDER = /^\$\{(?:[A-Za-z][\w+.-]+:|.*\$\{)/s;
/** The placeholder for a reference inside a longer string. It is valid within a host name, port, path or duration. */
const PART = "1";

/** `given` are the variables that the collector gets. `replaced` lists the values that are now placeholders. */
export function withPlaceholders(config: Plain, given: ReadonlySet<string>): { config: Plain; replaced: Path[] } {
  const replaced: Path[] = [];
  const needsHost = (reference: string): boolean => {
    const name = VARIABLE.exec(reference)?.[1];
    return name === undefined ? PROVIDER.test(reference) && !WITH_DEFAULT.test(reference) : !given.has(name);
  };
  const fill = (text: string): string => text.replace(REFERENCE, (found) => (needsHost(found) ? PART : found));
  const visit = (value: Plain, path: Path): Plain => {
    if (Array.isArray(value)) return value.map((item, index) => visit(item, [...path, index]));
    if (isPlainMap(value))
      return Object.fromEntries(Object.entries(value).map(([key, member]) => [key, visit(member, [...path, key])]));
    if (typeof value !== "string" || fill(value) === value) return value;
    replaced.push(path);
    let text = value;
    while (fill(text) !== text) text = fill(text);
    if (text !== PART) return text;
    // The type of a whole value is unknown, and null is what the collector reads for an unset variable.
    return String(path.at(-1)).endsWith("endpoint") ? "localhost:4317" : null;
  };
  return { config: visit(config, []), replaced };
}
