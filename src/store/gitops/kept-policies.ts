/** The stricter policies that fleets keep under a snapshot. */
import type { RolloutPolicy } from "../../domain/gitops/kinds.ts";
import { findObject, type Snapshot } from "../../domain/gitops/snapshot.ts";
import { appliedSpec, type KeptPolicies, type KeptPolicy } from "../../domain/risks/kept-policies.ts";
import type { Db } from "../database.ts";
import { savePolicyFreezes } from "../freeze/policy-freezes.ts";
import { jsonb } from "../jsonb.ts";
import { readSnapshot } from "./gitops.ts";

export async function readKeptPolicies(db: Db, commit: string | null): Promise<KeptPolicies> {
  const { rows } = await db.query<{ kept: Record<string, KeptPolicy> }>(
    "select kept_policies as kept from snapshots where commit = $1",
    [commit],
  );
  return new Map(Object.entries(rows[0]?.kept ?? {}));
}

/** The settings that a `retry` reads again: those that the fleet keeps, or else those of the named policy in Git. */
export async function readCurrentSpec(
  db: Db,
  fleet: string,
  policy: string,
): Promise<RolloutPolicy["spec"] | undefined> {
  const snapshot = await readSnapshot(db);
  if (snapshot === undefined) return undefined;
  const [object, kept] = [findObject(snapshot, "Fleet", fleet), await readKeptPolicies(db, snapshot.commit)];
  return object !== undefined && kept.has(fleet)
    ? appliedSpec(snapshot, object, kept)
    : findObject(snapshot, "RolloutPolicy", policy)?.spec;
}

/** For the applied snapshot. The caller has locked the sync state. */
export async function saveKeptPolicies(tx: Db, snapshot: Snapshot, kept: KeptPolicies, at: Date): Promise<void> {
  await tx.query("update snapshots set kept_policies = $2 where commit = $1 and kept_policies <> $2", [
    snapshot.commit,
    jsonb(Object.fromEntries(kept)),
  ]);
  await savePolicyFreezes(tx, snapshot, kept, at);
}
