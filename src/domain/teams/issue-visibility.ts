/** Which validation issues and withheld changes a user with fleet roles may read. */
import { isWithin, overlaps, type FleetLimit } from "../fleet/fleet-patterns.ts";
import type { Issue } from "../gitops/issue-codes.ts";
import type { GitObject } from "../gitops/kinds.ts";
import { objectsOfFleets } from "../gitops/references.ts";
import { ownerOfFile, ownerText, SHARED, type Ownership } from "./ownership.ts";
import { WITHHELD_ADVICE, withheldText, type Withheld } from "./violation.ts";

export type IssueAccess = {
  canRead: (issue: Issue) => boolean;
  /** Whether the excerpt may be shown. The lines around an issue can belong to another object of the same file. */
  canQuote: (issue: Issue) => boolean;
  /** A violation by another team, whose message can describe that team's hosts. */
  isOtherTeams: (issue: Pick<Issue, "team">) => boolean;
};

export function issueAccess(fleets: FleetLimit, applied: GitObject[], ownership: Ownership | undefined): IssueAccess {
  if (fleets === null) return { canRead: () => true, canQuote: () => true, isOtherTeams: () => false };
  const visible = new Set(objectsOfFleets({ objects: applied }, fleets));
  const names = new Set([...visible].map(({ kind, name }) => `${kind}/${name}`));
  const files = Map.groupBy(applied, ({ source }) => source.file);
  const teams = ownership?.teams ?? [];
  // A role on all of a team's fleet names covers everything in its folders.
  const own = new Set(teams.flatMap((team) => (team.fleets.every((it) => isWithin(fleets, it)) ? team.name : [])));
  const others = new Set(teams.flatMap((team) => (overlaps(team.fleets, fleets) ? [] : team.name)));
  const ownerOf = (file: string): string => (ownership === undefined ? SHARED : ownerOfFile(ownership, file));
  const isOwnFile = ({ file }: Issue): boolean =>
    own.has(ownerOf(file)) || files.get(file)?.every((it) => visible.has(it)) === true;
  const isOwnObject = ({ kind, name, file }: Issue): boolean => {
    if (name === undefined) return files.get(file)?.some((it) => visible.has(it)) === true;
    return kind === "Fleet" ? isWithin(fleets, name) : names.has(`${kind}/${name}`);
  };
  const isOtherTeams = ({ team = "" }: Pick<Issue, "team">): boolean => others.has(team);
  return {
    canRead: (issue) =>
      own.has(issue.team ?? "") ||
      (!isOtherTeams(issue) && !others.has(ownerOf(issue.file)) && (isOwnFile(issue) || isOwnObject(issue))),
    canQuote: isOwnFile,
    isOtherTeams,
  };
}

export type ShownWithheld = { team: string; fleets: string[]; message: string; todo: string };

export function showWithheld(it: Withheld, fleets: FleetLimit = null, isCauseHidden = false): ShownWithheld {
  const message = isCauseHidden ? `the changes of ${ownerText(it.team)} are not applied` : withheldText(it);
  return {
    team: it.team,
    fleets: it.fleets.filter((fleet) => isWithin(fleets, fleet)),
    message,
    todo: WITHHELD_ADVICE,
  };
}

export const concerns = (fleets: FleetLimit, it: Withheld): boolean =>
  fleets === null || it.fleets.some((fleet) => isWithin(fleets, fleet));

export const visibleWithheld = (fleets: FleetLimit, all: readonly Withheld[]): ShownWithheld[] =>
  all.filter((it) => concerns(fleets, it)).map((it) => showWithheld(it, fleets));
