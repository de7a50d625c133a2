/** API schemas for rollouts, waves, targets and controls. */
import { z } from "zod";
import { siblingFleets } from "./commit.ts";
import { FAILURE_CLASSES, STEPS } from "../brand.ts";
import { GROUP_KINDS } from "../explain/explain-groups.ts";
import { SUBSTATES } from "../explain/rollout-status.ts";
import { WAVE_OUTCOMES } from "../explain/wave-outcome.ts";
import { WAITS } from "../rollout/admission/admit.ts";
import { HOLDS } from "../rollout/holds.ts";
import { PHASES, ROLLOUT_STATES } from "../rollout/phases.ts";
import { WAITS_FOR } from "../explain/state-cause.ts";
import { analysisCheck } from "./analysis.ts";
import { attemptCause, attemptCode, errorCode, openEnum, targetCode } from "./codes.ts";
import {
  dnsName,
  listOf,
  opaqueCursor,
  ordCursor,
  page,
  pageQuery,
  reason,
  time,
  timeOrNull,
  uid,
  uuidList,
} from "./common.ts";
import { queueLoss, rolloutDelivery } from "./delivery.ts";
import { freeze } from "./freeze.ts";
import { rolloutPromotion } from "./promotion.ts";
import { forecastResults, targetFlow, waveFlow } from "./rollout-flow.ts";
import { windowShown } from "./window.ts";
import { unresolvedReferences } from "./diagnostics.ts";
import { rolloutServices } from "./services.ts";
import { MAX_ACCEPTED } from "../rollout/read-control-request.ts";
import { openProblem } from "./status.ts";

export const CONTROL_NAMES = [
  "approve",
  "pause",
  "resume",
  "retry",
  "rollback",
  "abort",
  "promote",
  "skip-window",
] as const;
export type ControlName = (typeof CONTROL_NAMES)[number];

const phase = z.enum(PHASES);
/** One required property per phase, so that generated clients know that every phase is present. */
const perPhase = Object.fromEntries(PHASES.map((it) => [it, z.int()])) as Record<(typeof PHASES)[number], z.ZodInt>;
const counts = z.object(perPhase).describe("Number of targets per phase of their current attempt.");
const back = z.int().describe("Succeeded targets whose attempt was a rollback, so they are in their previous state.");
const regressed = z
  .int()
  .describe("Failures in which a target became unhealthy after succeeding. Its phase does not change.");
const unconfirmed = z
  .int()
  .describe("Succeeded targets whose data flow the gate has not confirmed, or has found faulty.");
const hosts = z
  .object({
    succeeded: z.int().describe("Updated, without those that were restored or became unhealthy since."),
    restored: z.int().describe("Returned by a rollback."),
    inProgress: z.int(),
    failed: z.int(),
    pending: z.int(),
    cancelled: z.int(),
    reverted: z.int().describe("The part of `failed` that is back in its previous state."),
    regressed: z.int().describe("The part of `failed` that became unhealthy after its update."),
    unconfirmed: z.int().describe("The part of `succeeded` whose data flow is in doubt. It is shown apart."),
  })
  .describe("Targets by outcome, as the CLI and the web UI show them. Each is in exactly one of the first six counts.");
const approval = z.enum(["none", "required", "two_person"]);
const hold = z.object({ at: z.string(), by: z.string(), reason: z.string() });
const partOf = z
  .enum(HOLDS)
  .exactOptional()
  .describe("Another hold of the rollout that has the same cause. Show only that one.");

