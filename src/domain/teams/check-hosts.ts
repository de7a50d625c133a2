/**
 * Checks that a team's files affect only its own hosts. Claims already prevent most moves, and this check reports them.
 */
import { assignAgents, entryFor, type FleetAgent } from "../fleet/assign.ts";
import { yieldsTo } from "../fleet/fleet-order.ts";
import type { Fleet, GitObject } from "../gitops/kinds.ts";
import { canonicalJson } from "../gitops/parse/plain-json.ts";
import { fleets, inventories } from "../gitops/snapshot.ts";
import { plural } from "../plural.ts";
import { withoutClaims } from "./claims.ts";
import { ownerText } from "./ownership.ts";
import type { Violation } from "./violation.ts";

export type HostCheck = {
  /** The objects in `applied` and `proposed` must have their owners and claims set. */
  applied: GitObject[];
  proposed: GitObject[];
  agents: readonly FleetAgent[];
};
type FleetOf = (agent: FleetAgent) => Fleet | undefined;
type Taking = { from: Fleet; to: Fleet; owner: string };

function fleetsIn(objects: GitObject[], agents: readonly FleetAgent[]): FleetOf {
  const assigned = assignAgents({ objects }, agents);
  const byName = new Map(fleets({ objects }).map((fleet) => [fleet.name, fleet]));
  return ({ uid }) => byName.get(assigned.get(uid)?.fleet ?? "");
}

/** `without(owner)` returns the proposed objects with that owner's changes withheld too. */
export function checkHosts(input: HostCheck, without: (owner: string) => GitObject[]): Violation[] {
  const { applied, proposed, agents } = input;
  const [was, is] = [fleetsIn(applied, agents), fleetsIn(proposed, agents)];
  const takings = [...findAttempts(input, was, is), ...findMoves(input, was, is, without)];
  const groups = Map.groupBy(takings, ({ from, to, owner }) => `${from.name} ${to.name} ${owner}`);
  return [...[...groups.values()].flatMap((group) => reportTaking(group, input)), ...checkEntries(input, was, is)];
}

const routingOf = (fleet: Fleet | undefined): string =>
  canonicalJson([fleet?.spec.selector ?? null, fleet?.spec.priority ?? null]);

/**
 * Hosts that a new or changed fleet would take if there were no teams. They are reported because the author expects a
 * move that will not happen.
 */
function findAttempts({ applied, proposed, agents }: HostCheck, was: FleetOf, is: FleetOf): Taking[] {
  const before = new Map(fleets({ objects: applied }).map((fleet) => [fleet.name, fleet]));
  const after = new Map(fleets({ objects: proposed }).map((fleet) => [fleet.name, fleet]));
  const changed = new Set(
    [...after.keys()].filter((name) => routingOf(before.get(name)) !== routingOf(after.get(name))),
  );
  if (changed.size === 0) return [];
  const plainWas = fleetsIn(applied.map(withoutClaims), agents);
  const plainIs = fleetsIn(proposed.map(withoutClaims), agents);
  return agents.flatMap((agent) => {
    const [from, to] = [is(agent), after.get(plainIs(agent)?.name ?? "")];
    if (from === undefined || to?.team === undefined || from.team === to.team || !changed.has(to.name)) return [];
    // If the fleets already overlapped before the host connected, this change is not at fault.
    const isOld = before.get(plainWas(agent)?.name ?? "")?.team === to.team;
    return was(agent)?.team !== from.team || isOld ? [] : { from, to, owner: to.team };
  });
}

