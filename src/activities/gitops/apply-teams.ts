/** Applies the rules for teams to a validated revision. The sync, the history of the branch and the preview all use it. */
import { hash } from "node:crypto";
import type { FleetAgent } from "../../domain/fleet/agent.ts";
import type { FleetLimit } from "../../domain/fleet/fleet-patterns.ts";
import type { Issue } from "../../domain/gitops/issue-codes.ts";
import type { GitObject } from "../../domain/gitops/kinds.ts";
import type { Place } from "../../domain/gitops/parse/yaml-convert.ts";
import { readYaml } from "../../domain/gitops/parse/yaml-source.ts";
import { withBase, type Limits, type RepositoryFile } from "../../domain/gitops/repository-files.ts";
import { applicable, byPlace, type Verdict } from "../../domain/gitops/validate.ts";
import { admitRevision, type AdmissionInput } from "../../domain/teams/admit-revision.ts";
import type { Ownership } from "../../domain/teams/ownership.ts";
import { visibleHosts } from "../../domain/teams/visible-plan.ts";
import type { Withheld } from "../../domain/teams/violation.ts";
import type { Db } from "../../store/database.ts";
import { readPlanAgents, readSnapshotOf } from "../../store/fleet/desired-state.ts";
import { readPlannedFleets } from "../../store/plan/plan-marks.ts";
import { readWithheld } from "../../store/gitops/withheld.ts";

/** `objects` is undefined if the revision is invalid. `withheld` is undefined if no teams are configured. */
export type Admitted = { issues: Issue[]; objects: GitObject[] | undefined; withheld?: Withheld[] | undefined };
export type Revision = {
  verdict: Verdict;
  files: readonly RepositoryFile[];
  limits: Limits;
  /** The commit of the snapshot that this revision would replace. */
  base: string | null;
  /** Messages may quote only the hosts of these fleets. */
  visible?: FleetLimit;
};

export async function applyTeams(db: Db, ownership: Ownership | undefined, revision: Revision): Promise<Admitted> {
  const { verdict, base, visible = null } = revision;
  const objects = applicable(verdict);
  if (ownership === undefined || objects === undefined) return { issues: verdict.issues, objects };
  const snapshot = base === null ? undefined : await readSnapshotOf(db, base);
  const applied = { commit: "", objects: [], ...snapshot, withheld: (await readWithheld(db, base)) ?? [] };
  const agents = await readPlanAgents(db);
  const admission = admitRevision({
    ownership,
    applied,
    objects,
    agents,
    rendered: await keepVisible(db, visible, agents),
    samples: verdict.samples.map(({ agent }): FleetAgent => agent),
    locate: locatorOf(revision),
    hash: (text) => hash("sha256", text, "hex"),
  });
  return { ...admission, issues: [...verdict.issues, ...admission.issues].toSorted(byPlace) };
}

/**
 * A commit that is applied again, after a force-push, reuses its stored snapshot. That snapshot may be a fleet's last
 * known good state, and catch-up would spread any difference without waves.
 */
export async function keepStored(db: Db, commit: string, admitted: Admitted): Promise<Admitted> {
  const stored = admitted.objects && (await readSnapshotOf(db, commit));
  const withheld = stored && (await readWithheld(db, commit));
  if (stored === undefined || (withheld ?? admitted.withheld) === undefined) return admitted;
  const stillApplies = ({ team, severity }: Issue): boolean =>
    team === undefined || severity === "warning" || withheld?.some((it) => it.team === team) === true;
  return { issues: admitted.issues.filter(stillApplies), objects: stored.objects, withheld: withheld ?? [] };
}

export const keepVisible = async <T extends FleetAgent>(db: Db, visible: FleetLimit, agents: T[]): Promise<T[]> =>
  visible === null
    ? agents
    : visibleHosts(
        visible,
        agents,
        await readPlannedFleets(
          db,
          agents.map(({ uid }) => uid),
        ),
      );

/**
 * Returns a function that finds a field's line and column. It parses lazily, so only files with a violation are parsed.
 */
function locatorOf({ files, limits }: Revision): AdmissionInput["locate"] {
  const contents = new Map(files.map(({ path, bytes }) => [withBase(limits, path), bytes]));
  const parsed = new Map<string, readonly Place[]>();
  return ({ source: { file, line } }, path) => {
    const documents = parsed.get(file) ?? readYaml(contents.get(file) ?? new Uint8Array()).documents;
    parsed.set(file, documents);
    return documents.find((document) => document.line === line)?.valueAt(path) ?? { line, column: 1 };
  };
}
