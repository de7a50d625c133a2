/**
 * A history that this release cannot replay (after a downgrade) fails its workflow instead of blocking it. The planner
 * restarts rollouts and catch-ups from the database, and the workers restart singletons (docs/adr/0012).
 */
import type { WorkerOptions } from "@temporalio/worker";

export const FAILS_WORKFLOW: NonNullable<WorkerOptions["workflowFailureErrorTypes"]> = { "*": ["NondeterminismError"] };
