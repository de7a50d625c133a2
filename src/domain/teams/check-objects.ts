/** The rules that need no host: where an object is, what it is called, and what it refers to. */
import { ownerOfFile, effectiveOwner, findTeam, ownerText, SHARED, teamsOfFleet, UNOWNED } from "./ownership.ts";
import type { Ownership } from "./ownership.ts";
import type { GitObject } from "../gitops/kinds.ts";
import { isDefault } from "../gitops/snapshot.ts";
import { referencesOf } from "../gitops/references.ts";
import { indexOf, type ObjectIndex } from "./object-index.ts";
import type { Violation } from "./violation.ts";

type Finding = Omit<Violation, "owner" | "object">;
const NAME = ["metadata", "name"];

export function checkObjects(ownership: Ownership, objects: readonly GitObject[]): Violation[] {
  const find = indexOf(objects);
  return objects.flatMap((object) => {
    const owner = effectiveOwner(ownership, object.source.file);
    const findings =
      ownerOfFile(ownership, object.source.file) === UNOWNED
        ? [withoutOwner(ownership)]
        : [
            ...checkName(ownership, object, owner),
            ...checkReferences(ownership, object, owner, find),
            ...checkProviders(ownership, object, owner),
            ...checkExecutor(object, owner),
          ];
    return findings.map((finding) => ({ ...finding, owner, object }));
  });
}

const withoutOwner = ({ sharedFolders }: Ownership): Finding => ({
  rule: "folders",
  path: ["kind"],
  message: "the file is neither in a team's folder nor in a shared folder",
  hint: `move it to your team's folder${sharedFolders.length === 0 ? "" : `, or to ${sharedFolders.join(" or ")}`}`,
});

function checkName(ownership: Ownership, object: GitObject, owner: string): Finding[] {
  const { kind, name } = object;
  const found = (message: string, hint: string): Finding[] => [{ rule: "names", path: NAME, message, hint }];
  if (isDefault(object) && owner !== SHARED)
    return found(`the ${kind} ${name} applies to the fleets of all teams`, "rename it, or move it to a shared folder");
  if (kind !== "Fleet") return [];
  const teams = teamsOfFleet(ownership, name);
  const patterns = findTeam(ownership, owner)?.fleets;
  const hint = patterns === undefined ? "rename it, or move it to that team's folder" : `use ${patterns.join(" or ")}`;
  const other = teams.find((team) => team.name !== owner);
  if (other !== undefined) return found(`the fleet name ${name} belongs to team ${other.name}`, hint);
  return owner === SHARED || teams.length > 0 ? [] : found(`team ${owner} may not have a fleet named ${name}`, hint);
}

/**
 * An object may use only its owner's objects and shared ones. Otherwise another owner's commits would change its hosts.
 */
function checkReferences(ownership: Ownership, object: GitObject, owner: string, find: ObjectIndex): Finding[] {
  return referencesOf(object).flatMap(({ kind, name, path }): Finding[] => {
    const used = find(kind, name);
    // A team that defines a default is at fault itself, and must not get other teams withheld.
    if (used === undefined || isDefault(used)) return [];
    const other = effectiveOwner(ownership, used.source.file);
    if (other === owner || other === SHARED) return [];
    const message = `the ${kind} ${name} belongs to ${ownerText(other)}, so ${ownerText(owner)} may not use it`;
    return [{ rule: "references", path, message, hint: "use your own, or move it to a shared folder" }];
  });
}

/** A query can read every series of its provider, and the rollout shows the result. */
function checkProviders(ownership: Ownership, object: GitObject, owner: string): Finding[] {
  if (object.kind !== "RolloutPolicy" || owner === SHARED) return [];
  const allowed = findTeam(ownership, owner)?.analysisProviders ?? [];
  return object.spec.waves.flatMap(({ analysis = [] }, k) =>
    analysis.flatMap(({ provider }, index): Finding[] => {
      if (allowed.includes(provider)) return [];
      const path = ["spec", "waves", k, "analysis", index, "provider"];
      const message = `${ownerText(owner)} may not query the analysis provider ${provider}`;
      const hint = "use a shared policy, or ask the server's owner to add it to the team's analysisProviders";
      return [{ rule: "references", path, message, hint }];
    }),
  );
}

/**
 * Teams may not define external executors: a job runs with the server's secret, and only the external system decides
 * which hosts it reaches.
 */
function checkExecutor(object: GitObject, owner: string): Finding[] {
  if (object.kind !== "Executor" || object.spec.type === "updater" || owner === SHARED) return [];
  const message = `an executor of type ${object.spec.type} can reach the hosts of other teams`;
  return [{ rule: "executors", path: ["spec", "type"], message, hint: "move it to a shared folder" }];
}
