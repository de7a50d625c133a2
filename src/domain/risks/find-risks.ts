/**
 * What a revision risks: hosts that change fleet, and gates that no longer protect them. Gates are compared for each
 * group of hosts, so that another policy, another fleet or a new name hides nothing.
 */
import type { RolloutPolicy } from "../gitops/kinds.ts";
import { assignAgents, identifier, type FleetAgent } from "../fleet/assign.ts";
import { periodInstants } from "../gitops/freeze-period.ts";
import type { Fleet } from "../gitops/kinds.ts";
import { canonicalJson, compareText } from "../gitops/parse/plain-json.ts";
import { allowDown } from "../gitops/share.ts";
import { findObject, fleets, inventories, policyOf, type Objects } from "../gitops/snapshot.ts";
import { gateOf } from "../gitops/kinds/data-flow.ts";
import { followsOf } from "../promotion/follows.ts";
import type { PlanRisks } from "../api-schemas/plan.ts";
import { changed, ifHigher, ifLaxer, ifShorter, removed, type GateChange } from "./gate-change.ts";
import { comparePolicies } from "./policy-gates.ts";
import type { Freezes } from "./time-gates.ts";
import type { Labels } from "./wave-gates.ts";

export type RiskInput = {
  before: Objects;
  after: Objects;
  agents: readonly FleetAgent[];
  /** The last fleet of each host that has none now. Otherwise two commits could move a host unnoticed. */
  formerFleets: ReadonlyMap<string, string>;
  /** For each such fleet that was deleted, the last snapshot that has it. */
  deletedFleets: ReadonlyMap<string, Objects>;
  nowMs: number;
};
type Route = { from: string | null; to: string | null; hosts: FleetAgent[] };

const MAX_EXAMPLES = 10;
const FUTURE_HOSTS = 100;

/** A cheap check that is false for most commits, so that the caller need not load any hosts. */
export function mayHaveRisks(before: Objects, after: Objects): boolean {
  const relevantOf = (snapshot: Objects): string =>
    canonicalJson([
      fleets(snapshot).map((fleet) => {
        const { blueprint: _blueprint, parameters: _parameters, version, ...rest } = fleet.spec;
        return [fleet.name, fleet.claims ?? [], rest, version?.allowDowngrade ?? false, policyOf(snapshot, fleet).spec];
      }),
      inventories(snapshot).map(({ spec }) => spec),
    ]);
  return relevantOf(before) !== relevantOf(after);
}

export function findRisks(input: RiskInput): PlanRisks {
  const { before, after, agents, formerFleets } = input;
  const [was, is] = [assignAgents(before, agents), assignAgents(after, agents)];
  const routesBy = (fromOf: (uid: string) => string | null | undefined): Route[] => {
    const routes = new Map<string, Route>();
    for (const agent of agents) {
      const [from, to] = [fromOf(agent.uid) ?? null, is.get(agent.uid)?.fleet ?? null];
      const key = `${to ?? ""} ${from ?? ""}`;
      const route = routes.get(key) ?? { from, to, hosts: [] };
      route.hosts.push(agent);
      routes.set(key, route);
    }
    return [...routes].toSorted(([a], [b]) => compareText(a, b)).map(([, route]) => route);
  };
  const taken = routesBy((uid) => was.get(uid)?.fleet ?? formerFleets.get(uid));
  return {
    moves: routesBy((uid) => was.get(uid)?.fleet)
      .filter(({ from, to }) => from !== to)
      .map(({ from, to, hosts }) => ({
        from,
        to,
        hosts: hosts.length,
        examples: hosts
          .map(({ uid, hostName }) => ({ host: uid, hostName }))
          .toSorted((a, b) => compareText(a.hostName, b.hostName))
          .slice(0, MAX_EXAMPLES),
      })),
    gates: compareRoutes(input, [...taken, ...emptyRoutes(input, taken)]),
  };
}

/** Pairs old and new fleets that share no hosts, by name or, for a renamed fleet, by selector. */
function emptyRoutes({ before, after }: RiskInput, taken: readonly Route[]): Route[] {
  const next = fleets(after);
  const bySelector = new Map(next.map((fleet) => [canonicalJson(fleet.spec.selector), fleet]));
  return fleets(before).flatMap(({ name: from, spec }) => {
    const to = (next.find(({ name }) => name === from) ?? bySelector.get(canonicalJson(spec.selector)))?.name;
    return to === undefined || taken.some((one) => one.from === from && one.to === to) ? [] : { from, to, hosts: [] };
  });
}

