/**
 * The kinds of notification and their data (docs/reference/notification-kinds.md). Names are permanent: receivers and
 * `notifications[].events` of the configuration name them. `data` is shown and sent; it must never contain a secret.
 */
import type { RolloutDelivery } from "../data-flow/delivery/rollout-delivery.ts";
import type { Loss } from "../data-flow/delivery/watch-streams.ts";
import type { HostLoss } from "../fleet/host-losses.ts";
import type { Brief } from "../problems/brief.ts";
import type { ControlName } from "../rollout/check-control.ts";
import type { ForecastResult } from "../data-flow/gate/forecasts.ts";
import type { WaveFlow } from "../data-flow/gate/wave-flow.ts";
import type { GateChange } from "../risks/gate-change.ts";
import type { EndCause } from "../data-flow/delivery/silent-fleet.ts";
import type { StallEnd, StallStart } from "./stalls.ts";
import type { TokenKind } from "../notices.ts";

/** The entry of the list of problems at that time. Absent up to 0.5.0, and if the list had none. */
type Explained = { problem?: Brief };
/** The controls that the rollout accepted when the notification was written. Absent up to 0.3.0. */
export type Advised = Explained & { advice?: readonly ControlName[] };
type Release = { distribution: string; version: string };
type RolloutEnd = Advised & {
  fleet: string;
  n: number;
  version: string | null;
  commit: string;
  reason: string;
  /** Hosts that a rollback or a revert did not restore. Absent if there are none. */
  notRolledBack?: number;
};
type Copies = { count: number; artifacts: readonly string[]; sha256: readonly (string | null)[] };

export type NotificationData = {
  invalid_revision: { commit: string; errors: number; first: string | null };
  /** `fleet` is one of the team's fleets, or null if the team has none. */
  team_violation: { commit: string; team: string; cause: string; fleet: string | null };
  host_name_conflict: { fleet: string; hostName: string };
  /**
   * `gates` lists the first 20 of the `count` weakened gates. `fleets` counts them per fleet, and is absent up to
   * 0.3.0.
   */
  gates_weakened: {
    commit: string;
    author: string;
    count: number;
    gates: readonly (GateChange & { fleet: string })[];
    fleets?: Readonly<Record<string, number>>;
  };
  /** `dataFlow` is the result of the last wave that was checked. */
  approval_needed: {
    fleet: string;
    n: number;
    wave: string;
    people: 1 | 2;
    until: string | null;
    dataFlow?: WaveFlow & { wave: string };
    forecasts?: readonly ForecastResult[];
    delivery?: RolloutDelivery;
    problem?: Brief;
    /** What is advised before the approval. */
    firstStep?: Brief["action"];
  };
  threshold_reached: Advised & {
    fleet: string;
    n: number;
    reason: string;
    action: "pause" | "abort" | "rollback";
    namesCause?: boolean;
  };
  rollout_paused: Advised & { fleet: string; n: number; reason: string };
  /** `delivery`: absent if no updated host reports its data flow. */
  rollout_succeeded: RolloutEnd & { delivery?: RolloutDelivery };
  rollout_failed: RolloutEnd;
  rollout_rolled_back: RolloutEnd;
  rollout_aborted: RolloutEnd;
  /** `hostNames` has the first ten of the `hosts`. */
  rollback_failed: { fleet: string; hosts: number; hostNames: readonly string[] };
  /** `n` is the rollout whose end blocked the fleet. Null if the cause is Git or a version choice instead. */
  change_held: Advised & { fleet: string; n: number | null; because: string };
  fleet_broken: { fleet: string; error: string };
  /** `fleet` is the fleet that lost the hosts, and `remaining` is its current host count. */
  hosts_lost: HostLoss & { fleet: string; remaining: number };
  /** `n`: the rollout with which the loss began. */
  delivery_stopped: Explained & {
    fleet: string;
    since: string;
    losses: readonly Omit<Loss, "sinceMs">[];
    n: number | null;
  };
  delivery_resumed: { fleet: string; since: string; because?: EndCause };
  /** `fleet` is null if the freeze covers all fleets. */
  freeze_started: { fleet: string | null; by: string; reason: string; until: string | null };
  /** `by` is null if the freeze expired. `reason` is the reason for which the freeze was set. */
  freeze_ended: { fleet: string | null; by: string | null; reason: string };
  choice_dropped: { fleet: string; version: string; by: string; because: string };
  artifact_refused: Release & { platform: string; sha256: string | null; code: string; message: string };
  artifact_degraded: Copies;
  artifact_unreachable: Copies;
  artifact_lost: Copies;
  artifact_healed: Copies;
  copy_corrupt: { node: string; count: number; artifacts: readonly string[]; disks: readonly string[] };
  release_available: Release;
  release_revoked: Release & { by: string; reason: string };
  certificate_expiring: { place: string; subject: string; expiresAt: string };
  token_expiring: { what: TokenKind; name: string; expiresAt: string };
  trusted_root_old: { file: string; message: string };
  audit_broken: { seq: string | null; because: "changed" | "missing_before" | "head_not_found" };
  /** `fleet` is null if the whole installation is paused. */
  restore_detected: { fleet: string | null; evidence: string };
  disk_low: { machine: string; path: string; freeBytes: number };
  stall_started: StallStart;
  stall_ended: StallEnd;
  test: { by: string; target: string };
};
export type NotificationKind = keyof NotificationData;

