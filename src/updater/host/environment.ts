/** Parses a subset of systemd's environment file format: NAME=VALUE lines, comments and plain quotes. */
import { readText } from "../../files/read.ts";

/** Throws when the file cannot be read. The values must never be logged. */
export async function readEnvironmentFile(path: string): Promise<Record<string, string>> {
  return parseEnvironment(await readText(path));
}

export function parseEnvironment(text: string): Record<string, string> {
  const pairs = text.split(/\r?\n/).flatMap((line): [string, string][] => {
    const match = /^\s*([A-Za-z_][A-Za-z0-9_]*)=(.*)$/.exec(line);
    if (match === null) return [];
    const value = (match[2] ?? "").trim();
    const quoted = /^(["'])(.*)\1$/.exec(value);
    return [[match[1] ?? "", quoted?.[2] ?? value]];
  });
  return Object.fromEntries(pairs);
}
