/** The texts about hosts that have left a fleet, shared by all views and the notification. */
import type { FleetLosses, HostLoss } from "../fleet/host-losses.ts";
import type { LossCause } from "../fleet/loss-causes.ts";
import { listText, plural } from "../plural.ts";
import { visible } from "../text/unshown.ts";

const NAMED_FLEETS = 3;
const short = (commit: string): string => commit.slice(0, 12);
const placeText = (fleet: string | null): string => (fleet === null ? "no fleet" : `fleet ${fleet}`);

function destinationText({ to }: HostLoss): string {
  const [only] = to;
  if (only !== undefined && to.length === 1)
    return only.fleet === null ? "became unassigned" : `moved to fleet ${only.fleet}`;
  const named = to.slice(0, NAMED_FLEETS).map(({ fleet, hosts }) => `${placeText(fleet)} (${hosts})`);
  return `moved to ${listText(to.length > NAMED_FLEETS ? [...named, "others"] : named)}`;
}

function gitText({ commit, author, range }: HostLoss): string {
  if (commit !== null) return `commit ${short(commit)}${author === null ? "" : ` by ${visible(author)}`}`;
  return range === null ? "a commit" : `the change from commit ${short(range.from)} to ${short(range.to)}`;
}

const BECAUSE: Record<LossCause, (loss: HostLoss) => string> = {
  commit: (loss) => `because of ${gitText(loss)}`,
  removed: (loss) => `because ${gitText(loss)} removed the fleet`,
  renamed: (loss) => `because ${gitText(loss)} renamed the fleet`,
  conflict: () => "because of a host name conflict",
  host: () => "because of a change outside Git, such as other attributes",
};

const REVERT = "if this was not intended, revert the change in Git";
export const LOSS_ADVICE: Record<LossCause, string> = {
  commit: REVERT,
  removed: REVERT,
  renamed: "no action is needed, unless fleet roles or enrollment tokens use the old name",
  conflict: "give each collector its own host name, or pin the inventory entry to a credential",
  host: "if this was not intended, check the attributes and credentials of these hosts",
};

export const lossText = (loss: HostLoss): string =>
  `${plural(loss.hosts, "host")} ${destinationText(loss)} ${BECAUSE[loss.cause](loss)}`;

export function hostNamesText({ hosts, hostNames }: Pick<HostLoss, "hosts" | "hostNames">): string {
  const more = hosts - hostNames.length;
  return listText([...hostNames.map(visible), more > 0 ? `${more} more` : ""].filter((name) => name !== ""));
}

export const lostText = ({ hosts, remaining }: Pick<FleetLosses, "hosts" | "remaining">): string =>
  `lost ${plural(hosts, "host")} and has ${remaining === 0 ? "none" : remaining} left`;

export function lossTitle(loss: HostLoss & { fleet: string; remaining: number }): string {
  const { fleet, cause, to, hosts } = loss;
  if (cause === "renamed")
    return `Fleet ${fleet} is now ${placeText(to[0]?.fleet ?? null)}, with its ${plural(hosts, "host")}, after ${gitText(loss)}`;
  return `Fleet ${fleet} ${lostText(loss)}: ${lossText(loss)}`;
}
