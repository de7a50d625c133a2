/** Labels and summaries for a plan preview. */
import { outcomeText, rolloutsText } from "../../../../src/client/outcome-text.ts";
import { upperFirst } from "../../format/labels.ts";
import { number, plural } from "../../format/counts.ts";
import { shortCommit } from "./git-text.ts";
import type { Plan } from "./reads-git.ts";

export type FleetPlan = Plan["fleets"][number];
type SkippedHost = FleetPlan["refusedHosts"][number];

export const outcomeLabel = (it: FleetPlan): string => upperFirst(outcomeText(it));

/** No host of the fleet changes, none is skipped, and there is no warning. */
export const isUnaffected = (it: FleetPlan): boolean =>
  it.targets === 0 && it.outcome === "nothing" && it.leftOut + it.joiners + it.catchUp === 0 && !it.effects?.length;

const planName = ({ revision, commit }: Plan): string => {
  if (commit === null || commit === revision) return `Commit ${shortCommit(commit ?? revision)}`;
  const name = revision.startsWith("the ") ? `The ${revision.slice(4)}` : `Revision ${revision}`;
  return `${name} (${shortCommit(commit)})`;
};

/** Targets that can receive an offer. */
export const offerable = ({ targets, refused }: FleetPlan): number => targets - refused;

export function planSummary(plan: Plan): string {
  if (!plan.valid) return `${planName(plan)} would be rejected`;
  const rollouts = rolloutsText(plan.fleets);
  if (rollouts === undefined) return `${planName(plan)} would start no rollout`;
  const hosts = plan.fleets.reduce((sum, it) => sum + offerable(it), 0);
  const refused = plan.fleets.reduce((sum, it) => sum + it.refused, 0);
  const others = refused === 0 ? "" : `; ${plural(refused, "more host")} cannot be updated now`;
  return `${planName(plan)} would start ${rollouts} for ${number(hosts)} of ${plural(plan.agents, "host")}${others}`;
}

/** Returns text such as `12 upgrades, 3 configuration changes`. The counts include hosts that cannot be updated now. */
export function changeCounts({ up, down, configs }: FleetPlan): string {
  const counts = [
    [up, "upgrade"],
    [down, "downgrade"],
    [configs, "configuration change"],
  ] as const;
  return counts.flatMap(([count, what]) => (count > 0 ? [plural(count, what)] : [])).join(", ") || "None";
}

export type SkipReason = { kind: "refused" | "leftOut"; code: string; message: string; hosts: SkippedHost[] };

/** The listed hosts that would not be updated, grouped by error code. */
export function skipReasons({ refusedHosts, leftOutHosts }: FleetPlan): SkipReason[] {
  const byCode = (kind: SkipReason["kind"], all: readonly SkippedHost[]): SkipReason[] =>
    [...Map.groupBy(all, ({ code }) => code)].map(([code, hosts]) => ({
      kind,
      code,
      message: hosts[0]?.message ?? "",
      hosts,
    }));
  return [...byCode("refused", refusedHosts), ...byCode("leftOut", leftOutHosts)];
}