export const rolloutSummary = z.object({
  fleet: z.string(),
  n: z.int().describe("Rollout number. 0 is the fleet's permanent catch-up."),
  kind: z.enum(["change", "catch_up"]),
  commit: z.string(),
  distribution: z.string().nullable(),
  version: z.string().nullable().describe("Null if only the configuration changes."),
  rev: z.int().describe("Increases with every change. Events carry the same number, so clients can ignore older ones."),
  state: z.enum(ROLLOUT_STATES),
  substate: z.enum(SUBSTATES).nullable().describe("Qualifies a state that would otherwise mislead."),
  since: time.describe("When the rollout entered this state."),
  reason: z.string().describe("One sentence that explains the state."),
  by: z
    .string()
    .nullable()
    .describe("Who or what paused or ended the rollout. Null if the state changed automatically."),
  waitsFor: z
    .enum(WAITS_FOR)
    .describe("What the rollout is waiting for. `time`: a maintenance window, bake time or soak; no action is needed."),
  isReasonPlain: z.boolean().exactOptional().describe("True if `reason` only repeats the state and the wave."),
  waitCode: openEnum(Object.keys(WAITS))
    .exactOptional()
    .describe(
      "Why a running rollout makes no offer: the most frequent wait of its hosts. `restore_check`: hosts are compared with the database after an outage.",
    ),
  todo: z.string().exactOptional().describe("What a user can do about that wait."),
  next: z
    .object({ what: z.string(), at: timeOrNull })
    .nullable()
    .describe("The next automatic step, or the action that the rollout is waiting for."),
  holds: z.partialRecord(z.enum(HOLDS), hold.extend({ partOf })).describe("The reasons why no new offers are made."),
  ending: z.enum(["abort", "supersede", "rollback"]).nullable(),
  endedBy: hold.nullable().describe("Who or what aborted, rolled back or ended the rollout, and why."),
  chosen: hold.nullable().describe("Who chose the version, and why. Null if a commit caused the rollout."),
  run: z.int().describe("Increases when a retry or rollback reopens a finished rollout."),
  wave: z.int().nullable().describe("The current wave, zero-based."),
  waveName: z.string().nullable(),
  waveCount: z.int(),
  total: z.int(),
  hosts,
  counts,
  back,
  regressed,
  unconfirmed,
  notRolledBack: z
    .int()
    .describe(
      "Hosts whose rollback or revert failed or was cancelled, and that have not returned or been deleted since. While there are any, a finished rollback has the state `failed`. A revert can be `succeeded` in spite of them.",
    ),
  createdAt: time,
  startedAt: timeOrNull,
  finishedAt: timeOrNull,
  workflowId: z.string(),
  temporalUrl: z.string().nullable(),
});

const numbers = {
  offline: z.int().describe("Pending targets whose host is offline."),
  failures: z.int().describe("Targets that failed, were reverted or regressed. `…/failures` groups them."),
  counted: z.int().describe("Failures that count toward the threshold: those since the last resume."),
  regressed,
  unconfirmed,
  back,
};

const wave = z.object({
  k: z.int(),
  name: z.string(),
  approval,
  approvals: z.array(z.object({ principal: z.string(), at: z.string(), reason: z.string() })),
  bakeMs: z.int(),
  state: z.enum(["pending", "skipped", "waiting_approval", "running", "baking", "ended", "cancelled"]),
  outcome: z
    .enum(WAVE_OUTCOMES)
    .exactOptional()
    .describe(
      "Only for the state `ended`. `partial`: some hosts failed or are not confirmed. `failed`: hosts failed, and none succeeded. `unproven`: none failed or succeeded. `rollback`: a rollback covers its hosts.",
    ),
  isBaked: z
    .boolean()
    .exactOptional()
    .describe("Whether the whole bake time has passed. Absent if `bakeMs` is 0, or if that is no longer known."),
  size: z.int().nullable().describe("Number of targets, fixed when the wave starts. Null until then."),
  expected: z
    .int()
    .describe(
      "Number of targets that the wave has. Before it starts, an estimate that includes hosts that cannot be updated; `…/next-wave` has the exact number.",
    ),
  askedAt: timeOrNull.describe("When approval was requested."),
  approvalUntil: timeOrNull.describe(
    "When the rollout pauses if the wave is not approved. Null if there is no timeout.",
  ),
  bakeUntil: timeOrNull,
  startedAt: timeOrNull,
  finishedAt: timeOrNull,
  hosts,
  counts,
  ...numbers,
  allowed: z.int().nullable().describe("Failures that the wave's threshold allows. Null if it has no threshold."),
  analysis: z.array(analysisCheck).exactOptional().describe("Absent if the wave has no analysis checks."),
  dataFlow: waveFlow.exactOptional(),
});

const controlButton = z.object({
  name: z.enum(CONTROL_NAMES),
  allowed: z.boolean(),
  code: errorCode.nullable(),
  reason: z.string().nullable().describe("Why the control is not available now."),
  needsReason: z.boolean(),
  needsReapply: z
    .literal(true)
    .exactOptional()
    .describe(
      "For retry and resume: the rollout has a change that was rolled back, so the request must have `reapply`.",
    ),
  effect: z.string().describe("What the control would do now: the affected hosts, then the general rule."),
  hosts: z
    .object({ notBegun: z.int(), inFlight: z.int(), done: z.int(), noWayBack: z.int() })
    .describe("Targets by progress. `noWayBack`: updated targets that cannot be rolled back."),
});

