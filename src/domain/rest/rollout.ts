/** Rollouts as the API shows them. Words and states are those of the rollout itself. */
import { z } from "zod";
import { FAILURE_CLASSES, STEPS } from "../brand.ts";
import { GROUP_KINDS } from "../explain/explain-groups.ts";
import { HOLDS } from "../rollout/holds.ts";
import { PHASES, ROLLOUT_STATES } from "../rollout/phases.ts";
import { WAITS_FOR } from "../explain/state-cause.ts";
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
  uuidList,
} from "./common.ts";
import { freeze } from "./freeze.ts";
import { windowShown } from "./window.ts";

export const CONTROL_NAMES = ["approve", "pause", "resume", "retry", "rollback", "abort"] as const;
export type ControlName = (typeof CONTROL_NAMES)[number];

const phase = z.enum(PHASES);
/** An object with each phase by name, so that clients know that every one is there. */
const perPhase = Object.fromEntries(PHASES.map((it) => [it, z.int()])) as Record<(typeof PHASES)[number], z.ZodInt>;
const counts = z.object(perPhase).describe("targets per phase of their current attempt");
const approval = z.enum(["none", "required", "two_person"]);
const hold = z.object({ at: z.string(), by: z.string(), reason: z.string() });

export const rolloutSummary = z.object({
  fleet: z.string(),
  n: z.int().describe("0 is the fleet's standing catch-up"),
  kind: z.enum(["change", "catch_up"]),
  commit: z.string(),
  distribution: z.string().nullable(),
  version: z.string().nullable().describe("null: only the configuration changes"),
  rev: z.int().describe("grows with each change; events name it, and older ones say nothing new"),
  state: z.enum(ROLLOUT_STATES),
  since: time.describe("when it came into this state"),
  reason: z.string().describe("one sentence: why this state"),
  by: z.string().nullable().describe("who or what paused or ended it; null: it went by itself"),
  waitsFor: z.enum(WAITS_FOR).describe("`time`: a window or a bake, nobody needs to act"),
  next: z
    .object({ what: z.string(), at: timeOrNull })
    .nullable()
    .describe("what happens by itself next, or whom it waits for"),
  holds: z.partialRecord(z.enum(HOLDS), hold).describe("why no new offers are opened"),
  ending: z.enum(["abort", "supersede", "rollback"]).nullable(),
  endedBy: hold.nullable().describe("who asked for abort or rollback, or what ended it, and why"),
  chosen: hold.nullable().describe("who chose its version by hand, and why; null: a commit caused it"),
  run: z.int().describe("grows when retry or rollback reopens a finished rollout"),
  wave: z.int().nullable().describe("the current wave, 0-based"),
  waveName: z.string().nullable(),
  waveCount: z.int(),
  total: z.int(),
  counts,
  createdAt: time,
  startedAt: timeOrNull,
  finishedAt: timeOrNull,
  workflowId: z.string(),
  temporalUrl: z.string().nullable(),
});

const numbers = {
  offline: z.int().describe("pending, and the host is not connected"),
  failures: z.int().describe("targets that failed, were taken back or regressed, as `…/failures` groups them"),
  counted: z.int().describe("of those that the threshold counts: since somebody resumed last"),
  regressed: z.int().describe("of the failures: ill after they had succeeded; their phase stays"),
  back: z.int().describe("of those that succeeded: on the way back, so at what they had before"),
};

const wave = z.object({
  k: z.int(),
  name: z.string(),
  approval,
  approvals: z.array(z.object({ principal: z.string(), at: z.string(), reason: z.string() })),
  bakeMs: z.int(),
  state: z.enum(["pending", "skipped", "waiting_approval", "running", "baking", "ended", "cancelled"]),
  size: z.int().nullable().describe("counted when the wave starts; null before"),
  expected: z.int().describe("targets that it has, or would take if it began now"),
  askedAt: timeOrNull.describe("an approval is waited for since"),
  approvalUntil: timeOrNull.describe("when it pauses if nobody approves; null: it waits on"),
  bakeUntil: timeOrNull,
  startedAt: timeOrNull,
  finishedAt: timeOrNull,
  counts,
  ...numbers,
  allowed: z.int().nullable().describe("failures that its threshold allows; null: it has none"),
});

const controlButton = z.object({
  name: z.enum(CONTROL_NAMES),
  allowed: z.boolean(),
  code: z.string().nullable(),
  reason: z.string().nullable().describe("why it is not possible now"),
  needsReason: z.boolean(),
  effect: z.string().describe("what it would do now, in numbers, then the rule"),
  hosts: z
    .object({ notBegun: z.int(), inFlight: z.int(), done: z.int(), noWayBack: z.int() })
    .describe("targets by how far they are; `noWayBack`: updated ones that a rollback could not bring back"),
});

