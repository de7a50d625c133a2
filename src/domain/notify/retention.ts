/** Retention of notifications. */
import type { NotificationKind } from "./kinds.ts";

/** Matches the default retention of Temporal histories, so that a notification and its workflow expire together. */
export const NOTIFICATION_RETENTION_MS = 90 * 24 * 60 * 60_000;

/**
 * Whether a notification's row can be pruned. `while` marks a lasting condition, whose row must stay to prevent a
 * duplicate. All other kinds are keyed to a single event.
 */
const ENDS: Readonly<Record<NotificationKind, "by_itself" | "while">> = {
  invalid_revision: "while",
  team_violation: "by_itself",
  host_name_conflict: "by_itself",
  gates_weakened: "by_itself",
  approval_needed: "by_itself",
  threshold_reached: "by_itself",
  rollout_paused: "by_itself",
  rollout_succeeded: "by_itself",
  rollout_failed: "by_itself",
  rollout_rolled_back: "by_itself",
  rollout_aborted: "by_itself",
  rollback_failed: "by_itself",
  change_held: "while",
  fleet_broken: "by_itself",
  hosts_lost: "by_itself",
  delivery_stopped: "by_itself",
  delivery_resumed: "by_itself",
  freeze_started: "by_itself",
  freeze_ended: "by_itself",
  choice_dropped: "by_itself",
  artifact_refused: "while",
  artifact_degraded: "by_itself",
  artifact_unreachable: "by_itself",
  artifact_lost: "by_itself",
  artifact_healed: "by_itself",
  copy_corrupt: "by_itself",
  release_available: "while",
  release_revoked: "while",
  certificate_expiring: "while",
  token_expiring: "while",
  trusted_root_old: "while",
  audit_broken: "while",
  restore_detected: "by_itself",
  disk_low: "by_itself",
  stall_started: "by_itself",
  stall_ended: "by_itself",
  test: "by_itself",
};
export const FORGOTTEN_KINDS = (Object.keys(ENDS) as NotificationKind[]).filter((kind) => ENDS[kind] === "by_itself");
