/** Sentences about a plan's risks, shared by myrctl and the web UI. */
import type { Schemas } from "./client.ts";

type Risks = NonNullable<Schemas["PlanPreview"]["risks"]>;

const hostCount = (count: number): string => `${count} ${count === 1 ? "host" : "hosts"}`;

export function gatesTitle({ fleet, fromFleet, policy, fromPolicy, hosts }: Risks["gates"][number]): string {
  const origin = fromFleet === fleet ? "" : ` from fleet ${fromFleet}`;
  const replaced = fromPolicy === policy ? "" : ` instead of ${fromPolicy}`;
  return `Fleet ${fleet} (${hostCount(hosts)}${origin}, policy ${policy}${replaced})`;
}

export function moveText({ from, to, hosts, examples }: Risks["moves"][number]): string {
  const names = examples.map(({ host, hostName }) => (hostName === "" ? host : hostName));
  const source = from === null ? "no fleet" : `fleet ${from}`;
  const target = to === null ? "no fleet, without further updates" : `fleet ${to}`;
  const named = names.length === 0 ? "" : ` (${names.join(", ")}${hosts > names.length ? ", …" : ""})`;
  return `From ${source} to ${target}: ${hostCount(hosts)}${named}`;
}

/** What a plan leaves out for a caller with only fleet roles. */
export function hiddenTexts({ hidden }: Pick<Schemas["PlanPreview"], "hidden">): string[] {
  const { errors = 0, fleets = 0, hosts = 0, leaving = 0 } = hidden ?? {};
  const texts = [
    [errors, `Errors in the files of other fleets: ${errors}.`],
    [fleets, `Other fleets that change, and that you have no role on: ${fleets}.`],
    [
      hosts,
      `Hosts that would join your fleets, and that this plan leaves out because they are not yours yet: ${hosts}.`,
    ],
    [
      leaving,
      `Hosts that would move to another team's fleet, and send their data where that fleet does: ${leaving}. Compare with myrctl diff.`,
    ],
  ] as const;
  return texts.flatMap(([count, text]) => (count === 0 ? [] : text));
}

/**
 * A suffix for a plan's summary, about hosts that leave or join the caller's fleets. Without it, the summary would
 * imply that they do not change.
 */
export function unplannedText({ hidden }: Pick<Schemas["PlanPreview"], "hidden">): string {
  const moving = (hidden?.hosts ?? 0) + (hidden?.leaving ?? 0);
  return moving === 0 ? "" : `, not counting the rollouts of ${hostCount(moving)} that would leave or join your fleets`;
}
