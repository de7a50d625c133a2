/** The facts about one fleet that the planner decides on. */
import type { Pause } from "../holds.ts";
import type { FleetGoal } from "./host-goal.ts";
import type { Ending } from "../phases.ts";
import type { ReadSettings, RolloutChange, Stop } from "./stops.ts";
import type { ProofFacts } from "./unproven.ts";

export type ActiveRollout = {
  n: number;
  wantedKey: string;
  ending: Ending | null;
  onNewChange: "supersede" | "queue";
  isRevert?: boolean;
};
export type NewestRollout = {
  n?: number;
  wantedKey: string;
  state: string;
  config?: FleetGoal["config"];
  /** The rollout moves hosts in from other fleets. */
  hasNewcomers?: boolean;
  /** The rollout was aborted or rolled back, and none of its targets is in the fleet anymore. */
  isDeserted?: boolean;
  /** False if the rollout's configuration is the first that the fleet's hosts get. */
  replacesConfig?: boolean;
};
export type FleetState = {
  changeKey: string | null;
  plannedKey: string | null;
  seenCommit: string | null;
  /** The change during which an operator aborted the catch-up. */
  catchUpAbortedKey?: string | null;
  /** The version choice that the last plan saw. */
  seenChoice?: string | null;
  /** Set while the fleet is blocked. `n` is the rollout that blocked it, or null if a dropped version choice did. */
  held?: { n: number | null; wantedKey: string } | null;
};
/**
 * A bake that was interrupted. `of` is the change that was baking, or null if the last rollout had itself inherited the
 * bake. `hosts` have that change's configuration.
 */
export type Bake = { until: string; of: RolloutChange | null; hosts: ReadonlySet<string> };
export type PlanInput = ProofFacts & {
  fleet: string;
  commit: string;
  /** The id of the active version choice. Null if the version comes from Git. */
  choice?: string | null;
  /** Why a commit dropped the version choice. Set only if nothing has been planned since. */
  dropped?: string | null;
  allowDowngrade: boolean;
  state: FleetState;
  active: ActiveRollout | null;
  /** State of the newest rollout of kind `change`, and the change that it was for. */
  newest: NewestRollout | null;

  /** The desired version. */
  version?: string | null;
  /** Stops that have not been lifted, oldest first. */
  stops?: readonly Stop[];
  bakes?: readonly Bake[];
  /** The pause that a new change inherits from the rollout that it replaces. */
  pause?: Pause | null;
  settingsOf?: ReadSettings;
  /** This commit moves all of the fleet's hosts in from other fleets. */
  isRenamed?: boolean;
  /** A rollout that has to end first: one under the fleet's former name, or another fleet's rollback of its hosts. */
  awaits?: string | null;
  /** A fleet without known hosts got another version or configuration in Git. */
  isRedefined?: boolean;
  /** The inventory changed while the fleet had no known host. */
  hasNewInventory?: boolean;
  /** The fleet that this one follows. `at`: the time of this plan, RFC 3339. */
  follows?: { fleet: string; soakMs: number; at: string } | null;
  /** Stable order that spreads a wave over the fleet. */
  order: (uid: string) => string;
  /** Computes the key that identifies a change from its description. */
  keyOf: (text: string) => string;
};
