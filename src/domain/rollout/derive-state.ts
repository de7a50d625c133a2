/** Derives a rollout's state, reason and next step from its rows. It happens in one place so that writers cannot disagree. */
import type { ArtifactsNote } from "../artifact/describe-availability.ts";
import { adviseControls, oneOf } from "../explain/advise-controls.ts";
import { printableName } from "../explain/describe-headline.ts";
import { plural } from "../plural.ts";
import { describeMeasuring, mayRecover, type StartedCheck } from "./analysis/progress.ts";
import { nextOfWait, promotionWait } from "../promotion/promotion.ts";
import { allows, blockersOf, describeHolds, holdsAgainst } from "./blockers.ts";
import { stepOf } from "./decide.ts";
import { mayFlowAgain } from "../data-flow/gate/wave-flow.ts";
import { heldBy, distinctHolds, isHeld, type Holds, type Lack } from "./holds.ts";
import type { ApprovalEntry, ControlName } from "./check-control.ts";
import { controlViewOf, type ControlFacts } from "./control-view.ts";
import { describeTroubles, GRACE_MS, ROLLBACK_WAIT_MS, type HostTroubles } from "./host-watch.ts";
import { isFinalState, type Ending, type RolloutState, type WaveState } from "./phases.ts";
import type { Approval } from "./policy.ts";

export type StateFacts = {
  kind: "change" | "catch_up";
  state: RolloutState;
  reason: string;
  holds: Holds;
  ending: Ending | null;
  prepared: boolean;
  /** Why the fleet's executor cannot be used. */
  executorProblem?: string | null;
  approvals: Record<string, ApprovalEntry[]>;
  waves: readonly {
    k: number;
    name: string;
    approval: Approval;
    state: WaveState;
    askedMs: number | null;
    bakeUntilMs: number | null;
    graceSinceMs?: number | null;
    analysis?: readonly StartedCheck[] | null;
  }[];
  approvalTimeoutMs: number | null;
  /** How long a wave waits for hosts that have just gone offline before it starts. */
  startWaitMs?: number;
  /** When the next maintenance window opens. Absent while hosts may start. */
  closedUntilMs?: number | null;
  /** The text for `closedUntilMs`: why no host can start now, and when one can. */
  closedSays?: { why: string; opening: string };
  /** Why the rollout's artifacts are not ready, or that they have too few copies. */
  note?: ArtifactsNote | null;
  troubles?: HostTroubles | undefined;
  /** The offline hosts that a rollback waits for, with the first few names. */
  awaited?: { count: number; names: readonly string[] } | undefined;
  /** Needed only under a hold. If absent, the rollout is assumed to have changed no host. */
  control?: ControlFacts | undefined;
  /** Hosts that became unhealthy after their update. Needed only under the hold `no_evidence`. */
  regressed?: number | undefined;
  nowMs?: number;
};
export type Derived = { state: RolloutState; reason: string; next: { what: string; atMs: number | null } | null };

const PLAIN_REASONS = {
  running: (wave: string) => `wave ${wave} is in progress`,
  baking: (wave: string) => `wave ${wave} is baking`,
  waiting_approval: (wave: string) => `wave ${wave} needs approval`,
};

/** Whether the reason says no more than the state and the name of the wave. */
export const isPlainReason = (reason: string, wave: string | null): boolean =>
  wave !== null && Object.values(PLAIN_REASONS).some((plain) => plain(wave) === reason);

export function deriveState(facts: StateFacts): Derived {
  if (isFinalState(facts.state)) return { state: facts.state, reason: facts.reason, next: null };
  const step = stepOf({ ...facts, isOutsideWindow: facts.closedUntilMs !== undefined });
  if (step.at === "rollback") return rollingBack(facts);
  if (step.at === "abort" || step.at === "supersede") return ending(facts);
  // A held rollout may still prepare, or watch hosts in flight, but it offers nothing.
  if (isHeld(facts.holds)) return paused(facts);
  if (!facts.prepared) return preparing(facts);
  if (!("wave" in step))
    return { state: "running", reason: "all waves have ended", next: { what: "the rollout ends", atMs: null } };
  const derived = atWave(facts, step);
  return facts.troubles === undefined
    ? derived
    : { ...derived, reason: derived.reason + describeTroubles(facts.troubles) };
}

