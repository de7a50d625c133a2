// Your own workflow: it approves a rollout's next waiting wave if your check passes, and pauses the rollout if not.
import { proxyActivities, sleep } from "@temporalio/workflow";
import { workflowIds } from "myriarch/temporal";
import type { Activities } from "./main.js";

const { readProgress, check, control } = proxyActivities<Activities>({
  startToCloseTimeout: "1 minute",
  scheduleToCloseTimeout: "10 minutes",
});

export async function approveAfterCheck(fleet: string, n: number, checkUrl: string): Promise<string> {
  const rollout = workflowIds.rollout(fleet, n);
  // Polling slows down, so that a wait of days keeps the history small.
  for (let waitMs = 1_000; ; waitMs = Math.min(2 * waitMs, 300_000)) {
    const progress = await readProgress(rollout);
    const wave = progress?.waves.find(({ state }) => state === "waiting_approval")?.name;
    if (wave !== undefined) {
      const passed = await check(checkUrl);
      if (passed) await control(rollout, "approve", { wave });
      else await control(rollout, "pause", { reason: `the check before wave ${wave} failed` });
      return passed ? `approved ${wave}` : `paused before ${wave}`;
    }
    if (progress?.waves.every(({ state }) => state !== "pending")) return "no wave is left to approve";
    await sleep(waitMs);
  }
}
