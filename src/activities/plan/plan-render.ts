/** Computes each agent's desired state: assigns a fleet, renders, and checks that its build has the components. */
import { hash } from "node:crypto";
import { chosenIn, type Choice, type Choices } from "../../domain/version-choice/choice.ts";
import { identifier, type Assignment } from "../../domain/fleet/assign.ts";
import { desiredVersion, type DesiredVersion } from "../../domain/fleet/desired-version.ts";
import { labelOf, matches } from "../../domain/fleet/selector.ts";
import type { Fleet } from "../../domain/gitops/kinds.ts";
import { fleets, type Objects } from "../../domain/gitops/snapshot.ts";
import type { WantedState } from "../../domain/rollout/plan/plan.ts";
import { appliedPolicy, type KeptPolicies } from "../../domain/risks/kept-policies.ts";
import type { FrozenPolicy } from "../../domain/rollout/policy.ts";
import { pairingKey, type Pairing } from "../../store/agent/agent-components.ts";
import { withConfiguration } from "../../store/data-flow/forecasts.ts";
import { renderInto, type Configs } from "../../store/plan/baseline-states.ts";
import type { PlanAgent } from "../../store/fleet/desired-state.ts";

export const hex = (text: string): string => hash("sha256", text, "hex");
/** Agents that are rendered between two heartbeats: rendering keeps the thread busy. */
const CHUNK = 200;

export type Rendered = {
  agent: PlanAgent;
  want: WantedState;
  error: string | null;
  matches: number[];
  /** Null if the policy has no failure domain label. */
  failureDomain: string | null;
  /** Components of the desired configuration that the host's build lacks. */
  missing: readonly string[];
};
export type FleetWork = {
  fleet: Fleet;
  policy: FrozenPolicy;
  hosts: Rendered[];
  wants: DesiredVersion | undefined;
  /** The version choice behind `wants`. Null: the version comes from Git. */
  choice: Choice | null;
};

/**
 * Renders the configuration of every agent in a fleet. `only` limits this to the named fleets. `beat` is called between
 * chunks of work.
 */
export async function renderAll(
  snapshot: Objects,
  choices: Choices,
  agents: readonly PlanAgent[],
  assigned: ReadonlyMap<string, Assignment>,
  beat: () => void,
  only?: ReadonlySet<string>,
  kept: KeptPolicies = new Map(),
): Promise<{ work: FleetWork[]; configs: Configs }> {
  const identify = identifier(snapshot, agents);
  const work = new Map(
    fleets(snapshot)
      .filter(({ name }) => only?.has(name) ?? true)
      .map((fleet): [string, FleetWork] => {
        const choice = chosenIn(fleet, choices.get(fleet.name));
        const wants = desiredVersion(fleet, choice ?? undefined);
        const policy = appliedPolicy(snapshot, fleet, kept);
        if (policy.dataFlow) policy.dataFlow = withConfiguration(policy.dataFlow, snapshot.objects, fleet.name);
        return [fleet.name, { fleet, policy, hosts: [], wants, choice }];
      }),
  );
  const configs: Configs = new Map();
  let done = 0;
  // Fleet by fleet, because rendering remembers its last result.
  for (const agent of [...Map.groupBy(agents, ({ uid }) => assigned.get(uid)?.fleet).values()].flat()) {
    const one = work.get(assigned.get(agent.uid)?.fleet ?? "");
    if (one === undefined) continue;
    const identity = identify(agent);
    const version = agent.hasImageVersion === true ? null : (one.wants?.version ?? null);
    const { config, error } = renderInto(configs, snapshot, one.fleet, agent, version, identity);
    const selected = one.policy.waves.flatMap(({ selector }, k) =>
      selector !== null && matches(selector, identity.labels) ? [k] : [],
    );
    const label = one.policy.failureDomain;
    const failureDomain = label === undefined ? null : (labelOf(identity.labels, label) ?? "");
    one.hosts.push({ agent, failureDomain, want: { version, config }, error, matches: selected, missing: [] });
    done += 1;
    if (done % CHUNK === 0) await yieldThread(beat);
  }
  return { work: [...work.values()], configs };
}

/** Chunks let this process serve heartbeats and connections in between. */
const yieldThread = (beat: () => void): Promise<void> =>
  new Promise((resolve) => {
    setImmediate(() => {
      beat();
      resolve();
    });
  });

/** Sets `missing` on each host. `read` returns the missing components for each pairing of configuration and build. */
export async function noteMissing(
  work: readonly FleetWork[],
  read: (pairings: readonly Pairing[]) => Promise<Map<string, string[]>>,
): Promise<void> {
  const hosts = work.flatMap((one) => one.hosts);
  const found = await read(hosts.flatMap((host) => pairingOf(host) ?? []));
  if (found.size === 0) return;
  for (const host of hosts) {
    const pairing = pairingOf(host);
    host.missing = (pairing && found.get(pairingKey(pairing))) ?? [];
  }
}

const pairingOf = ({ agent: { credential, componentsHash }, want }: Rendered): Pairing | undefined =>
  want.config === null || componentsHash === null
    ? undefined
    : { config: want.config, credential, components: componentsHash };
