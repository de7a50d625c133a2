/** The problems that concern no running collector: Git, depots, artifacts, plans and first installs. */
import type { FirstInstallState } from "../first-install/state.ts";
import type { Need, NeedKind } from "../overview.ts";
import { plural } from "../plural.ts";
import { advice, BARE, type Problem, type Severity } from "./problem.ts";
import type { Issue } from "../gitops/issue-codes.ts";

/** In a headline and a page, `%` stands for the subject. The other kinds come from hosts and rollouts. */
const ROWS: Partial<Record<NeedKind, [Severity, headline: string, page: string]>> = {
  artifact_lost: ["error", "No depot can serve a release's archive", "/artifacts"],
  fleet_broken: ["error", "Fleet % cannot be planned", "/fleets/%"],
  fleet_emptied: ["error", "Fleet % has lost all its hosts", "/fleets/%"],
  git_error: ["error", "Git sync failed", "/git"],
  changes_withheld: ["error", "Changes in Git are withheld", "/git"],
  held: ["error", "Fleet % is blocked", "/fleets/%"],
  hosts_lost: ["warning", "Fleet % has lost hosts", "/fleets/%"],
  depot_silent: ["error", "Depot % is unreachable", "/depots/%"],
  artifact_degraded: ["warning", "Archives have too few copies", "/artifacts"],
  depot_disk: ["warning", "Depot % has an unhealthy disk", "/depots/%"],
  unsupported_version: ["warning", "The % is not supported", "/agents?%"],
};

/** The subject is a program and its version. */
const versionFilter = (subject: string): string => encodeURIComponent(subject).replace("%20", "Version=");

export function problemsOfNeeds(needs: readonly Need[]): Problem[] {
  // An unreachable depot is why archives lack copies.
  const own = needs.some(({ kind }) => kind === "depot_silent")
    ? needs.filter(({ kind }) => kind !== "artifact_degraded")
    : needs;
  const groups = Map.groupBy(own, ({ kind, subject }) => (kind.startsWith("artifact_") ? kind : `${kind} ${subject}`));
  return [...groups].flatMap(([id, [first, ...others]]): Problem | [] => {
    const row = first && ROWS[first.kind];
    if (first === undefined || row === undefined) return [];
    const [{ kind, subject, fleet, says, since, todo }, [severity, headline, page]] = [first, row];
    return {
      ...BARE,
      id,
      kind,
      severity,
      subject,
      headline: headline.replace("%", () => subject),
      fleets: fleet === null ? [] : [fleet],
      extent: others.length > 0 && kind.startsWith("artifact_") ? plural(others.length + 1, "archive") : "",
      sinceMs: since?.getTime() ?? null,
      evidence: kind === "artifact_degraded" ? [] : [says.replace(/^(?:blocked|unreachable|lost): /, "")],
      action: advice(todo),
      page: page.replace("%", kind === "unsupported_version" ? versionFilter(subject) : encodeURIComponent(subject)),
    };
  });
}

const INSTALLS: Partial<Record<FirstInstallState, string>> = {
  no_fleet: "no fleet selects it",
  ambiguous: "its name is not unique",
  no_version: "its fleet specifies no version",
  unsupported: "its updater cannot install one",
  blocked: "its fleet's rollout is stopped",
  archive_failed: "the server could not fetch the release",
  frozen: "updates are frozen",
  failed: "the install failed",
};

export const problemOfInstalls = (
  it: { state: FirstInstallState; hosts: number; since: Date },
  todo: string,
): Problem => ({
  ...BARE,
  id: `first_install ${it.state}`,
  kind: "first_install",
  severity: it.state === "failed" || it.state === "archive_failed" ? "error" : "warning",
  headline: `A new host has no collector, because ${INSTALLS[it.state] ?? "its install is waiting"}`,
  subject: "new hosts",
  extent: plural(it.hosts, "host"),
  sinceMs: it.since.getTime(),
  action: advice(todo),
  page: "/agents?view=no_collector",
});

export const problemOfNotices = (count: number): Problem => ({
  ...BARE,
  id: "notices",
  kind: "notices",
  severity: "warning",
  headline: `${plural(count, "open notice")} about releases, certificates or tokens`,
  subject: "notices",
  action: advice("read and acknowledge each notice", "myrctl notices list"),
  page: "/notices",
});

/** Says that the `rejected` commit is invalid, with its first errors. `issues` is empty for a viewer who may not read them. */
export function withGitErrors(problem: Problem, rejected: string | null, issues: readonly Issue[]): Problem {
  if (problem.kind !== "git_error" || rejected === null) return problem;
  const errors = issues.filter(({ severity }) => severity === "error").slice(0, 3);
  const lines = errors.map(({ file, line, column, path, message }) =>
    [[file, line, column].filter(Boolean).join(":"), path, message].filter(Boolean).join(": "),
  );
  const place = [errors[0]?.file, errors[0]?.line].filter(Boolean).join(":");
  return {
    ...problem,
    headline: `Commit ${rejected.slice(0, 7)} is invalid${place && ` at ${place}`}`,
    evidence: [...lines, ...problem.evidence],
    action: advice(
      "push a commit that corrects the errors, or revert this one",
      errors.length === 0 ? null : "myrctl gitops issues",
    ),
  };
}
