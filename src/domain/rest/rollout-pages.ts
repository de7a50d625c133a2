/** Targets as short rows, failures in groups, and the log of a rollout: what its page shows beside the rollout itself. */
import { z } from "zod";
import { FAILURE_CLASSES, STEPS } from "../brand.ts";
import { LOG_KINDS } from "../explain/describe-log.ts";
import { MAX_GROUPS } from "../explain/group-failures.ts";
import { PHASES } from "../rollout/phases.ts";
import { flag, listOf, opaqueCursor, ordCursor, time } from "./common.ts";

const facet = <T extends z.ZodType>(value: T) => z.array(z.object({ value, count: z.int() }));
const index = z.int().nullable();

/** One target. A tuple, and words by their number: ten thousand of them are below one megabyte. */
const row = z
  .tuple([z.uuid(), z.string(), z.int().nullable(), z.int(), z.int(), index, index, z.int()])
  .describe(
    "[id, host name, wave, phase, since, class, step, marks]: phase, class and step count into `phases`, `classes` and " +
      "`steps`; since is in milliseconds since 1970; marks: 1 offline, 2 counts as a failure, 3 both",
  );

export const MARKS = { offline: 1, failure: 2 } as const;

export const shortRows = z.object({
  phases: z.array(z.enum(PHASES)),
  classes: z.array(z.enum(FAILURE_CLASSES)),
  steps: z.array(z.enum(STEPS)),
  rows: z.array(row).describe("in the order of the plan"),
  next: z.string().nullable().describe("cursor of the next page; null at the end"),
  total: z.int().describe("targets of the rollout"),
  matching: z.int().describe("of those that fit the filters"),
  facets: z
    .object({
      phase: facet(z.enum(PHASES)),
      wave: facet(z.int().nullable()).describe("null: in no wave yet"),
      class: facet(z.string()),
      step: facet(z.string()),
      offline: z.int(),
      failure: z.int(),
    })
    .describe("how many rows each value has under the other filters"),
});

const waveFilter = z.union([
  z.literal("none").transform(() => null),
  z
    .string()
    .regex(/^\d{1,3}$/)
    .transform(Number),
]);
const commas = "several with commas between them";
export const shortQuery = z.object({
  phase: listOf(z.enum(PHASES), PHASES.length).optional().describe(commas),
  wave: listOf(waveFilter, 100).optional().describe(`0-based, or none; ${commas}`),
  class: listOf(z.enum(FAILURE_CLASSES), FAILURE_CLASSES.length).optional().describe(commas),
  step: listOf(z.enum(STEPS), STEPS.length).optional().describe(commas),
  host: z.string().max(255).optional().describe("part of the host name"),
  offline: flag.optional(),
  failure: flag.optional().describe("true: what `…/failures` counts"),
  group: z.string().max(64).optional().describe("key of a group of `…/failures`, or rest"),
  cursor: ordCursor.optional(),
  limit: z.coerce.number().int().min(1).max(20_000).default(20_000),
});

const failureGroup = z.object({
  key: z.string().describe("the filter `group` of `…/rows` finds its targets"),
  class: z.enum(FAILURE_CLASSES).nullable(),
  code: z.string().nullable(),
  message: z.string().describe("without what differs from host to host"),
  example: z.string().describe("as one host said it"),
  steps: z.array(z.string()).describe("where they failed"),
  count: z.int(),
  rolledBack: z.int().describe("of those: taken back by the host itself"),
  regressed: z.int().describe("of those: ill after they had succeeded"),
  waves: z.array(z.int()),
  first: time,
  last: time,
  sample: z.array(z.object({ id: z.uuid(), host: z.string() })).describe("the first, at most 20"),
  todo: z.string().nullable().describe("what an operator can do about it"),
});
export const failures = z.object({
  count: z.int().describe("of all; groups and rest add up to it"),
  groups: z.array(failureGroup).describe(`the largest first, at most ${MAX_GROUPS}`),
  rest: z.object({ groups: z.int(), count: z.int() }).nullable().describe("what the groups do not name"),
});

const logRow = z.object({
  at: time,
  kind: z.enum(LOG_KINDS),
  says: z.string().describe("one sentence"),
  by: z.string().nullable(),
  data: z.record(z.string(), z.unknown()).describe("the same in parts"),
});
export const rolloutLog = z.object({ items: z.array(logRow), next: z.string().nullable() });
export const logQuery = z.object({
  kinds: listOf(z.enum(LOG_KINDS), LOG_KINDS.length).optional().describe(`without it all but host; ${commas}`),
  cursor: opaqueCursor.optional(),
  limit: z.coerce.number().int().min(1).max(500).default(100),
});
