/**
 * A signal takes effect only when the rollout's workflow has handled it. After a worker's restart, or under load, a wave
 * can be ready to offer first. So offers wait until that workflow has nothing left to handle.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { isGrpcServiceError } from "@temporalio/client";
import { ApplicationFailure, ApplicationFailureCategory } from "@temporalio/common";
import type { RolloutName } from "../../store/rollout/rollout-name.ts";
import { applyLostStops } from "./lost-stops.ts";
import type { RolloutDeps } from "./rollout-deps.ts";

type Deps = Pick<RolloutDeps, "pool" | "client" | "now">;

/** A longer wait would occupy an activity slot that the control itself may need. */
const WAITS_MS = [10, 20, 40, 80, 160, 320];

/** Also true if Temporal does not answer, because the sender of a signal may still reach it. */
export async function mayHaveUnhandledSignal(deps: Deps, name: RolloutName): Promise<boolean> {
  try {
    const { raw } = (await applyLostStops(deps, name)) ?? {};
    const isApplying = raw?.pendingActivities?.some(({ activityType }) => activityType?.name === "applyControl");
    return raw?.pendingWorkflowTask != null || isApplying === true;
  } catch (error) {
    if (error instanceof Error && isGrpcServiceError(error.cause)) return true;
    throw error;
  }
}

/** Waits briefly, and then fails the activity so that Temporal retries it. */
export async function awaitHandledSignals(deps: Deps, name: RolloutName): Promise<void> {
  for (const waitMs of WAITS_MS) {
    if (!(await mayHaveUnhandledSignal(deps, name))) return;
    await sleep(waitMs);
  }
  throw ApplicationFailure.create({
    type: "signals_pending",
    message: "offers wait until the rollout's workflow has handled its signals",
    category: ApplicationFailureCategory.BENIGN,
    nextRetryDelay: "500ms",
  });
}
