/** One notification of each kind, as the server writes it. */
import type { NotificationData } from "../../../src/domain/notify/kinds.ts";

const COMMIT = "0123456789abcdef0123456789abcdef01234567";
const end = { fleet: "edge", n: 3, version: "0.163.0", commit: COMMIT, reason: "2 of 8 failed" };
const release = { distribution: "otelcol-contrib", version: "0.163.0" };
const copies = { count: 1, artifacts: ["otelcol-contrib 0.163.0 linux_amd64"], sha256: ["ab".repeat(32)] };
const ENDS_AT = "2027-01-01T00:00:00.000Z";

export const SAMPLES: NotificationData = {
  invalid_revision: { commit: COMMIT, errors: 2, first: "fleets/edge.yaml:3: unknown_field: spec.selctor" },
  team_violation: {
    commit: COMMIT,
    team: "shop",
    fleet: "edge",
    cause: "teams/shop/edge.yaml:4: the fleet name edge belongs to team payments",
  },
  host_name_conflict: { fleet: "edge", hostName: "edge-01" },
  gates_weakened: {
    commit: "91d07aa",
    author: "Ada",
    count: 1,
    gates: [{ fleet: "edge", gate: "dataFlow", change: "removed", message: "the data flow gate is removed" }],
  },
  approval_needed: { fleet: "edge", n: 3, wave: "canary", people: 2, until: ENDS_AT },
  threshold_reached: { fleet: "edge", n: 3, reason: "2 of 8 failed", action: "pause" },
  rollout_paused: { fleet: "edge", n: 7, reason: "wave canary has no updated host that is healthy and connected" },
  rollout_succeeded: { ...end, version: null },
  rollout_failed: end,
  rollout_rolled_back: end,
  rollout_aborted: end,
  change_held: { fleet: "edge", n: 3, because: "rollout 3 was aborted: by ada" },
  fleet_broken: { fleet: "edge", error: "value out of range" },
  rollback_failed: { fleet: "edge", hosts: 1, hostNames: ["web-1"] },
  hosts_lost: {
    fleet: "edge",
    remaining: 0,
    cause: "commit",
    hosts: 2,
    hostNames: ["edge-1", "edge-2"],
    to: [{ fleet: "web", hosts: 2 }],
    firstAt: ENDS_AT,
    lastAt: ENDS_AT,
    commit: COMMIT,
    author: "Ada",
    range: null,
  },
  delivery_stopped: {
    fleet: "edge",
    since: ENDS_AT,
    n: 3,
    losses: [{ kind: "failing", signal: "logs", exporter: "otlp" }],
  },
  delivery_resumed: { fleet: "edge", since: ENDS_AT },
  freeze_started: { fleet: "edge", by: "ada", reason: "incident 42", until: ENDS_AT },
  freeze_ended: { fleet: null, by: "ada", reason: "incident 42" },
  choice_dropped: { fleet: "edge", version: "0.162.0", by: "ada", because: "the range is >=0.163.0 now" },
  artifact_refused: { ...release, platform: "linux_amd64", sha256: null, code: "bundle_untrusted", message: "no" },
  artifact_degraded: copies,
  artifact_unreachable: copies,
  artifact_lost: { ...copies, count: 7, artifacts: ["a", "b", "c", "d"] },
  artifact_healed: copies,
  copy_corrupt: { node: "depot-1", count: 2, artifacts: copies.artifacts, disks: ["/disk/0"] },
  release_available: release,
  release_revoked: { ...release, by: "ada", reason: "eats disks" },
  certificate_expiring: { place: "depot depot-3 depot-3:8443", subject: "depot-3", expiresAt: ENDS_AT },
  token_expiring: { what: "enrollment", name: "web", expiresAt: ENDS_AT },
  restore_detected: { fleet: null, evidence: "depot depot-1 is at generation 9, and the database at 7" },
  disk_low: { machine: "fleet-1", path: "/var/lib/myriarch", freeBytes: 300_000_000 },
  trusted_root_old: { file: "/etc/root.json", message: "/etc/root.json is 91 days old" },
  audit_broken: { seq: "17", because: "changed" },
  stall_started: { cause: "sync_failed", fleet: null, team: null, since: ENDS_AT, detail: "the branch does not exist" },
  stall_ended: { cause: "fleet_broken", fleet: "edge", team: null, since: ENDS_AT },
  test: { by: "ada", target: "hook" },
};
