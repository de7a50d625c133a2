/** Whether the server can do its work, and what an outage means for rollouts. */
import type { Readiness } from "../../api/api-types.ts";

type Summary = { state: "ok" | "warning" | "error"; label: string; text: string };

export function summarizeReadiness({ database, temporal, noWorker, failingWorkflows }: Readiness): Summary {
  if (!database)
    return {
      state: "error",
      label: "Not ready",
      text: "The database is unreachable. Hosts stay connected, but nothing can be read or changed.",
    };
  if (!temporal)
    return {
      state: "warning",
      label: "Degraded",
      text: "Temporal is unreachable. Pause and abort still take effect. Other controls wait for Temporal.",
    };
  if (noWorker === true)
    return {
      state: "warning",
      label: "Degraded",
      text: "No worker is running, or none can use Temporal. Pause and abort still take effect. Other controls wait.",
    };
  if ((failingWorkflows ?? 0) > 0)
    return {
      state: "warning",
      label: "Degraded",
      text: "Workflows keep failing, so commits or rollouts may be stalled. Pause and abort still work.",
    };
  return { state: "ok", label: "Ready", text: "The database and Temporal are reachable." };
}
