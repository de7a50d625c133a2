/** The state of the legacy rollout and catch-up workflows. Every message marks it as stale, and the loop then reloads it. */
import { patched, setHandler } from "@temporalio/workflow";
import type { Loaded } from "../../activities/rollout/read-story.ts";
import { checkGates, refresh, supersede } from "../../temporal/messages.ts";
import { handleControls, type Controlled } from "../controls.ts";
import { brief } from "../rollout-activities.ts";
import { show } from "../show.ts";

export type View = Loaded;
/** `stale` is true if the rows may have changed since `view` was read. */
export type WorkflowState = Controlled & { stale: boolean };

export function createWorkflowState(fleet: string, n: number): WorkflowState {
  const markStale = (): void => void (workflow.stale = true);
  const workflow: WorkflowState = {
    fleet,
    n,
    view: null,
    stale: true,
    signals: 0,
    isFlooded: false,
    ref: { fleet, n },
    afterControl: (view) => {
      workflow.view = view;
      markStale();
    },
  };
  const isOrdered = patched("ordered-signals");
  for (const signal of [refresh, supersede]) setHandler(signal as typeof refresh, markStale);
  setHandler(checkGates, markStale);
  handleControls(workflow, { isOrdered, auditsUnknown: () => patched("audit-unknown-signals") });
  return workflow;
}

export async function currentView(workflow: WorkflowState): Promise<View> {
  while (workflow.stale || workflow.view === null) {
    workflow.stale = false;
    workflow.view = await brief.loadRollout.executeWithOptions({ summary: "read the rollout" }, [workflow.ref]);
  }
  show(workflow.view);
  return workflow.view;
}
