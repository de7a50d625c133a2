/** What a plan that is only shown says: in one sentence, of each fleet, and why hosts are not in it. Pure. */
import { number, plural } from "../../format/counts.ts";
import { shortCommit } from "../overview/needs.ts";
import type { Plan } from "./reads-git.ts";

export type FleetPlan = Plan["fleets"][number];
type LeftHost = FleetPlan["refusedHosts"][number];

/** A total table, so that no outcome of the API is forgotten. */
export const OUTCOME: Record<FleetPlan["outcome"], string> = {
  rollout: "a rollout starts",
  supersedes: "the active rollout ends, then one starts",
  waits: "one starts after the active rollout",
  held: "held",
  nothing: "no rollout",
};

/** Nothing of it changes, and nobody is left behind. */
export const isQuiet = (it: FleetPlan): boolean =>
  it.targets === 0 && it.outcome === "nothing" && it.leftOut + it.joiners + it.catchUp === 0;

const planName = ({ revision, commit }: Plan): string => {
  if (commit === null || commit === revision) return `Commit ${shortCommit(commit ?? revision)}`;
  const name = revision.startsWith("the ") ? `The ${revision.slice(4)}` : `Revision ${revision}`;
  return `${name} (${shortCommit(commit)})`;
};

/** Targets that can be offered what the plan brings. */
export const offerable = ({ targets, refused }: FleetPlan): number => targets - refused;

export function planSentence(plan: Plan): string {
  if (!plan.valid) return `${planName(plan)} would not be applied: what is in force would stay.`;
  const rollouts = plan.fleets.filter(({ targets }) => targets > 0);
  if (rollouts.length === 0) return `${planName(plan)} would start no rollout.`;
  const hosts = rollouts.reduce((sum, it) => sum + offerable(it), 0);
  const refused = rollouts.reduce((sum, it) => sum + it.refused, 0);
  const others = refused === 0 ? "" : `; ${plural(refused, "more host")} cannot be offered anything now`;
  return `${planName(plan)} would start ${plural(rollouts.length, "rollout")} for ${plural(hosts, "host")} of ${number(plan.agents)}${others}.`;
}

/** `12 to a newer version, 3 to another configuration`; who cannot be offered anything is counted in the plan, and said here. */
export function movesOf({ up, down, configs, refused }: FleetPlan): string {
  const parts = [
    ...(up > 0 ? [`${number(up)} to a newer version`] : []),
    ...(down > 0 ? [`${number(down)} to an older version`] : []),
    ...(configs > 0 ? [`${number(configs)} to another configuration`] : []),
    ...(refused > 0 ? [`of them ${number(refused)} that cannot be offered anything now`] : []),
  ];
  return parts.join(", ") || "none";
}

export type Reason = { key: string; what: string; code: string; says: string; hosts: LeftHost[] };

/** Hosts that stay as they are, by what becomes of them and the code of why. */
export function reasonsOf({ refusedHosts, leftOutHosts }: FleetPlan): Reason[] {
  const of = (what: string, hosts: readonly LeftHost[]): Reason[] =>
    [...new Set(hosts.map(({ code }) => code))].map((code) => {
      const same = hosts.filter((it) => it.code === code);
      return { key: `${what} ${code}`, what, code, says: same[0]?.message ?? "", hosts: same };
    });
  return [...of("cannot be offered", refusedHosts), ...of("left as they are", leftOutHosts)];
}
