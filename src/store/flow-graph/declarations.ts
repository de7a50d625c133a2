/** The drops that the applied commit declares for each fleet. */
import { declaredAllowances, freezeFlowPolicy, type FlowPolicy } from "../../domain/data-flow/gate/flow-policy.ts";
import { policyOf } from "../../domain/gitops/snapshot.ts";
import { createRecent } from "../commit/recent.ts";
import type { Db } from "../database.ts";
import { readGitopsState, readSnapshot } from "../gitops/gitops.ts";
import { gateOf } from "../../domain/gitops/kinds/data-flow.ts";

const recent = createRecent<Map<string, FlowPolicy>>();

export async function readDeclarations(pool: Db): Promise<ReadonlyMap<string, FlowPolicy>> {
  const version = String((await readGitopsState(pool)).generation);
  return recent(pool, { key: "", version, keep: 1 }, async () => {
    const [snapshot, byFleet] = [await readSnapshot(pool), new Map<string, FlowPolicy>()];
    if (snapshot === undefined) return byFleet;
    for (const fleet of snapshot.objects) {
      const spec = fleet.kind === "Fleet" ? gateOf(policyOf(snapshot, fleet).spec) : undefined;
      if (spec === undefined) continue;
      const policy = freezeFlowPolicy(spec);
      byFleet.set(fleet.name, {
        ...policy,
        allowances: [...policy.allowances, ...declaredAllowances(policy, fleet.name, [])],
      });
    }
    return byFleet;
  });
}
