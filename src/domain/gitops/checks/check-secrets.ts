/** Reports plain-text secrets in Git, unless a comment marks one as a false alarm. */
import { isCertain, REMOVED } from "../../secrets/spans.ts";
import { findInComments } from "../../secrets/yaml.ts";
import type { Flows } from "../../secrets/place.ts";
import { decodeText } from "../../text/decode.ts";
import type { Issue } from "../issue-codes.ts";
import { knownSecrets } from "../known-secrets.ts";
import { literalSecretsOf, type LiteralSecret } from "../literal-secrets.ts";
import type { Located } from "../parse/read-objects.ts";
import { report, type Revision } from "../revision.ts";

/** A comment instead of a field, so that earlier releases accept a marked file. */
const MARKED = /(?:^|\s)#.*\bmyriarch:allow-secret\b/;

export function checkSecrets(revision: Revision, files: readonly { file: string; bytes: Uint8Array }[]): Issue[] {
  const flows = knownSecrets(revision.objects);
  const issues = revision.located.flatMap((located) =>
    literalSecretsOf(located.object, flows).map((found) => issueOf(located, found)),
  );
  const byFile = Map.groupBy(issues, ({ file }) => file);
  const readable = new Set(revision.located.map(({ file }) => file));
  return files.flatMap(({ file, bytes }) => {
    if (!readable.has(file)) return [];
    const text = decodeText(bytes);
    const found = [...(byFile.get(file) ?? []), ...issuesInComments(file, text, flows)];
    const lines = found.length === 0 ? [] : text.split("\n");
    return found.filter(({ line }) => !isMarked(lines, line));
  });
}

/** Commenting a line out leaves its secret in Git. */
function issuesInComments(file: string, text: string, flows: Flows): Issue[] {
  const starts = findInComments(text, flows).flatMap((it) =>
    isCertain(it) && !text.slice(it.start, it.end).includes(REMOVED) ? it.start : [],
  );
  const byLine = new Map(starts.map((start) => [text.slice(0, start).split("\n").length, start]));
  return Array.from(byLine, ([line, start]) => ({
    code: "plaintext_secret",
    severity: "error",
    file,
    line,
    column: start - text.lastIndexOf("\n", start),
    path: "",
    message: "a comment contains a secret in plain text",
    hint: "delete it, and change the secret if it was pushed",
  }));
}

/** A value that continues on the next line leaves no room for a comment, so one on a line of its own above counts too. */
function isMarked(lines: readonly string[], line: number): boolean {
  const [above, own] = [lines[line - 2] ?? "", lines[line - 1] ?? ""];
  return MARKED.test(own) || (above.trimStart().startsWith("#") && MARKED.test(above));
}

function issueOf(located: Located, { text, place, path, secrets, isForCollectors }: LiteralSecret): Issue {
  const hint = isForCollectors
    ? "use ${env:NAME} or ${file:/path}; the collector resolves it on the host"
    : "store the secret in the executor's own system; Git should only refer to secrets";
  const isWhole = place.certainty === "certain" || secrets[0] === text;
  const message = `${place.name} ${isWhole ? "looks like" : "contains"} a secret in plain text`;
  const at = typeof path.at(-1) === "number" ? "value" : "key";
  return report(located, { code: "plaintext_secret", path: [...path], at, message, hint });
}
