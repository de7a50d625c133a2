/** Finds a revision's risks and the policies that its fleets keep, and reports its weakened gates when it is applied. */
import type { Objects } from "../../domain/gitops/snapshot.ts";
import type { PlanRisks } from "../../domain/api-schemas/plan.ts";
import { findRisks, mayHaveRisks } from "../../domain/risks/find-risks.ts";
import { keepPolicies, type KeptPolicies } from "../../domain/risks/kept-policies.ts";
import type { AuditEntry } from "../../store/auth/audit.ts";
import type { Db } from "../../store/database.ts";
import { readPlanAgents, type PlanAgent } from "../../store/fleet/desired-state.ts";
import { readKeptPolicies } from "../../store/gitops/kept-policies.ts";
import { noteNotification } from "../../store/notify/notifications.ts";
import { readFormerFleets } from "../../store/plan/former-fleets.ts";

/** Call it while `before` is the newest stored snapshot. */
export async function readRisks(
  db: Db,
  before: Objects,
  after: Objects,
  now: Date,
  known?: readonly PlanAgent[],
): Promise<PlanRisks> {
  if (!mayHaveRisks(before, after)) return { moves: [], gates: [] };
  const agents = known ?? (await readPlanAgents(db));
  return findRisks({ before, after, agents, ...(await readFormerFleets(db, before)), nowMs: now.getTime() });
}

type Revision = Objects & { commit: string | null };

/** The policies that fleets keep once `after` replaces `before`, which is applied. */
export async function findKeptPolicies(
  db: Db,
  before: Revision,
  after: Revision,
  now: Date,
  known?: readonly PlanAgent[],
): Promise<KeptPolicies> {
  const kept = await readKeptPolicies(db, before.commit);
  if (kept.size === 0 && !mayHaveRisks(before, after)) return kept;
  const agents = known ?? (await readPlanAgents(db));
  return keepPolicies({ before, kept, after, commit: after.commit, agents, nowMs: now.getTime() });
}

const MAX_NOTIFIED = 20;

/** Notifies in the transaction that applies the revision, and returns the audit entries. */
export async function reportWeakenedGates(
  tx: Db,
  before: Objects,
  revision: Objects & { commit: string; author: string; generation: number },
  at: Date,
): Promise<AuditEntry[]> {
  const { commit, author, generation } = revision;
  const { gates } = await readRisks(tx, before, revision, at);
  if (gates.length === 0) return [];
  // One notification, however many fleets share the policy.
  const all = gates.flatMap(({ fleet, changes }) => changes.map((change) => ({ fleet, ...change })));
  const fleets = Object.fromEntries(
    Array.from(
      Map.groupBy(all, ({ fleet }) => fleet),
      ([fleet, own]) => [fleet, own.length],
    ),
  );
  const data = { commit, author, fleets, count: all.length, gates: all.slice(0, MAX_NOTIFIED) };
  await noteNotification(tx, { key: `gates_weakened:${commit}:${generation}`, kind: "gates_weakened", at, data });
  return gates.map(({ fleet, changes, ...route }) => ({
    principal: "system",
    action: "fleet.gates_weakened",
    object: `fleet/${fleet}`,
    outcome: "accepted",
    detail: {
      commit,
      author,
      ...route,
      gates: [...new Set(changes.map(({ gate }) => gate))],
      message: changes.map(({ message }) => message).join("; "),
    },
  }));
}