const group = z.object({
  kind: z.enum(GROUP_KINDS),
  cause: z.string().describe("a class of failure or a code"),
  says: z.string(),
  count: z.int(),
  hosts: z.array(z.string()).describe("the first 20, in the order of the plan"),
  todo: z.string().nullable(),
});

export const rolloutDetail = rolloutSummary.extend({
  policy: z.string(),
  healthWaitMs: z.int(),
  onThreshold: z.enum(["pause", "abort", "rollback"]),
  window: windowShown,
  freezes: z.array(freeze).describe("the active freezes that stop its new offers"),
  ...numbers,
  allowed: z.int().nullable().describe("failures that the threshold of the rollout allows; null: it has none"),
  maxConcurrent: z.int().describe("targets of the fleet that may be in flight at once"),
  from: z
    .array(z.object({ version: z.string().nullable(), hosts: z.int() }))
    .describe("versions that its targets ran before, the most frequent first, at most 10"),
  origin: z
    .object({ author: z.string(), subject: z.string() })
    .nullable()
    .describe("of its commit; null: the commit is not kept any more"),
  inFlight: z.int().describe("from offered to the end of the health wait"),
  inFlightUntil: timeOrNull.describe("when the last of those ends at the latest; null: none, or not known"),
  waves: z.array(wave),
  controls: z.array(controlButton),
  groups: z.array(group).describe("targets that did not arrive, by cause, the worst first"),
  noWayBack: z
    .array(z.object({ code: z.string(), count: z.int(), hosts: z.array(z.string()) }))
    .describe("targets that rollback could not bring back, by the code that says why"),
});

const step = z.object({
  step: z.enum(STEPS),
  status: z.enum(["running", "done", "failed", "skipped"]),
  startNanos: z.string().describe("nanoseconds since 1970"),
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
  code: z.string().nullable(),
  error: z.string(),
  steps: z.array(step),
});
const next = z
  .object({ what: z.string(), at: timeOrNull })
  .nullable()
  .describe("what happens next by itself, and when if that is known; null: nothing does");
export const target = z.object({
  host: z.string().describe("UID of the collector"),
  hostName: z.string(),
  ord: z.int().describe("place in the plan's order"),
  wave: z.int().nullable(),
  fromVersion: z.string().nullable(),
  toVersion: z.string().nullable(),
  fromConfig: z.string().nullable(),
  toConfig: z.string().nullable(),
  wayBack: z.string().describe("`yes`, or the code that says why there is none"),
  connected: z.boolean(),
  runs: z.string().describe("version that the collector itself reports"),
  phase,
  since: time,
  why: z.string().describe("what this phase waits for, or why it ended so"),
  next,
  waitsFor: z.enum(["host", "person", "server", "nobody"]),
  todo: z.string().nullable().describe("what an operator can do about it; null: nothing is needed"),
  attempts: z.array(attempt),
});
const offer = z.object({
  attempt: z.int().nullable().describe("null: a withdrawal, which belongs to no attempt"),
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
  offers: z.array(offer).describe("all that were made to it, oldest first"),
});

export const rolloutPage = page(rolloutSummary);
export const targetPage = page(target);
export const rolloutParams = z.object({ fleet: dnsName, n: z.coerce.number().int().min(0).max(1_000_000_000) });
export const targetParams = rolloutParams.extend({
  host: z.string().min(1).max(255).describe("UID of the collector, or its host name"),
});
export const rolloutQuery = pageQuery.extend({
  fleet: dnsName.optional(),
  state: listOf(z.enum(ROLLOUT_STATES), ROLLOUT_STATES.length).optional().describe("several with commas between them"),
  kind: z.enum(["change", "catch_up"]).optional(),
  cursor: opaqueCursor.optional(),
  limit: z.coerce.number().int().min(1).max(200).default(50),
});
export const targetQuery = pageQuery.extend({
  phase: phase.optional(),
  wave: z.coerce.number().int().min(0).max(1_000).optional(),
  host: z.uuid().optional(),
  hosts: uuidList.optional().describe("UIDs with commas between them, at most 200: the rows that a page shows"),
  cursor: ordCursor.optional(),
  limit: z.coerce.number().int().min(1).max(1_000).default(200),
});
export const controlBody = z
  .strictObject({ reason: reason.optional(), wave: z.string().min(1).max(63).optional() })
  .nullish()
  .describe("reason is required for abort, rollback, and resume after a threshold or a wave without a healthy host");
export const controlAnswer = z.object({
  changed: z.boolean(),
  state: z.string(),
  message: z.string(),
  pending: z.literal(true).optional().describe("the hold stands; the workflow follows when it can"),
});
