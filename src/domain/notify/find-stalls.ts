/** Decides which conditions are stalls. Waits that a user or a policy asked for are not. */
import type { SyncState } from "../gitops/sync-state.ts";
import type { RestoreNotice } from "../restore/notice.ts";
import { blockersOf, type Blocker } from "../rollout/blockers.ts";
import type { Holds } from "../rollout/holds.ts";
import type { RolloutState } from "../rollout/phases.ts";
import { maskInText } from "../secrets/mask.ts";
import type { Withheld } from "../teams/violation.ts";
import type { Stall, StallCause } from "./stalls.ts";

type Rollout = {
  fleet: string;
  n: number;
  state: RolloutState;
  reason: string;
  holds: Holds;
  executorProblem: string | null;
  artifacts: { lost: boolean } | null;
};
export type StallFacts = {
  outage: "temporal_unavailable" | "no_worker" | undefined;
  failing: readonly { type: string }[];
  /** Undefined without a repository. */
  git: (SyncState & { checkedAt: Date | null }) | undefined;
  withheld: readonly Withheld[];
  broken: readonly string[];
  blocked: readonly string[];
  restore: RestoreNotice["state"] | undefined;
  rollouts: Rollout[];
};

const stall = (cause: StallCause, more?: Partial<Stall>): Stall => ({
  cause,
  fleet: null,
  team: null,
  detail: null,
  ...more,
});

export function findStalls({
  outage,
  failing,
  git,
  withheld,
  broken,
  blocked,
  restore,
  rollouts,
}: StallFacts): Stall[] {
  const types = [...new Set(failing.map(({ type }) => type))];
  return [
    ...(outage === undefined ? [] : [stall(outage)]),
    ...(types.length === 0 ? [] : [stall("workflows_failing", { detail: types.join(", ") })]),
    // With a long poll interval, the error of a single fetch stays for a long time. Only a later fetch confirms it.
    ...(git?.errorCode === "sync_failed"
      ? [
          stall("sync_failed", {
            detail: maskInText(git.errorMessage ?? ""),
            confirmedMs: git.checkedAt?.getTime() ?? 0,
          }),
        ]
      : []),
    ...(git?.rejectedCommit == null ? [] : [stall("invalid_revision")]),
    ...withheld.map(({ team, fleets, changedFleets }) =>
      stall("team_violation", { team, fleet: changedFleets[0] ?? fleets[0] ?? null }),
    ),
    ...broken.map((fleet) => stall("fleet_broken", { fleet })),
    ...blocked.map((fleet) => stall("change_held", { fleet })),
    ...(restore !== undefined && restore !== "checking" ? [stall("restore_detected")] : []),
    ...rollouts.flatMap(stallOfRollout),
  ];
}

/** The server's other holds are notified when they are set. */
const UNNOTIFIED_HOLDS = new Set<Blocker["kind"]>(["offline", "short_window", "approval_timeout"]);

function stallOfRollout({ fleet, n, state, reason, holds, executorProblem, artifacts }: Rollout): Stall[] {
  const it = { fleet, detail: `${reason} (${fleet}/${n})` };
  if (state === "paused")
    return blockersOf({ kind: "change", holds }).some((blocker) => UNNOTIFIED_HOLDS.has(blocker.kind))
      ? [stall("rollout_held", it)]
      : [];
  return state === "preparing" || executorProblem !== null || artifacts?.lost === true
    ? [stall("rollout_waiting", it)]
    : [];
}
