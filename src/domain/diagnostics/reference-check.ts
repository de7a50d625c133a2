/** Decides whether a configuration that adds references may be sent to a host. */
import type { Intent } from "../rollout/blockers.ts";
import { asWritten, filesOf, stateOf, unresolvedOf, type AddedReferences, type ReferenceState } from "./references.ts";
import type { ReferenceReport } from "./wire.ts";

/** Reverts and rollbacks skip the reference check. */
export const isChecked = (direction: string, intent: Intent): boolean =>
  direction === "forward" && intent !== "revert" && intent !== "rollback";

export type ReferenceFacts = AddedReferences & {
  /** True for a container that serves nothing until it has its first configuration. */
  isNewContainer: boolean;
  /** The updater's latest report, which includes its answer. */
  report: ReferenceReport | null;
  /** The check that was requested for this offer. */
  request: { ageMs: number; isAnswered: boolean } | null;
};
export type ReferenceDecision =
  | { do: "send" }
  | { do: "ask" | "wait"; forMs: number }
  | { do: "refuse"; cause: string };

const ANSWER_MS = 10_000;
const NEW_CONTAINER_ANSWER_MS = 750;
const MAX_NAMED = 10;
const NOTES: Partial<Record<ReferenceState, string>> = {
  needs_reload: " (set, but not reloaded)",
  empty: " (empty)",
  unreadable: " (not readable by the collector's account)",
};

export function decideReferences(facts: ReferenceFacts): ReferenceDecision {
  const { added, report, request } = facts;
  // A file can disappear at any time, but the environment of a process stays.
  if (filesOf(added).length === 0 && added.every((it) => stateOf(it, report) === "resolved")) return { do: "send" };
  const limitMs = facts.isNewContainer ? NEW_CONTAINER_ANSWER_MS : ANSWER_MS;
  if (request === null) return { do: "ask", forMs: limitMs };
  if (!request.isAnswered && request.ageMs < limitMs) return { do: "wait", forMs: limitMs - request.ageMs };
  const names = unresolvedOf(facts, report).map((it) => asWritten(it) + (NOTES[stateOf(it, report)] ?? ""));
  if (names.length === 0) return { do: "send" };
  const more = names.length > MAX_NAMED ? ` and ${names.length - MAX_NAMED} more` : "";
  const list = names.slice(0, MAX_NAMED).join(", ") + more;
  return { do: "refuse", cause: `the host cannot resolve ${list}, so the configuration was not sent` };
}

/** Whether to offer a refused configuration again. A restarted updater does not report a file until an offer asks for it. */
export const isWorthRetrying = (references: readonly string[], report: ReferenceReport): boolean =>
  references.every((it) => {
    const state = stateOf(it, report);
    return state === "resolved" || (state === "unknown" && it.startsWith("file:") && report.variables !== null);
  });