const group = z.object({
  kind: z.enum(GROUP_KINDS),
  cause: attemptCause.describe("A failure class or an error code."),
  says: z.string(),
  count: z.int(),
  hosts: z.array(z.string()).describe("The first 20 hosts, in plan order."),
  todo: z.string().nullable(),
});

export const rolloutDetail = rolloutSummary.extend({
  policy: z.string(),
  healthWaitMs: z.int(),
  onThreshold: z.enum(["pause", "abort", "rollback"]),
  updatedOffline: z
    .int()
    .exactOptional()
    .describe("Updated hosts that are offline now. Absent once the rollout is ending."),
  queueLoss: queueLoss
    .exactOptional()
    .describe("Present if a change, revert or rollback restarted a collector that had undelivered data in memory."),
  delivery: rolloutDelivery
    .exactOptional()
    .describe(
      "Whether the updated hosts deliver data now. Absent if no host is updated, after a later rollout has started, and while a wave runs with over 1,000 updated hosts.",
    ),
  checksDataFlow: z.boolean().describe("False if the rollout runs without the data flow gate."),
  forecasts: forecastResults.exactOptional(),
  services: rolloutServices.exactOptional(),
  warnings: z
    .array(z.string())
    .exactOptional()
    .describe(
      "The `data_loss_trap` warnings of the processors that the change adds or edits. Present only at an approval or a loss of data.",
    ),
  approvalWarnings: z
    .array(z.string())
    .exactOptional()
    .describe(
      "What an approver must know besides `delivery`, including `warnings`. Present while a wave waits for approval.",
    ),
  keptGates: z
    .string()
    .exactOptional()
    .describe("Why the rollout is stricter than its policy in Git: a commit weakened that together with a change."),
  window: windowShown,
  windowSkip: hold
    .exactOptional()
    .describe("Who let the rollout ignore its maintenance windows, and why. `window` is null then."),
  promotion: rolloutPromotion,
  freezes: z.array(freeze).describe("Active freezes that stop this rollout's new offers."),
  ...numbers,
  allowed: z.int().nullable().describe("Failures that the rollout's threshold allows. Null if it has no threshold."),
  maxConcurrent: z.int().describe("Maximum number of the fleet's targets that can be in progress at once."),
  from: z
    .array(z.object({ version: z.string().nullable(), hosts: z.int() }))
    .describe("Versions that the targets ran before, most frequent first. At most 10."),
  origin: z
    .object({ author: z.string(), subject: z.string() })
    .nullable()
    .describe("Author and subject of the commit. Null if the commit is no longer retained."),
  inFlight: z.int().describe("Targets in progress, from the offer to the end of the health wait."),
  inFlightUntil: timeOrNull.describe(
    "The latest deadline of the targets in progress. Null if there are none or it is unknown.",
  ),
  waves: z.array(wave),
  controls: z.array(controlButton),
  problems: z
    .array(openProblem)
    .exactOptional()
    .describe("The open problems that stop this rollout, or began with it."),
  advice: z
    .object({
      controls: z.array(z.enum(CONTROL_NAMES)).describe("Recommended controls, if the rollout waits for an operator."),
      primary: z
        .enum(CONTROL_NAMES)
        .nullable()
        .describe("The control that the state calls for. Null if there is none, or if none can help."),
    })
    .describe("Controls to use now. The rollout accepts each of them."),
  groups: z.array(group).describe("Targets that did not reach the desired state, grouped by cause, most severe first."),
  unresolvedReferences,
  noWayBack: z
    .array(z.object({ code: targetCode, count: z.int(), hosts: z.array(z.string()) }))
    .describe("Targets that cannot be rolled back, grouped by error code."),
});

const step = z.object({
  step: z.enum(STEPS),
  status: z.enum(["running", "done", "failed", "skipped"]),
  startNanos: z.string().describe("Unix time in nanoseconds."),
  statusNanos: z.string(),
  error: z.string(),
});
export const attempt = z.object({
  attempt: z.int(),
  direction: z.enum(["forward", "back"]),
  wave: z.int().nullable(),
  phase,
  since: time,
  deadlineAt: timeOrNull,
  notBefore: timeOrNull,
  offeredAt: timeOrNull,
  finishedAt: timeOrNull,
  failureClass: z.enum(FAILURE_CLASSES).nullable(),
  code: attemptCode.nullable(),
  error: z.string(),
  steps: z.array(step),
});
const next = z
  .object({ what: z.string(), at: timeOrNull })
  .nullable()
  .describe("The next automatic step and its time, if known. Null if none is pending.");
