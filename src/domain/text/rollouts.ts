/** Words for rollouts that the server and its clients share. */
import { plural } from "../plural.ts";

export const HOLD_NAMES = {
  operator: "manual pause",
  threshold: "failure threshold exceeded",
  approval_timeout: "approval timed out",
  revoked: "release revoked",
  no_evidence: "missing evidence from updated hosts",
  earlier_stop: "includes a stopped change",
  data_flow: "held to protect the data flow",
  analysis: "analysis has not passed",
  no_rollback: "no rollback is possible",
  promotion: "waiting for promotion",
} as const;

/** One code stands for a missing archive and for a missing earlier configuration. */
export function noRollbackText(
  { version, ending }: { version: string | null; ending: string | null },
  { code, count }: { code: string; count: number },
): string {
  // In a rollback, that code can also mean a refused downgrade, so name no cause.
  if (ending === "rollback") return `${plural(count, "host")} could not be rolled back. Each host's page says why.`;
  const missing = `no ${version === null ? "" : "signed archive of the previous version, or no "}earlier configuration`;
  return `${plural(count, "host")} cannot be rolled back by the server: ${code === "no_way_back" ? `it has ${missing}` : code.replaceAll("_", " ")}.`;
}
