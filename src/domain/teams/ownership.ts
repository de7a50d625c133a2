/**
 * Who owns which files and fleets. This is set in the server's configuration, so no commit can change it
 * (docs/operate/teams.md).
 */
import { isWithin } from "../fleet/fleet-patterns.ts";

export const RULES = ["folders", "names", "references", "executors", "hosts", "destinations"] as const;
export type Rule = (typeof RULES)[number];

export type Team = {
  name: string;
  /** Paths from the root of the repository, without a slash at either end. */
  folders: readonly string[];
  fleets: readonly string[];
  /** If absent, any destination is allowed. */
  destinations?: readonly string[] | undefined;
  /** The analysis providers that its policies may query. If absent, none. */
  analysisProviders?: readonly string[] | undefined;
  warnOnly: readonly Rule[];
};
export type Ownership = { teams: readonly Team[]; sharedFolders: readonly string[]; warnOnly: readonly Rule[] };

/** An owner is a team or one of these two. */
export const SHARED = "shared";
export const UNOWNED = "unowned";

export const isInFolder = (folder: string, file: string): boolean =>
  folder === "" || file === folder || file.startsWith(`${folder}/`);

/** The owner of the innermost folder that contains the file. */
export function ownerOfFile({ teams, sharedFolders }: Ownership, file: string): string {
  let [owner, depth] = [UNOWNED, -1];
  for (const { name, folders } of [{ name: SHARED, folders: sharedFolders }, ...teams])
    for (const folder of folders)
      if (folder.length > depth && isInFolder(folder, file)) [owner, depth] = [name, folder.length];
  return owner;
}

/** Like `ownerOfFile`, but files without an owner count as shared while that rule only warns. */
export function effectiveOwner(ownership: Ownership, file: string): string {
  const owner = ownerOfFile(ownership, file);
  return owner === UNOWNED && ownership.warnOnly.includes("folders") ? SHARED : owner;
}

export const findTeam = ({ teams }: Ownership, name: string): Team | undefined =>
  teams.find((team) => team.name === name);

export const teamsOfFleet = ({ teams }: Ownership, fleet: string): Team[] =>
  teams.filter(({ fleets }) => isWithin(fleets, fleet));

export const isEnforced = (ownership: Ownership, rule: Rule, owner: string): boolean =>
  !ownership.warnOnly.includes(rule) && findTeam(ownership, owner)?.warnOnly.includes(rule) !== true;

export const ownerText = (owner: string): string =>
  owner === SHARED ? "the shared folders" : owner === UNOWNED ? "files without an owner" : `team ${owner}`;

/** The destinations that are enforced for a fleet, if any. `file` is undefined if the fleet is no longer in Git. */
export function listOfFleet(ownership: Ownership, fleet: string, file: string | undefined): Team["destinations"] {
  const owner = file === undefined ? UNOWNED : effectiveOwner(ownership, file);
  const team = owner === UNOWNED ? teamsOfFleet(ownership, fleet)[0] : findTeam(ownership, owner);
  return team && isEnforced(ownership, "destinations", team.name) ? team.destinations : undefined;
}