function atWave(facts: StateFacts, { at, wave }: { at: string; wave: StateFacts["waves"][number] }): Derived {
  if (at === "approval") return waitingForApproval(facts, wave);
  if (wave.graceSinceMs != null && at !== "window")
    return inGrace(
      wave,
      wave.graceSinceMs + (at === "run_wave" ? GRACE_MS : (facts.startWaitMs ?? GRACE_MS)),
      at === "run_wave",
    );
  if (wave.state === "baking")
    return {
      state: "baking",
      ...describeBake(wave, facts.nowMs),
      ...describeMeasuring(wave.name, wave.analysis ?? []),
    };
  const earlier = facts.waves.find(
    ({ state, analysis }) => state === "ended" && analysis?.some((it) => it.state === "running") === true,
  );
  const measuring = earlier && describeMeasuring(earlier.name, earlier.analysis ?? []);
  if (measuring !== undefined && facts.closedUntilMs === undefined) return { state: "running", ...measuring };
  if (at === "open_wave" && wave.state === "waiting_approval" && wave.k > 0)
    return {
      state: "running",
      reason: `wave ${wave.name} is approved`,
      next: { what: "it starts if the earlier waves still pass", atMs: null },
    };
  if (facts.closedUntilMs === undefined) return running(facts, wave.name);
  const { why = "outside all maintenance windows", opening = "the maintenance window opens" } = facts.closedSays ?? {};
  return { state: "waiting_window", reason: why, next: { what: opening, atMs: facts.closedUntilMs } };
}

function inGrace({ name, state }: StateFacts["waves"][number], atMs: number, hasStarted: boolean): Derived {
  return hasStarted
    ? {
        state: state === "baking" ? "baking" : "running",
        reason: `wave ${name} is waiting for an updated host that is healthy and connected`,
        next: { what: "the rollout continues when it has one; otherwise it pauses", atMs },
      }
    : {
        state: "running",
        reason: `wave ${name} is waiting for hosts that have just gone offline`,
        next: { what: "the wave starts when they reconnect, or else without them", atMs },
      };
}

/** A wave that has baked long enough stays open, or opens again, while a gate is undecided. */
function describeBake({ name, bakeUntilMs }: StateFacts["waves"][number], nowMs = 0): Omit<Derived, "state"> {
  return bakeUntilMs !== null && bakeUntilMs <= nowMs
    ? {
        reason: `wave ${name} has baked, and waits for the checks of the updated hosts`,
        next: { what: "the rollout continues if they pass", atMs: null },
      }
    : { reason: PLAIN_REASONS.baking(name), next: { what: `wave ${name} finishes baking`, atMs: bakeUntilMs } };
}

const VERBS: Partial<Record<ControlName, string>> = {
  retry: "retries",
  resume: "resumes",
  abort: "aborts",
  rollback: "rolls back",
};

function operatorActs(facts: StateFacts): string {
  const view = controlViewOf(facts, facts.waves, facts.control ?? { updated: 0, unsuccessful: 0, newest: true });
  const unrevokes = facts.holds.revoked === undefined || facts.ending === "rollback" ? [] : ["unrevokes the release"];
  return `an operator ${oneOf([...unrevokes, ...adviseControls(view).flatMap((control) => VERBS[control] ?? [])])}`;
}

/** What ends the hold `no_evidence` without an operator. */
const RECOVERIES: Record<Lack, string> = {
  connection: "the updated hosts reconnect, or ",
  health: "an updated host becomes healthy and connected, or ",
  hosts: "a host connects, or ",
  update: "",
  attrition: "",
};

const FLOW_RECOVERIES = new Map<string | undefined, string>([
  ["undrained", "the queue drains, or "],
  ["queued_data", "the queue drains, or "],
  ["adoption", "Git keeps these components for the host, or "],
  ["queue_full", "the queue takes the lines, or "],
  ["closed_endpoint", "the next fleet receives at the new endpoint, or "],
]);

