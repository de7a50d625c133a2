/** What the overview concludes from its sources: the items that need attention, the setup steps and the fleet order. Pure. */
import type { Fleet, Fleets, Overview, System } from "../../api/api-types.ts";
import { isFinal, plural } from "../../format/counts.ts";
import { fleetPath } from "../fleets/fleet-links.ts";
import type { FlowMap } from "../flow/flow-queries.ts";
import { isTrouble, VERDICTS } from "../flow/flow-text.ts";
import { firstInstallNeedsOf, hostNeedsOf } from "./host-needs.ts";
import { needsOf, type Need } from "./needs.ts";

/** `data` may remain from an earlier read when the last one failed. */
export type Source<T> = { data: T | undefined; error: Error | null };
export type Sources = {
  overview: Source<Overview>;
  fleets: Source<Fleets>;
  system: Source<System>;
  flow: Source<FlowMap>;
};
export type Attention = {
  needs: Need[];
  /** Items that the server counted but did not list. */
  unlisted: number;
  /** True if every source loaded without error. Only then does an empty list mean that nothing needs attention. */
  isComplete: boolean;
};

const isLoss = ({ kind }: Overview["needs"][number]): boolean =>
  kind === "delivery_stopped" || kind === "not_delivering";

export function attentionOf({ overview, fleets, system, flow }: Sources): Attention {
  const recovered = new Set(
    flow.data?.fleets.flatMap(({ name, answer }) => (answer.hasRecovered === true ? name : [])),
  );
  const listed = (overview.data?.needs ?? []).filter((it) => !(isLoss(it) && recovered.has(it.fleet ?? "")));
  const flows = flowNeedsOf(flow.data, listed);
  return {
    needs: [
      ...(system.data === undefined ? [] : systemNeedsOf(system.data)),
      ...flows.filter(({ state }) => state === VERDICTS.losing.state),
      ...needsOf(listed.filter(isLoss)),
      ...flows.filter(({ state }) => state !== VERDICTS.losing.state),
      ...needsOf(listed.filter((it) => !isLoss(it))),
      ...firstInstallNeedsOf(overview.data?.firstInstalls ?? []),
      ...(fleets.data === undefined ? [] : hostNeedsOf(fleets.data)),
      ...noticeNeedsOf(overview.data?.notices ?? 0),
    ],
    unlisted: overview.data === undefined ? 0 : overview.data.needsTotal - overview.data.needs.length,
    isComplete: [overview, fleets, system, flow].every(({ data, error }) => data !== undefined && error === null),
  };
}

/** The server lists a loss only after minutes. A fleet that it lists already gets no second row. */
function flowNeedsOf(map: FlowMap | undefined, listed: Overview["needs"]): Need[] {
  const isListed = (name: string): boolean => listed.some((it) => it.fleet === name && isLoss(it));
  return (map?.fleets ?? [])
    .filter(({ name, answer }) => isTrouble(answer.verdict) && !isListed(name))
    .map(({ name, answer: { verdict, message, error, since, todo } }) => ({
      key: `flow ${name}`,
      state: VERDICTS[verdict].state,
      title: name,
      detail: `${VERDICTS[verdict].label}: ${message}${error === null ? "" : ` (${error})`}`,
      advice: todo ?? "",
      since,
      to: fleetPath(name),
      action: "View fleet",
    }));
}

function systemNeedsOf({ temporal, workers }: System): Need[] {
  const need = (title: string, detail: string): Need[] => [
    { key: title, state: "error", title, detail, to: "/system", action: "View system" },
  ];
  return [
    ...(temporal.reachable ? [] : need("Temporal is unreachable", "No new wave starts")),
    ...(workers.length > 0 && !(temporal.reachable && temporal.noWorker === true)
      ? []
      : need("No worker is available", "Rollouts, Git sync and replication are stalled")),
    ...(temporal.reachable && temporal.failingWorkflows.length > 0
      ? need("Workflows keep failing", "Commits or rollouts may be stalled")
      : []),
  ];
}

const noticeNeedsOf = (count: number): Need[] =>
  count === 0
    ? []
    : [
        {
          key: "notices",
          state: "warning",
          title: plural(count, "open notice"),
          detail: "Notices report new or revoked releases, and expiring certificates and tokens",
          to: "/notices",
          action: "View notices",
        },
      ];

export type Setup = { hasHost: boolean; hasFleet: boolean };

/** Null once a fleet has a collector. An outage does not bring the steps back, because offline hosts count. */
export function setupOf({ counts, fleets }: Pick<Overview, "counts" | "fleets">): Setup | null {
  if (counts.collectors > counts.unassigned) return null;
  return { hasHost: counts.collectors + counts.updaters > 0, hasFleet: fleets > 0 };
}

function urgencyOf(fleet: Fleet): number {
  const { held, rollout, healthy, agents, renderErrors, drift, notDelivering = 0, notReceiving = 0 } = fleet;
  if (fleet.broken !== undefined || fleet.incident !== undefined) return 0;
  if (fleet.lostHosts !== undefined && agents === 0) return 0;
  if (held !== null || rollout?.state === "paused" || rollout?.state === "waiting_approval") return 0;
  if (rollout !== null && !isFinal(rollout)) return 1;
  return healthy < agents || renderErrors > 0 || drift > 0 || notDelivering + notReceiving > 0 ? 2 : 3;
}

/** Fleets whose name contains `search`: those with trouble in their data flow, those that wait for an operator, then updating, then degraded, then the rest. */
export const rankFleets = (
  fleets: readonly Fleet[],
  search: string,
  troubled: ReadonlySet<string> = new Set(),
): Fleet[] =>
  fleets
    .filter(({ name }) => name.includes(search.trim().toLowerCase()))
    .toSorted((a, b) => Number(troubled.has(b.name)) - Number(troubled.has(a.name)) || urgencyOf(a) - urgencyOf(b));
