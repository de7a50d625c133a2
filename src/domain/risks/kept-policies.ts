/**
 * A commit that weakens a fleet's policy and also changes the fleet keeps the stricter settings. They last until the
 * fleet has no unfinished change, or until a commit edits only the policy.
 */
import { shortId } from "../commit/commit-state.ts";
import { hasNewInventory, isRedefined } from "../commit/fleet-inputs.ts";
import { assignAgents, identifier, type FleetAgent } from "../fleet/assign.ts";
import type { Fleet, RolloutPolicy } from "../gitops/kinds.ts";
import { gateOf } from "../gitops/kinds/data-flow.ts";
import { canonicalJson } from "../gitops/parse/plain-json.ts";
import { findObject, fleets, policyOf, type Objects } from "../gitops/snapshot.ts";
import { listText } from "../plural.ts";
import { freezePolicy, type FrozenPolicy, type KeptGates } from "../rollout/policy.ts";
import { stricterPolicy, withoutDeclarations, type Stricter } from "./stricter-policy.ts";
import type { Labels } from "./wave-gates.ts";

type Spec = RolloutPolicy["spec"];
/** `spec` has no declarations. Those always come from Git. */
export type KeptPolicy = KeptGates & { spec: Spec };
/** By fleet. */
export type KeptPolicies = ReadonlyMap<string, KeptPolicy>;

export type KeepInput = {
  before: Objects;
  /** What was kept under `before`. */
  kept: KeptPolicies;
  after: Objects;
  /** Null for uncommitted files. */
  commit: string | null;
  agents: readonly FleetAgent[];
  nowMs: number;
};

export function keepPolicies(input: KeepInput): KeptPolicies {
  const { before, after, agents } = input;
  const [was, is] = [assignAgents(before, agents), assignAgents(after, agents)];
  const members = Map.groupBy(agents, ({ uid }) => is.get(uid)?.fleet);
  const identify = identifier(after, agents);
  const kept = new Map<string, KeptPolicy>();
  for (const fleet of fleets(after)) {
    const hosts = members.get(fleet.name) ?? [];
    const from = new Set(hosts.map(({ uid }) => was.get(uid)?.fleet ?? null));
    const own = keepFor(input, fleet, from, () => hosts.map((agent) => identify(agent).labels));
    if (own !== undefined) kept.set(fleet.name, own);
  }
  return kept;
}

/** `from`: the fleets that this fleet's hosts were in before. */
function keepFor(
  { before, kept, after, commit, nowMs }: KeepInput,
  fleet: Fleet,
  from: ReadonlySet<string | null>,
  readLabels: () => Labels[],
): KeptPolicy | undefined {
  const old = findObject(before, "Fleet", fleet.name);
  if (old !== undefined) {
    if (policyTextOf(before, old) === policyTextOf(after, fleet)) return kept.get(fleet.name);
    const isChanged =
      fleetTextOf(old) !== fleetTextOf(fleet) ||
      isRedefined(before, after, fleet.name) ||
      hasNewInventory(before, after) ||
      [...from].some((name) => name !== fleet.name);
    if (!isChanged || from.size === 0) return undefined;
  }
  // A fleet that is renamed or split off has the old policies of its hosts.
  const sources = old === undefined ? fleets(before).filter(({ name }) => from.has(name)) : [old];
  const hosts = readLabels();
  const stricterThan = (specs: readonly Spec[]): Stricter =>
    specs.reduce<Stricter>(
      (sum, spec) => {
        const next = stricterPolicy(spec, sum.spec, hosts, nowMs);
        return { spec: next.spec, gates: [...new Set([...sum.gates, ...next.gates])] };
      },
      { spec: policyOf(after, fleet).spec, gates: [] },
    );
  const own = stricterThan(sources.map((source) => policyOf(before, source).spec));
  const earlier = sources.flatMap(({ name }) => kept.get(name) ?? []);
  const all = earlier.length === 0 ? own : stricterThan(sources.map((source) => appliedSpec(before, source, kept)));
  if (all.gates.length === 0) return undefined;
  return { ...all, commit: own.gates.length > 0 ? commit : (earlier[0]?.commit ?? commit) };
}

/** Any edit counts, even of the description, because the weaker settings are in Git already. */
function policyTextOf(snapshot: Objects, fleet: Fleet): string {
  const { name, spec } = policyOf(snapshot, fleet);
  const metadata = findObject(snapshot, "RolloutPolicy", name)?.metadata ?? null;
  return canonicalJson([name, metadata, withoutDeclarations(spec)]);
}

const fleetTextOf = ({ metadata, spec: { rolloutPolicy: _policy, ...spec } }: Fleet): string =>
  canonicalJson([metadata.labels ?? null, spec]);

export function appliedSpec(snapshot: Objects, fleet: Fleet, kept: KeptPolicies): Spec {
  const { spec } = policyOf(snapshot, fleet);
  const own = kept.get(fleet.name)?.spec;
  if (own === undefined) return spec;
  const [gate, expected] = [gateOf(own), gateOf(spec)?.expected];
  return gate === undefined || expected === undefined ? own : { ...own, dataFlow: { ...gate, expected } };
}

/** The policy that the fleet's hosts are changed under. */
export function appliedPolicy(snapshot: Objects, fleet: Fleet, kept: KeptPolicies): FrozenPolicy {
  const policy = freezePolicy(policyOf(snapshot, fleet).name, appliedSpec(snapshot, fleet, kept));
  const own = kept.get(fleet.name);
  return own === undefined ? policy : { ...policy, kept: { commit: own.commit, gates: own.gates } };
}

export const commitText = (commit: string | null): string =>
  commit === null ? "this revision" : `commit ${shortId(commit)}`;

export const keptText = ({ commit, gates }: KeptGates): string =>
  `${commitText(commit)} weakens the policy together with other changes, so the rollout starts with the earlier settings for ${listText(gates)}`;