export const target = z.object({
  host: z.string().describe("Collector UID."),
  hostName: z.string(),
  ord: z.int().describe("Position in the plan."),
  wave: z.int().nullable(),
  fromVersion: z.string().nullable(),
  toVersion: z.string().nullable(),
  fromConfig: z.string().nullable(),
  toConfig: z.string().nullable(),
  wayBack: z.string().describe("`yes` if the target can be rolled back, otherwise the code of the reason."),
  connected: z.boolean(),
  runs: z.string().describe("The version that the collector reports."),
  phase,
  since: time,
  why: z.string().describe("What this phase is waiting for, or why the attempt ended this way."),
  next,
  waitsFor: z.enum(["host", "person", "server", "nobody"]),
  todo: z.string().nullable().describe("Suggested action for an operator. Null if none is needed."),
  waitCode: openEnum(Object.keys(WAITS))
    .exactOptional()
    .describe("Why the host gets no offer now, as a code. Later releases may add codes."),
  dataFlow: targetFlow.exactOptional(),
  attempts: z.array(attempt),
});
const offer = z.object({
  attempt: z.int().nullable().describe("Null for a withdrawal, which belongs to no attempt."),
  kind: z.enum(["package", "config", "withdraw"]),
  direction: z.enum(["forward", "back", "take_back", "withdraw"]),
  version: z.string().nullable(),
  config: z.string().nullable(),
  openedAt: time,
  sentAt: timeOrNull,
  closedAt: timeOrNull,
  closeReason: z.string().nullable(),
});
export const targetDetail = target.extend({
  offers: z.array(offer).describe("All offers made to the target, oldest first."),
});

export const rolloutPage = page(rolloutSummary);
export const targetPage = page(target);
export const rolloutParams = z.object({ fleet: dnsName, n: z.coerce.number().int().min(0).max(1_000_000_000) });
export const targetParams = rolloutParams.extend({
  host: z.string().min(1).max(255).describe("Collector UID or host name."),
});
export const rolloutQuery = pageQuery.extend({
  fleet: dnsName.optional(),
  state: listOf(z.enum(ROLLOUT_STATES), ROLLOUT_STATES.length).optional().describe("Comma-separated list."),
  kind: z.enum(["change", "catch_up"]).optional(),
  cursor: opaqueCursor.optional(),
  limit: z.coerce.number().int().min(1).max(200).default(50),
});
export const targetQuery = pageQuery.extend({
  phase: phase.optional(),
  wave: z.coerce.number().int().min(0).max(1_000).optional(),
  host: uid.optional(),
  hosts: uuidList.optional().describe("Comma-separated collector UIDs. At most 200."),
  cursor: ordCursor.optional(),
  limit: z.coerce.number().int().min(1).max(1_000).default(200),
});
export const controlBody = z
  .strictObject({
    reason: reason.optional(),
    wave: z.string().min(1).max(63).optional(),
    acceptLoss: z
      .array(z.string().min(1).max(1_000))
      .max(MAX_ACCEPTED)
      .optional()
      .describe("For resume: the services whose loss is intended. It must have all of the rollout's `services.lost`."),
    reapply: z
      .boolean()
      .optional()
      .describe(
        "For retry and resume: roll a change out again, although it was rolled back. Needs a `reason`. Without it, they are refused, except that retry repeats a rollback that has failed on some hosts.",
      ),
  })
  .nullish()
  .describe(
    "`reason` is required for abort, rollback, promote and skip-window, with `reapply`, and for a resume that overrides a failure threshold or a gate.",
  );
export const controlAnswer = z.object({
  changed: z.boolean(),
  state: openEnum(ROLLOUT_STATES),
  message: z.string(),
  pending: z
    .literal(true)
    .optional()
    .describe("Set if new offers are already stopped but the workflow has not yet processed the control."),
  waiting: z
    .string()
    .exactOptional()
    .describe(
      "Set if the control is recorded, but cannot move hosts yet. Says what it waits for. Never set for pause and abort.",
    ),
  siblings: siblingFleets,
});
