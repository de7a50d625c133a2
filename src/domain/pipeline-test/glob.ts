/** Matches the file patterns of a file log receiver, in linear time. */
import { RE2JS } from "re2js";
import { globSource } from "../collector/glob-source.ts";

const WINDOWS_PATH = /^(?:[A-Za-z]:[\\/]|\\\\)/;

/** A malformed pattern matches nothing. For a Windows path, both slashes are separators and case is ignored. */
export function matchesGlob(pattern: string, path: string): boolean {
  const isWindows = WINDOWS_PATH.test(path);
  const spell = (text: string): string =>
    (isWindows ? text.replaceAll("\\", "/").toLowerCase() : text).replaceAll(/\/{2,}/g, "/").replace(/^\.\//, "");
  try {
    return RE2JS.compile(globSource(spell(pattern))).matches(spell(path));
  } catch {
    return false;
  }
}
