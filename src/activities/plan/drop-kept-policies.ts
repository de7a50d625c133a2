/** Gives fleets without an unfinished change the policy that is in Git. */
import type { Snapshot } from "../../domain/gitops/snapshot.ts";
import { transaction } from "../../store/database.ts";
import { readGitopsState } from "../../store/gitops/gitops.ts";
import { readKeptPolicies, saveKeptPolicies } from "../../store/gitops/kept-policies.ts";
import { addMarks } from "../../store/plan/plan-marks.ts";
import type { RolloutDeps } from "../rollout/rollout-deps.ts";

/** It has its own transaction, because applying a commit locks the sync state before any fleet. */
export async function dropKeptPolicies(
  { pool, now }: Pick<RolloutDeps, "pool" | "now">,
  snapshot: Snapshot,
  fleets: ReadonlySet<string>,
): Promise<void> {
  if (fleets.size === 0) return;
  await transaction(pool, async (tx) => {
    // A newer commit may have changed these fleets again.
    if ((await readGitopsState(tx, true)).generation !== snapshot.generation) return;
    const left = [...(await readKeptPolicies(tx, snapshot.commit))].filter(([fleet]) => !fleets.has(fleet));
    await saveKeptPolicies(tx, snapshot, new Map(left), now());
    // The next plan updates their catch-ups.
    await addMarks(
      tx,
      [...fleets].map((key) => ({ kind: "fleet", key, isUrgent: true })),
    );
  });
}
