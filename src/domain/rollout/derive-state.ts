/** State, reason and next of a rollout, derived from its rows in one place: no two writers can disagree. */
import type { ArtifactsNote } from "../artifact/describe-stands.ts";
import { stepOf } from "./decide.ts";
import { describeHolds, isHeld, type Holds } from "./holds.ts";
import type { ApprovalEntry } from "./check-control.ts";
import { isFinalState, type Ending, type RolloutState, type WaveState } from "./phases.ts";
import type { Approval } from "./policy.ts";

export type StateFacts = {
  kind: "change" | "catch_up";
  state: RolloutState;
  reason: string;
  holds: Holds;
  ending: Ending | null;
  prepared: boolean;
  /** Why versions can be handed to nobody now. */
  executorProblem?: string | null;
  approvals: Record<string, ApprovalEntry[]>;
  waves: readonly {
    k: number;
    name: string;
    approval: Approval;
    state: WaveState;
    askedMs: number | null;
    bakeUntilMs: number | null;
  }[];
  approvalTimeoutMs: number | null;
  /** Outside all maintenance windows: when the next one opens. Absent inside one. */
  closedUntilMs?: number | null;
  /** The same in words: why no host is begun now, and when one will be. */
  closedSays?: { why: string; opening: string };
  /** What keeps it from its artifacts, or how few copies they have. */
  note?: ArtifactsNote | null;
  /** Updated hosts that became unhealthy afterwards. */
  regressed?: number;
};
export type Derived = { state: RolloutState; reason: string; next: { what: string; atMs: number | null } | null };

export function deriveState(facts: StateFacts): Derived {
  if (isFinalState(facts.state)) return { state: facts.state, reason: facts.reason, next: null };
  const step = stepOf({ ...facts, isOutsideWindow: facts.closedUntilMs !== undefined });
  if (step.at === "rollback") return rollingBack(facts);
  if (step.at === "abort" || step.at === "supersede") return ending(facts);
  // Under a hold it may still prepare, or watch hosts in flight, but it offers nothing.
  if (isHeld(facts.holds)) return paused(facts);
  if (!facts.prepared) return preparing(facts);
  if (!("wave" in step))
    return { state: "running", reason: "every wave has ended", next: { what: "the rollout ends", atMs: null } };
  const { wave } = step;
  if (step.at === "approval") return waitingForApproval(facts, wave);
  if (wave.state === "baking")
    return {
      state: "baking",
      reason: `wave ${wave.name} bakes`,
      next: { what: `the bake of wave ${wave.name} ends`, atMs: wave.bakeUntilMs },
    };
  if (facts.closedUntilMs === undefined) return running(facts, wave.name);
  const { why = "outside all maintenance windows", opening = "the maintenance window opens" } = facts.closedSays ?? {};
  return { state: "waiting_window", reason: why, next: { what: opening, atMs: facts.closedUntilMs } };
}

function paused({ holds }: StateFacts): Derived {
  const returns = holds.no_evidence === undefined ? "" : "a host of the wave becomes healthy, or ";
  const what = `${returns}a person resumes, aborts or rolls back`;
  return { state: "paused", reason: describeHolds(holds), next: { what, atMs: null } };
}

function waitingForApproval(
  { approvalTimeoutMs, regressed = 0 }: StateFacts,
  { name, askedMs }: StateFacts["waves"][number],
): Derived {
  const atMs = approvalTimeoutMs === null || askedMs === null ? null : askedMs + approvalTimeoutMs;
  const what = `a person approves wave ${name}${atMs === null ? "" : ", or it pauses"}`;
  const warning = regressed === 0 ? "" : `; ${regressed} of the updated hosts became unhealthy`;
  return { state: "waiting_approval", reason: `wave ${name} needs an approval${warning}`, next: { what, atMs } };
}

/** It is looked at again every few seconds. */
const USABLE = { what: "a commit or the server's configuration makes the executor usable", atMs: null };

function preparing({ executorProblem = null, note = null }: StateFacts): Derived {
  if (executorProblem !== null) return { state: "preparing", reason: executorProblem, next: USABLE };
  return {
    state: "preparing",
    reason: note?.says ?? "artifacts are fetched, verified and replicated",
    next: { what: note?.next ?? "the artifacts are ready", atMs: null },
  };
}

function running({ executorProblem = null, note = null, kind }: StateFacts, wave: string): Derived {
  if (executorProblem !== null) return { state: "running", reason: executorProblem, next: USABLE };
  if (note?.lost === true)
    return {
      state: "running",
      reason: `${note.says}; hosts that need it wait, what is in flight finishes`,
      next: { what: note.next, atMs: null },
    };
  if (kind === "catch_up")
    return {
      state: "running",
      reason: "it stands by: hosts that join, return or drift are brought to the proven state",
      next: { what: "hosts report", atMs: null },
    };
  const few = note === null ? "" : `; ${note.says}`;
  return { state: "running", reason: `wave ${wave}${few}`, next: { what: "hosts report", atMs: null } };
}

function rollingBack({ holds, executorProblem = null }: StateFacts): Derived {
  if (!isHeld(holds) && executorProblem !== null)
    return { state: "rolling_back", reason: executorProblem, next: USABLE };
  return isHeld(holds)
    ? {
        state: "paused",
        reason: `rolling back; ${describeHolds(holds)}`,
        next: { what: "a person resumes or aborts", atMs: null },
      }
    : {
        state: "rolling_back",
        reason: "changed hosts return to the last known good state",
        next: { what: "hosts report", atMs: null },
      };
}

function ending({ ending, holds, state }: StateFacts): Derived {
  const shown = isHeld(holds) ? "paused" : state === "paused" ? "running" : state;
  return ending === "abort"
    ? { state: shown, reason: "it is being aborted", next: { what: "the abort ends", atMs: null } }
    : {
        state: shown,
        reason: "a newer change waits; hosts in flight finish",
        next: { what: "the last host in flight ends", atMs: null },
      };
}
