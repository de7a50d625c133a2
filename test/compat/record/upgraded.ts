/** Records the histories that the previous release began and this one continued. They have the patches of both. */
import { recordHistory } from "../../../src/demo/tour/record.ts";
import { startInstallation } from "../support/installation.ts";
import { HISTORIES, withClosers } from "./recording.ts";

/** Workflow IDs by file name in `test/histories`. */
const UPGRADED = {
  "reconcile-upgraded": "reconcile",
  "git-sync-upgraded": "git-sync",
  "artifact-replication-upgraded": "artifact-replication",
  "rollout-upgraded": "rollout/paused/2",
  "wave-upgraded": "rollout/paused/2/wave/0",
};

export const recordUpgradedHistories = (previous: string): Promise<void> =>
  withClosers(async (onEnd) => {
    const startedAt = new Date();
    const { workflow } = (await startInstallation(previous, onEnd)).temporal;
    const runs = new Map<string, string>();
    for await (const { workflowId, runId, startTime, closeTime } of workflow.list())
      if (startTime < startedAt && (closeTime ?? startedAt) >= startedAt) runs.set(workflowId, runId);
    await workflow.getHandle("rollout/paused/2").signal("resume", { by: "recorder", reason: "recorded" });
    await workflow.getHandle("rollout/paused/2").result();
    for (const [name, id] of Object.entries(UPGRADED))
      await recordHistory(HISTORIES, name, await workflow.getHandle(id, runs.get(id)).fetchHistory());
    await recordHistory(HISTORIES, "rollout-continued", await workflow.getHandle("rollout/paused/2").fetchHistory());
  });
