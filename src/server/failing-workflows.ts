/**
 * A history that the code of this release does not fit (one release back) ends its workflow instead of blocking it: rollouts
 * and catch-ups are started again from their rows by the planner, singletons by every worker (docs/adr/0012).
 */
import type { WorkerOptions } from "@temporalio/worker";

export const FAILS_WORKFLOW: NonNullable<WorkerOptions["workflowFailureErrorTypes"]> = { "*": ["NondeterminismError"] };
