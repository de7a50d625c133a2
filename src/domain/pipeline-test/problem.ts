/** Failures and errors of a pipeline test. Paths are relative to the test, and are used to find the line to report. */
import { closest } from "../config/closest.ts";
import type { Path } from "../gitops/parse/yaml-convert.ts";

/** Each line of `diff` starts with `- `, `+ ` or two spaces. */
export type Problem = { path: Path; message: string; diff?: string[] };

/** Thrown when a test cannot be run or evaluated, as opposed to a test that fails. */
export class CannotTest extends Error {
  override readonly name = "CannotTest";
  readonly path: Path;

  constructor(message: string, path: Path = []) {
    super(message);
    this.path = path;
  }
}

/** The sentence that follows an unknown name. */
export function suggestion(name: string, known: readonly string[]): string {
  const near = closest(name, known);
  if (near !== undefined) return `Did you mean ${near}?`;
  return known.length === 0 ? "There are none." : `Choose from: ${[...new Set(known)].join(", ")}.`;
}
