/** The facts about one fleet that the planner decides on. */
import type { HoldEntry } from "../holds.ts";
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
  /** It moves hosts in from other fleets. */
  hasNewcomers?: boolean;
  /** It was aborted or rolled back, and none of its targets is in the fleet anymore. */
  isDeserted?: boolean;
  /** False: its configuration is the first that the fleet's hosts get. */
  replacesConfig?: boolean;
};
export type FleetState = {
  changeKey: string | null;
  plannedKey: string | null;
  seenCommit: string | null;
  /** The change during which a person aborted the catch-up. */
  catchUpAbortedKey?: string | null;
  /** The version choice that was compared last. */
  seenChoice?: string | null;
  /** `n` null: no rollout ended badly, a version choice was dropped. */
  held?: { n: number | null; wantedKey: string } | null;
};
/** A bake that was interrupted. `of` null: one that the last rollout had taken over itself. `hosts` have its configuration. */
export type Bake = { until: string; of: RolloutChange | null; hosts: ReadonlySet<string> };
export type PlanInput = ProofFacts & {
  fleet: string;
  commit: string;
  /** The id of the active version choice. Null: the version comes from Git. */
  choice?: string | null;
  /** Git dropped the choice, and nothing was planned since: why. */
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
  /** A person's pause of the rollout that a new change replaces. */
  pause?: HoldEntry | null;
  settingsOf?: ReadSettings;
  /** All its hosts come from other fleets with this commit. */
  isRenamed?: boolean;
  /** A rollout that has to end first: one under its former name, or the rollback of its hosts by another fleet. */
  awaits?: string | null;
  /** A fleet without known hosts got another version or configuration in Git. */
  isRedefined?: boolean;
  /** The inventory changed while the fleet had no known host. */
  hasNewInventory?: boolean;
  /** The fleet that this one follows. `at`: the time of this plan, RFC 3339. */
  follows?: { fleet: string; soakMs: number; at: string } | null;
  /** Stable order that spreads a wave over the fleet. */
  order: (uid: string) => string;
  /** Name of a change. */
  keyOf: (text: string) => string;
};
