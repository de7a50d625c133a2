/** The rounds that the workflows of an idle installation run. They are too rare to wait for. */
import type { Client } from "@temporalio/client";
import { FULL_PASS_MS } from "../src/domain/rollout/plan/plan-scope.ts";
import { poke, WORKFLOW_IDS } from "../src/temporal/messages.ts";

const ROUNDS_PER_DAY = {
  // `sweeps` cannot be woken, so its hourly round counts as one of the planner, which is larger.
  [WORKFLOW_IDS.reconcile]: 86_400_000 / FULL_PASS_MS + 24,
  [WORKFLOW_IDS.artifactRetention]: 24,
  [WORKFLOW_IDS.historyRetention]: 24,
  [WORKFLOW_IDS.artifactReplication]: 4,
  [WORKFLOW_IDS.gitSync]: 4,
  [WORKFLOW_IDS.releaseDiscovery]: 4,
  [WORKFLOW_IDS.noticeWatch]: 4,
};

/** Triggers one round of each workflow, and returns how much a day of them adds to a counter. */
export async function sumDailyRounds(
  client: Client,
  countWhenQuiet: () => Promise<number>,
  unit: string,
): Promise<number> {
  let [counted, daily] = [await countWhenQuiet(), 0];
  for (const [workflowId, rounds] of Object.entries(ROUNDS_PER_DAY)) {
    await client.workflow.getHandle(workflowId).signal(poke, { cause: "bench" });
    const before = counted;
    counted = await countWhenQuiet();
    console.log(`${workflowId}: ${counted - before} ${unit}, ${rounds} times a day.`);
    daily += (counted - before) * rounds;
  }
  return daily;
}