function compareRoutes(
  { before, after, agents, deletedFleets, nowMs }: RiskInput,
  routes: readonly Route[],
): PlanRisks["gates"] {
  // Both policies are applied to all hosts of the new fleet.
  const labelsIn = (snapshot: Objects): Map<string | null, Labels[]> => {
    const identify = identifier(snapshot, agents);
    const arriving = Map.groupBy(
      routes.filter(({ hosts }) => hosts.length > 0),
      ({ to }) => to,
    );
    return new Map(
      Array.from(arriving, ([to, some]) => [
        to,
        some.flatMap(({ hosts }) => hosts.map((agent) => identify(agent).labels)),
      ]),
    );
  };
  const [labelsBefore, labelsAfter] = [labelsIn(before), labelsIn(after)];
  // An empty fleet is compared using placeholder hosts, because its gates protect hosts that join later.
  const future = Array.from({ length: FUTURE_HOSTS }, () => ({}));
  return routes.flatMap(({ from, to, hosts }) => {
    if (from === null || to === null) return [];
    const source = deletedFleets.get(from) ?? before;
    const [old, next] = [findObject(source, "Fleet", from), findObject(after, "Fleet", to)];
    if (old === undefined || next === undefined) return [];
    const [was, is] = [policyOf(source, old), policyOf(after, next)];
    const freezes = [...(is.spec.freezes ?? []), ...(from === to ? [] : carriedFreezes(after, from, nowMs))];
    const changes = [
      ...comparePolicies(
        { spec: was.spec, hosts: labelsBefore.get(to) ?? future },
        { spec: { ...declaredFor(to, is.spec), freezes }, hosts: labelsAfter.get(to) ?? future },
        nowMs,
      ),
      ...comparePromotion(old, next, routes),
      ...compareFleets(old, next),
    ];
    if (changes.length === 0) return [];
    return { fleet: to, fromFleet: from, policy: is.name, fromPolicy: was.name, hosts: hosts.length, changes };
  });
}

/** A host that leaves a fleet stays under the freezes that have started there, as long as that fleet has them. */
function carriedFreezes(after: Objects, from: string, nowMs: number): Freezes {
  const fleet = findObject(after, "Fleet", from);
  const freezes = fleet && policyOf(after, fleet).spec.freezes;
  return (freezes ?? []).filter((period) => periodInstants(period).startsMs <= nowMs);
}

function comparePromotion(old: Fleet, next: Fleet, routes: readonly Route[]): GateChange[] {
  const [was, is] = [followsOf(old), followsOf(next)];
  if (was === null) return [];
  if (is === null) return removed("follows", `the wait for fleet ${was.fleet}, also of a rollout that is waiting now,`);
  const leaving = routes.filter(({ from }) => from === was.fleet);
  const isSameLeader = was.fleet === is.fleet || (leaving.length > 0 && leaving.every(({ to }) => to === is.fleet));
  const leaderHosts = routes.reduce((sum, { to, hosts }) => sum + (to === is.fleet ? hosts.length : 0), 0);
  const isEmptied = leaderHosts === 0 && leaving.some(({ hosts }) => hosts.length > 0);
  return [
    ...(isSameLeader && isEmptied ? changed("follows.fleet", `the leading fleet ${is.fleet} loses all its hosts`) : []),
    ...(isSameLeader ? [] : changed("follows.fleet", `follows.fleet changes from ${was.fleet} to ${is.fleet}`)),
    ...ifShorter("follows.soak", was.soakMs, is.soakMs),
    ...ifHigher("follows.maxUnhealthy", was.maxUnhealthy, is.maxUnhealthy, (share) => [allowDown(share, leaderHosts)]),
  ];
}

const compareFleets = ({ spec: was }: Fleet, { spec: is }: Fleet): GateChange[] => [
  ...ifLaxer("version.allowDowngrade", was.version?.allowDowngrade === true, is.version?.allowDowngrade === true, [
    true,
    false,
  ]),
  // An ephemeral host that goes offline after an update does not count as failed.
  ...ifLaxer("hosts.ephemeral", was.hosts?.ephemeral === true, is.hosts?.ephemeral === true, [true, false]),
  ...(was.countServices !== false && is.countServices === false ? removed("countServices") : []),
];

/** Fleets can share a policy, and a declaration can be for one of them. */
function declaredFor(fleet: string, spec: RolloutPolicy["spec"]): RolloutPolicy["spec"] {
  const gate = gateOf(spec);
  if (gate?.expected === undefined) return spec;
  return { ...spec, dataFlow: { ...gate, expected: gate.expected.filter((it) => (it.fleet ?? fleet) === fleet) } };
}
