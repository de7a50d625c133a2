/** Masks the secrets that an issue's message or hint quotes. */
import { certainSecretsOf, findInText, isDistinctive } from "../secrets/detect.ts";
import { isCertain, replaceRanges, valueFinder, type Range } from "../secrets/spans.ts";
import { valuesInYaml } from "../secrets/yaml.ts";
import { decodeText } from "../text/decode.ts";
import type { Issue } from "./issue-codes.ts";
import { flowsOfFiles, readsParameters } from "./known-secrets.ts";

export function maskIssues(issues: readonly Issue[], files: readonly { file: string; bytes: Uint8Array }[]): Issue[] {
  if (issues.length === 0) return [];
  const flows = flowsOfFiles(files);
  const faulty = new Set(issues.map(({ file }) => file));
  // An issue in a fleet can quote the declaration of a parameter.
  const quoted = files.filter(({ file, bytes }) => faulty.has(file) || readsParameters(decodeText(bytes)));
  const secrets = quoted.flatMap(({ bytes }) => valuesInYaml(decodeText(bytes), flows)).flatMap(certainSecretsOf);
  const find = valueFinder(secrets.filter(isDistinctive).flatMap(spellingsOf));
  return issues.map((issue) => maskIssue(issue, find));
}

/** YAML reads an unquoted `*secret` as an alias, and `!secret` as a tag. */
const spellingsOf = (secret: string): string[] => [
  secret,
  JSON.stringify(secret).slice(1, -1),
  /^[*!&|>]+([^\s,[\]{}]+)/.exec(secret)?.[1] ?? "",
  // The template engine quotes the start of an unclosed tag.
  /\{[{%].{0,27}/.exec(secret)?.[0] ?? "",
];

/** Masks only certain secrets, not possible ones, because a message is prose: "token expected" contains no secret. */
export function maskIssue(issue: Issue, find: (text: string) => Range[] = () => []): Issue {
  const mask = (text: string): string => replaceRanges(text, [...findInText(text).filter(isCertain), ...find(text)]);
  return { ...issue, message: mask(issue.message), ...(issue.hint !== undefined && { hint: mask(issue.hint) }) };
}
