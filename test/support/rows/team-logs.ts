/**
 * Audit entries and notifications of two teams and of the server. Everything that does not belong to `demo` contains
 * `zebra`.
 */
import { appendAudits, type AuditEntry } from "../../../src/store/auth/audit.ts";
import { transaction, type Pool } from "../../../src/store/database.ts";
import { noteNotification } from "../../../src/store/notify/notifications.ts";

export const LOGGED_AT = new Date("2020-01-01T00:00:00Z");
const at = LOGGED_AT;

const entry = (action: string, object: string, detail = {}): AuditEntry => ({
  principal: "kim",
  action,
  object,
  outcome: "accepted",
  detail,
});

/** Inserts an audit entry for each way in which an entry can refer to a fleet, and two notifications. */
export const insertTeamLogs = (pool: Pool, fleet: string, host: string, updater: string): Promise<void> =>
  transaction(pool, async (tx) => {
    const entries = [
      entry("rollout.pause", `rollout/${fleet}/1`),
      entry("fleet.version.drop", `fleet/${fleet}`, { movedTo: [fleet, "zebra"] }),
      entry("freeze.carry", `fleet/${fleet}`, { from: "zebra-old" }),
      entry("restore.detect", `fleet/${fleet}`, { evidence: "zebra-8 is ahead" }),
      entry("agents.restart", host),
      entry("agent.credential", `agent/${updater}`),
    ];
    await appendAudits(tx, entries, at);
    const data = { fleet, n: 1, reason: `${fleet} has no healthy host` };
    await noteNotification(tx, { key: `paused:${fleet}`, kind: "rollout_paused", at, data });
    const evidence = { fleet, evidence: "zebra-8 is ahead" };
    await noteNotification(tx, { key: `restore:${fleet}`, kind: "restore_detected", at, data: evidence });
    await tx.query(
      `insert into notification_deliveries (notification, target, type, state, error_code, error_message)
      select id, 'zebra-hook', 'webhook', 'failed', 'internal', 'https://zebra.example refused' from notifications
      where key = $1`,
      [`paused:${fleet}`],
    );
  });

const gate = (fleet: string) => ({ fleet, gate: "approval", change: "removed", message: "it is removed" }) as const;

export const insertSharedLogs = (pool: Pool): Promise<void> =>
  transaction(pool, async (tx) => {
    const entries = [
      entry("gitops.apply", "commit:c1", { changed: ["Fleet/demo", "Fleet/zebra"] }),
      entry("tokens.create", "api/zebra"),
      entry("freeze.set", "installation", { reason: "zebra" }),
    ];
    await appendAudits(tx, entries, at);
    const invalid = { commit: "c2", errors: 2, first: "fleets/zebra.yaml:3: unknown field" };
    await noteNotification(tx, { key: "invalid", kind: "invalid_revision", at, data: invalid });
    const both = { commit: "c3", author: "kim", count: 3, gates: ["zebra", "demo", "zebra"].map(gate) };
    await noteNotification(tx, { key: "gates:both", kind: "gates_weakened", at, data: both });
    const cut = { ...both, count: 25, gates: [gate("zebra")], fleets: { zebra: 23, demo: 2 } };
    await noteNotification(tx, { key: "gates:cut", kind: "gates_weakened", at, data: cut });
    const foreign = { ...both, count: 1, gates: [gate("zebra")] };
    await noteNotification(tx, { key: "gates:foreign", kind: "gates_weakened", at, data: foreign });
    const disk = { machine: "zebra", path: "/", freeBytes: 1 };
    await noteNotification(tx, { key: "disk", kind: "disk_low", at, data: disk });
  });
