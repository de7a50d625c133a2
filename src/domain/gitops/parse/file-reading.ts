/**
 * The first stage of validation: reads one file as plain data. The result depends only on the path and the bytes, so
 * it can be computed in any thread and cached by blob id. It has no field positions: `reopen` parses the file again
 * when an issue needs one.
 */
import type { Issue } from "../issue-codes.ts";
import type { GitObject } from "../kinds.ts";
import { foreignIssue } from "./foreign-file.ts";
import { issueOf, readObject, type Source } from "./read-objects.ts";
import { readSample, type Sample } from "./read-sample.ts";
import { readYaml } from "./yaml-source.ts";
import type { Place, Problem } from "./yaml-convert.ts";

/** A document's identity, as far as it could be read. `at` is its index in the file. */
export type Declared = { at: number; line: number; column: number; kind?: string; name?: string };
export type ParsedFile = {
  file: string;
  issues: Issue[];
  /** Also set for invalid files, so that references to their objects cause no follow-on errors. */
  declared: Declared[];
  objects: { at: number; object: GitObject }[];
  samples: Sample[];
};
export type FileContent = "objects" | "samples";
export type ReadTask = { file: string; contains: FileContent; bytes: Uint8Array };

/** Reads one file; `file` is its path in the repository. Invalid content yields issues and never throws. */
export function readFile({ file, contains, bytes }: ReadTask): ParsedFile {
  const yaml = readYaml(bytes);
  const { documents, problems, isParsed } = yaml;
  const issues = problems.map((problem) => issueOf(file, problem, documents));
  const reading: ParsedFile = { file, issues, declared: [], objects: [], samples: [] };
  if (contains === "samples") {
    if (!isParsed) return reading;
    const read = documents.map((document) => readSample(file, document));
    const samples = issues.length > 0 ? [] : read.flatMap(({ sample }) => (sample === undefined ? [] : [sample]));
    return { ...reading, issues: [...issues, ...withoutConsequences(read, problems)], samples };
  }
  const foreign = foreignIssue(file, bytes, yaml);
  if (foreign !== undefined) return unreadable(foreign);
  const read = documents.map((document) => readObject(file, document));
  const declared = read.map(({ source: { kind, name, document } }, at): Declared => ({
    at,
    line: document.line,
    column: document.column,
    ...(kind === undefined ? {} : { kind }),
    ...(name === undefined ? {} : { name }),
  }));
  if (!isParsed) return { ...reading, declared };
  const objects = read.flatMap(({ object }, at) => (object === undefined ? [] : [{ at, object }]));
  return {
    ...reading,
    declared,
    issues: [...issues, ...withoutConsequences(read, problems)],
    objects: issues.length > 0 ? [] : objects,
  };
}

/** The result for a file that is rejected as a whole, with one issue. */
export const unreadable = (issue: Issue): ParsedFile => ({
  file: issue.file,
  issues: [issue],
  declared: [],
  objects: [],
  samples: [],
});

/** Drops schema issues at paths that the YAML reader already rejected, so that each mistake is reported once. */
const withoutConsequences = (read: readonly { issues: Issue[] }[], causes: readonly Problem[]): Issue[] =>
  read.flatMap(({ issues }, at) =>
    issues.filter(({ path }) => !causes.some((cause) => cause.document === at && cause.path === path)),
  );

/** Parses the file again to get field positions. The documents come in the same order as in `readFile`. */
const reopen = (bytes: Uint8Array): readonly Place[] => readYaml(bytes).documents;

/** Returns a `Source` for each document. The file is parsed again lazily, on the first lookup of a position. */
export function sourcesOf({ file, declared }: ParsedFile, bytes: () => Uint8Array): Source[] {
  let places: readonly Place[] | undefined;
  return declared.map(({ at, line, column, ...names }) => {
    const open = (): Place => {
      places ??= reopen(bytes());
      const place = places[at];
      if (place === undefined) throw new TypeError(`${file} has changed while it was validated`);
      return place;
    };
    const document: Place = {
      line,
      column,
      keyAt: (path) => open().keyAt(path),
      valueAt: (path) => open().valueAt(path),
    };
    return { file, document, ...names };
  });
}