/** Hosts that would leave a team which still selects them, such as after another team has withdrawn its `yieldsTo`. */
function findMoves(input: HostCheck, was: FleetOf, is: FleetOf, without: (owner: string) => GitObject[]): Taking[] {
  const { applied, proposed, agents } = input;
  const moved = agents.filter((agent) => {
    const [from, to] = [was(agent), is(agent)];
    return from !== undefined && to !== undefined && from.team !== to.team && from.name !== to.name;
  });
  if (moved.length === 0) return [];
  const [before, after] = [routingByOwner(applied), routingByOwner(proposed)];
  const suspects = [...new Set([...before.keys(), ...after.keys()])]
    .filter((owner) => before.get(owner) !== after.get(owner))
    .map((owner) => ({ owner, fleetOf: fleetsIn(without(owner), agents) }));
  return [...Map.groupBy(moved, (agent) => was(agent)?.team)].flatMap(([loser, hosts]) => {
    const alone = proposed.filter(({ kind, team }) => kind !== "Fleet" || team === loser);
    const own = fleetsIn(alone, agents);
    return hosts.flatMap((agent) => {
      const [from, to] = [own(agent), is(agent)];
      if (from === undefined || to === undefined || yieldsTo(from, to)) return [];
      const causes = suspects.filter(({ owner, fleetOf }) => owner !== loser && fleetOf(agent)?.team === loser);
      return causes.map(({ owner }) => ({ from, to, owner }));
    });
  });
}

function routingByOwner(objects: readonly GitObject[]): Map<string, string> {
  const owned = objects.filter(({ team }) => team !== undefined);
  const textOf = (object: GitObject): string =>
    canonicalJson(object.kind === "Fleet" ? [object.name, routingOf(object), object.spec.yieldsTo ?? []] : object.spec);
  return new Map(
    Array.from(
      Map.groupBy(owned, ({ team = "" }) => team),
      ([team, own]) => [team, own.map(textOf).toSorted().join()],
    ),
  );
}

function reportTaking(group: readonly Taking[], { applied, proposed }: HostCheck): Violation[] {
  return group.slice(0, 1).map(({ from, to, owner }) => {
    const object = to.team === owner ? to : ([...proposed, ...applied].find(({ team }) => team === owner) ?? to);
    const loser = ownerText(from.team ?? "");
    return {
      rule: "hosts",
      owner,
      object,
      path: object === to ? ["spec", "selector"] : [],
      message: `the fleet ${to.name} would take ${plural(group.length, "host")} from the fleet ${from.name} of ${loser}`,
      hint: `narrow the selector, or have \`yieldsTo: [${to.name}]\` added to the fleet ${from.name}`,
    };
  });
}

/**
 * An entry for another team's host has no effect. It withholds changes only while it is new, because its author then
 * expects an effect.
 */
function checkEntries({ applied, proposed, agents }: HostCheck, was: FleetOf, is: FleetOf): Violation[] {
  const hosts = Map.groupBy(agents, (agent) => entryFor({ objects: proposed }, agent));
  const known = new Set(
    inventories({ objects: applied }).flatMap(({ team, spec, displacedEntries = [] }) =>
      [...spec.entries, ...displacedEntries].map((it) => canonicalJson([team ?? null, it])),
    ),
  );
  return inventories({ objects: proposed }).flatMap((object) =>
    object.spec.entries.flatMap((entry, at): Violation[] => {
      const [owner, named = []] = [object.team, hosts.get(entry)];
      // Another team's host of the same name does not make the entry wrong.
      const agent = named.find((it) => is(it)?.team === owner) ?? named[0];
      const isOld = owner !== undefined && known.has(canonicalJson([owner, entry]));
      // An entry from before teams may be all that keeps the host in another team's fleet.
      const fleet = agent && (is(agent) ?? (isOld ? undefined : was(agent)));
      if (owner === undefined || fleet === undefined || fleet.team === owner) return [];
      const message = `the host ${entry.host} is in the fleet ${fleet.name} of ${ownerText(fleet.team ?? "")}`;
      const found = { path: ["spec", "entries", at, "host"], message, hint: "remove the entry" };
      return [{ rule: "hosts", owner, object, ...found, ...(isOld && { withholds: false }) }];
    }),
  );
}