function paused(facts: StateFacts): Derived {
  const { kind, holds, waves } = facts;
  const lifts =
    holds.no_rollback === undefined ? FLOW_RECOVERIES.get(holds.data_flow?.flow) : "the archive arrives, or ";
  const drains = (heldBy(holds).length === 1 && lifts) || "";
  if (kind === "catch_up") {
    const newHosts = allows(blockersOf({ kind, holds }), "first_config")
      ? "; new hosts still get a known good state"
      : "";
    return {
      state: "paused",
      reason: describeHolds(holds),
      next: { what: `${drains}${operatorActs(facts)}${newHosts}`, atMs: null },
    };
  }
  const wait = promotionWait(holds);
  if (wait !== undefined) return { state: "paused", reason: describeHolds(holds), next: nextOfWait(wait) };
  const returns = holds.no_evidence === undefined ? "" : RECOVERIES[holds.no_evidence.lacks ?? "health"];
  const flows = mayFlowAgain(holds.data_flow?.flow) ? "the updated hosts deliver data as before, or " : "";
  const measures = holds.analysis !== undefined && waves.some(({ analysis }) => mayRecover(analysis ?? []));
  const recoveries = `${returns}${drains}${flows}${measures ? "a measurement is conclusive, or " : ""}`;
  const needsOperator = holds.threshold !== undefined || holds.earlier_stop !== undefined;
  const what = `${needsOperator ? "" : recoveries}${operatorActs(facts)}`;
  return { state: "paused", reason: describeHolds(distinctHolds(holds, facts.regressed)), next: { what, atMs: null } };
}

function waitingForApproval(
  { approvalTimeoutMs }: StateFacts,
  { name, askedMs }: StateFacts["waves"][number],
): Derived {
  const atMs = approvalTimeoutMs === null || askedMs === null ? null : askedMs + approvalTimeoutMs;
  const what = `an operator approves wave ${name}${atMs === null ? "" : "; otherwise the rollout pauses"}`;
  return { state: "waiting_approval", reason: PLAIN_REASONS.waiting_approval(name), next: { what, atMs } };
}

/** The executor is checked again every few seconds. */
const USABLE = {
  what: "the rollout continues once the executor is fixed in Git or in the server configuration",
  atMs: null,
};

function preparing({ executorProblem = null, note = null }: StateFacts): Derived {
  if (executorProblem !== null) return { state: "preparing", reason: executorProblem, next: USABLE };
  return {
    state: "preparing",
    // Without a note, no artifact is known to be missing. A change of the configuration needs none.
    reason: note?.says ?? "checking that the change is ready for the hosts",
    next: { what: note?.next ?? "the rollout starts after that check", atMs: null },
  };
}

function running({ executorProblem = null, note = null, kind }: StateFacts, wave: string): Derived {
  if (executorProblem !== null) return { state: "running", reason: executorProblem, next: USABLE };
  if (note?.lost === true)
    return {
      state: "running",
      reason: `${note.says}; hosts that need the archive wait, and hosts in progress finish`,
      next: { what: note.next, atMs: null },
    };
  if (kind === "catch_up")
    return {
      state: "running",
      reason: "watching for new, reconnected and drifted hosts, which get the last known good state",
      next: { what: "any such host is updated automatically", atMs: null },
    };
  const few = note === null ? "" : `; ${note.says}`;
  return {
    state: "running",
    reason: PLAIN_REASONS.running(wave) + few,
    next: { what: "hosts report their progress", atMs: null },
  };
}

function rollingBack({ executorProblem = null, ...facts }: StateFacts): Derived {
  const holds = holdsAgainst(facts, "rollback");
  if (!isHeld(holds) && executorProblem !== null)
    return { state: "rolling_back", reason: executorProblem, next: USABLE };
  return isHeld(holds)
    ? {
        state: "paused",
        reason: `rollback stopped: ${describeHolds(holds)}`,
        next: { what: operatorActs(facts), atMs: null },
      }
    : {
        state: "rolling_back",
        reason: `returning updated hosts to the last known good state${describeAwaited(facts.awaited)}`,
        next: {
          what: `hosts report their progress; offline hosts are awaited for at most ${ROLLBACK_WAIT_MS / 60_000} minutes`,
          atMs: null,
        },
      };
}

function describeAwaited(awaited: StateFacts["awaited"]): string {
  if (awaited === undefined) return "";
  const names = [...awaited.names.map(printableName), ...(awaited.count > awaited.names.length ? ["and others"] : [])];
  return `; waiting for ${plural(awaited.count, "offline host")}: ${names.join(", ")}`;
}

function ending({ ending, holds, state }: StateFacts): Derived {
  const shown = isHeld(holds) ? "paused" : state === "paused" ? "running" : state;
  return ending === "abort"
    ? { state: shown, reason: "the rollout is being aborted", next: { what: "the abort completes", atMs: null } }
    : {
        state: shown,
        reason: "a newer change is waiting for the hosts in progress to finish",
        next: { what: "the last host in progress finishes", atMs: null },
      };
}
