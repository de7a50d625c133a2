/** Checks an import before anything is written: the server's validator accepts it, and it renders equal. */
import type { Issue } from "../../domain/gitops/issue-codes.ts";
import type { RepositoryFile } from "../../domain/gitops/repository-files.ts";
import { isBlocking, type Verdict } from "../../domain/gitops/validate.ts";
import { differences, placeText, readCollectorFile } from "../../domain/import/collector-file.ts";
import type { ImportPlan } from "../../domain/import/plan-import.ts";
import { renderFleet } from "../repo/configurations.ts";

export const repositoryFiles = ({ files }: ImportPlan): RepositoryFile[] =>
  files.map(({ path, text }) => {
    const bytes = new TextEncoder().encode(text);
    return { path, mode: "100644", size: bytes.length, bytes };
  });

/** The issues that the import adds to the repository. */
export function addedIssues(before: Verdict, after: Verdict): Issue[] {
  const keyOf = ({ file, line, column, code }: Issue): string => `${file}:${line}:${column} ${code}`;
  const known = new Set(before.issues.map(keyOf));
  return after.issues.filter((issue) => !known.has(keyOf(issue)));
}

/** Where an issue of a planned blueprint is in the user's input. */
export function placeInSource({ files }: ImportPlan, { file, path }: Pick<Issue, "file" | "path">): string | undefined {
  const planned = files.find((it) => it.path === file);
  if (planned === undefined || !path.startsWith("spec.config")) return undefined;
  const place = planned.lines?.get(path);
  return place === undefined ? planned.source : `${place.source}:${place.line}`;
}

/**
 * Returns the reasons not to write the plan, if any. `verdict` is the validation result of the repository with the
 * plan's files added.
 */
export function disprove(plan: ImportPlan, verdict: Verdict, added: readonly Issue[]): string[] {
  const errors = added.filter(isBlocking).map((issue) => {
    const { file, message, hint, code } = issue;
    const place = placeInSource(plan, issue) ?? file;
    return `${place}: ${message} (${code})${hint === undefined ? "" : `; ${hint}`}`;
  });
  if (errors.length > 0) return errors;
  return plan.fleets.flatMap(({ name, source, expected }) => {
    const fleet = verdict.objects.find((object) => object.kind === "Fleet" && object.name === name);
    const samples = verdict.samples.filter(({ agent }) => agent.hostName === `sample-${name}`);
    const [rendered] = fleet?.kind === "Fleet" ? renderFleet(verdict.objects, fleet, samples).configurations : [];
    if (rendered === undefined) {
      return [`${source}: the fleet ${name} would not be read from the target folder. Check it with myrctl validate.`];
    }
    const found = differences(expected, readCollectorFile(rendered.text, `the rendering of ${name}`));
    return found.map((path) => `${source}: ${placeText(path)} would render differently`);
  });
}
