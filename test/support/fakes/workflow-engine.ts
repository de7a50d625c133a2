/** In-memory activities for the real `rollout` and `wave` workflows. The rows survive a worker restart. */
import { Context } from "@temporalio/activity";
import { ApplicationFailure } from "@temporalio/common";
import type { RolloutActivities } from "../../../src/activities/rollout/rollouts.ts";
import { holdsText, isHeld } from "../../../src/domain/rollout/holds.ts";
import { checkControl, type ControlName, type Verdict } from "../../../src/domain/rollout/check-control.ts";
import { isFinalState } from "../../../src/domain/rollout/phases.ts";
import type { Applied } from "../../../src/store/rollout/controls.ts";
import type { RolloutView } from "../../../src/store/rollout/rollout-state.ts";
import {
  applyControl,
  createRows,
  decideViewOf,
  endRows,
  openWave,
  refresh,
  reportTo,
  rollBack,
  runWave,
  viewOf,
  type EngineWave,
  type Offer,
  type Rows,
} from "./rollout-engine.ts";

type Names =
  | "loadRollout"
  | "applyControl"
  | "openWave"
  | "openOffers"
  | "observeWave"
  | "ensureArtifacts"
  | "endRollout";
type Activities = Pick<RolloutActivities, Names>;
type Watched = Awaited<ReturnType<Activities["observeWave"]>>;
export type WorkflowEngine = {
  rows: Rows;
  offers: Offer[];
  activities: Activities;
  /** How many controls the workflow has passed to `applyControl`, including those that changed nothing. */
  asked(): number;
  report(host: string, outcome: "succeeded" | "failed"): void;
  /** Applies a control directly, as the API does once the rollout and its workflow have ended. */
  control(control: ControlName, by: string, reason: string | undefined): Verdict;
  /** Waits for a condition, and rechecks it whenever the rows change. */
  until(holds: () => boolean, orElse: () => Error): Promise<void>;
};

const HEARTBEAT_MS = 2_000;
const PATIENCE_MS = 60_000;

export function createWorkflowEngine(
  fleet: string,
  waves: readonly EngineWave[],
  hosts: number,
  cap: number,
): WorkflowEngine {
  const engine = { rows: createRows(waves, hosts), offers: [] as Offer[], asked: 0 };
  const { rows } = engine;
  const waiting = new Set<() => void>();
  const changed = (): void => {
    refresh(rows);
    for (const wake of waiting) wake();
    waiting.clear();
  };
  const nextChange = (): Promise<void> => new Promise((resolve) => waiting.add(resolve));
  const view = (): RolloutView => showRows(fleet, rows);
  const answers = new Map<string, Applied>();
  const judge = (control: ControlName, by: string, reason: string | undefined): Verdict => {
    const verdict = checkControl(viewOf(rows), { control, principal: by, reason, via: "api", reapply: true });
    if (verdict.do === "apply") applyControl(rows, control, by);
    changed();
    return verdict;
  };
  const activities: Activities = {
    loadRollout: async () => view(),
    ensureArtifacts: async () => ({ state: "ready" }),
    applyControl: async ({ control, key, principal, claimed, reason }) => {
      const applied = answers.get(key) ?? toApplied(judge(control, claimed ?? principal, reason), rows);
      answers.set(key, applied);
      engine.asked += 1;
      changed();
      return { applied, view: view() };
    },
    openWave: async ({ k }) => {
      if (!isHeld(rows.holds) && rows.ending === null) openWave(rows, k);
      changed();
      return view();
    },
    openOffers: async ({ k, direction }) => {
      const before = engine.offers.length;
      if (direction === "back") rollBack(engine, cap);
      else if (k !== null && rows.ending === null && !isFinalState(rows.state)) runWave(engine, k, cap);
      changed();
      return { opened: engine.offers.length - before, cancelled: 0 };
    },
    observeWave: async ({ k, direction, holds }) => {
      const context = Context.current();
      const beats = setInterval(() => context.heartbeat(), HEARTBEAT_MS);
      try {
        for (;;) {
          const reason = lookAt(engine, k, direction, holds, cap);
          if (reason === "done") changed();
          if (reason !== undefined) return { reason, holds: holdsText(rows.holds), counts: {} };
          await Promise.race([nextChange(), context.cancelled]);
        }
      } finally {
        clearInterval(beats);
      }
    },
    endRollout: async ({ outcome }) => {
      if (!isFinalState(rows.state)) endRows(rows, outcome);
      changed();
      return view();
    },
  };
  const ours = onlyOf(fleet);
  return {
    ...engine,
    activities: {
      loadRollout: ours(activities.loadRollout),
      ensureArtifacts: ours(activities.ensureArtifacts),
      applyControl: ours(activities.applyControl),
      openWave: ours(activities.openWave),
      openOffers: ours(activities.openOffers),
      observeWave: ours(activities.observeWave),
      endRollout: ours(activities.endRollout),
    },
    asked: () => engine.asked,
    report: (host, outcome) => {
      reportTo(rows, host, outcome);
      changed();
    },
    control: judge,
    until: async (holds, orElse) => {
      const deadline = AbortSignal.timeout(PATIENCE_MS);
      const late = new Promise<void>((resolve) => deadline.addEventListener("abort", () => resolve(), { once: true }));
      while (!holds()) {
        if (deadline.aborted) throw orElse();
        await Promise.race([nextChange(), late]);
      }
    },
  };
}

/** Leftover wave tasks of an earlier sequence can reach this worker, and must not change its rows. */
const onlyOf =
  (fleet: string) =>
  <I extends { fleet: string }, O>(work: (input: I) => Promise<O>) =>
  async (input: I): Promise<O> => {
    if (input.fleet !== fleet) throw ApplicationFailure.nonRetryable(`${input.fleet} is over`);
    return await work(input);
  };

function lookAt(
  engine: { rows: Rows; offers: Offer[] },
  k: number | null,
  direction: "forward" | "back",
  holds: string,
  cap: number,
): Watched["reason"] | undefined {
  const { rows } = engine;
  const isEnding = direction === "back" ? rows.ending !== "rollback" : rows.ending !== null;
  if (isFinalState(rows.state) || isEnding) return "ending";
  if (holdsText(rows.holds) !== holds) return "holds";
  // Find free slots on a copy, because watching must not open offers.
  const copy = { rows: structuredClone(rows), offers: [] as Offer[] };
  const isDone = direction === "back" ? rollBack(copy, cap) : k !== null && runWave(copy, k, cap);
  if (copy.offers.length > 0) return "slots_free";
  if (isDone && direction === "forward" && k !== null) runWave(engine, k, cap);
  return isDone ? "done" : undefined;
}

const toApplied = (verdict: Verdict, { state }: Rows): Applied =>
  verdict.do === "refuse"
    ? { outcome: "refused", code: verdict.code, because: verdict.because }
    : { outcome: "applied", changed: verdict.do === "apply", state, message: "", reopened: false };

function showRows(fleet: string, rows: Rows): RolloutView {
  const { state, holds, ending, approvals, waves, hosts } = structuredClone(rows);
  return {
    ...decideViewOf(rows),
    fleet,
    n: 1,
    kind: "change",
    commit: "c0ffee",
    version: "0.162.0",
    run: 1,
    state,
    reason: "",
    next: null,
    holds,
    ending,
    approvals,
    waves: waves.map(({ k, name, approval, state }) => ({ k, name, approval, state, bakeMs: 0 })),
    counts: {},
    total: hosts.length,
    control: viewOf(rows),
  };
}