/** When each kind is sent. Shown in the docs, to help users choose `events`. */
export const NOTIFICATION_KINDS: Readonly<Record<NotificationKind, string>> = {
  invalid_revision: "a commit was rejected; the previous revision stays applied",
  team_violation:
    "a team's files are invalid or violate a rule, so its changes are not applied; other teams are not affected",
  host_name_conflict: "several connected collectors claim one inventory entry",
  gates_weakened: "an applied commit removed or weakened gates",
  approval_needed: "a wave is waiting for approval",
  threshold_reached:
    "a rollout was stopped for too many failures, or was aborted or rolled back for a failed analysis check",
  rollout_paused:
    "a wave has no healthy host or is held by a gate, or a rollout starts paused because of an earlier stop",
  rollout_succeeded: "every wave of a rollout ended within its thresholds",
  rollout_failed: "a rollout ended and no host was updated",
  rollout_rolled_back: "a rollout was rolled back",
  rollout_aborted: "a rollout was aborted",
  rollback_failed: "a host that missed a rollback has returned, and could not be rolled back",
  change_held: "a change is blocked until you retry it or commit another; hosts differ from Git",
  fleet_broken: "planning a fleet keeps failing, so it gets no new commit; other fleets are not affected",
  hosts_lost: "hosts have left a fleet for another fleet, or for none",
  delivery_stopped: "a fleet has stopped delivering or receiving data",
  delivery_resumed: "the loss that `delivery_stopped` reported has ended, or can no longer be observed",
  freeze_started: "a user froze one fleet or all fleets, or the server froze all after it may have lost a stop",
  freeze_ended: "such a freeze was lifted or expired",
  choice_dropped: "Git no longer allows a version that a user chose",
  artifact_refused: "an archive could not be fetched or verified, and is not retried",
  artifact_degraded: "artifacts have fewer copies than `artifacts.minCopies`",
  artifact_unreachable: "all copies of some artifacts are on unreachable depots",
  artifact_lost: "some artifacts have no copy on any depot",
  artifact_healed: "artifacts that were reported as degraded, unreachable or lost have enough copies again",
  copy_corrupt: "a depot found corrupt copies on its disks",
  release_available: "a newer release is available for a distribution that a fleet uses",
  release_revoked: "a user revoked a release",
  certificate_expiring: "a certificate or CA of this server or of a depot expires soon",
  token_expiring: "an API, enrollment or Git token, the API key for Temporal or the OIDC client secret expires soon",
  trusted_root_old: "a Sigstore trusted root has not been replaced for 90 days",
  audit_broken: "verification of the audit log's hash chain failed",
  restore_detected: "hosts or depots are ahead of the database",
  disk_low: "a disk of a server or depot is nearly full",
  stall_started: "commits cannot reach hosts, for example because Git, Temporal or the workers are unavailable",
  stall_ended: "a condition that kept commits from reaching hosts has ended",
  test: "a user requested a test; sent regardless of `events`",
};

export const isNotificationKind = (text: string): text is NotificationKind => Object.hasOwn(NOTIFICATION_KINDS, text);

/** What `events` may name: every kind except `test`. */
export const EVENT_KINDS = Object.keys(NOTIFICATION_KINDS).filter((kind) => kind !== "test") as Exclude<
  NotificationKind,
  "test"
>[];
