/** API schemas for the rollout page: compact target rows, grouped failures and the history. */
import { z } from "zod";
import { FAILURE_CLASSES, STEPS } from "../brand.ts";
import { LOG_KINDS } from "../explain/describe-log.ts";
import { MAX_GROUPS } from "../explain/group-failures.ts";
import { PHASES } from "../rollout/phases.ts";
import { attemptCode } from "./codes.ts";
import { flag, listOf, opaqueCursor, ordCursor, time, uid } from "./common.ts";

const facet = <T extends z.ZodType>(value: T) => z.array(z.object({ value, count: z.int() }));
const index = z.int().nullable();

/** One target, as a tuple with enum values encoded as indexes, so that 10,000 rows fit in one megabyte. */
const row = z
  .tuple([uid, z.string(), z.int().nullable(), z.int(), z.int(), index, index, z.int()])
  .describe(
    "`[id, host name, wave, phase, since, class, step, marks]`. Phase, class and step are indexes into " +
      "`phases`, `classes` and `steps`. Since is Unix time in milliseconds. Marks: 1 offline, 2 counts as a " +
      "failure, 3 both.",
  );

export const MARKS = { offline: 1, failure: 2 } as const;

export const shortRows = z.object({
  phases: z.array(z.enum(PHASES)),
  classes: z.array(z.enum(FAILURE_CLASSES)),
  steps: z.array(z.enum(STEPS)),
  rows: z.array(row).describe("In plan order."),
  back: z.array(z.int()).describe("Indexes of the rows whose attempt is a rollback, not an update."),
  next: z.string().nullable().describe("Cursor of the next page. Null on the last page."),
  total: z.int().describe("Number of targets in the rollout."),
  matching: z.int().describe("Number of targets that match the filters."),
  facets: z
    .object({
      phase: facet(z.enum(PHASES)),
      wave: facet(z.int().nullable()).describe("Null for targets not yet assigned to a wave."),
      class: facet(z.string()),
      step: facet(z.string()),
      offline: z.int(),
      failure: z.int(),
    })
    .describe("Number of rows per value, with the other filters applied."),
});

const waveFilter = z.union([
  z.literal("none").transform(() => null),
  z
    .string()
    .regex(/^\d{1,3}$/)
    .transform(Number),
]);
const commas = "Comma-separated list.";
export const shortQuery = z.object({
  phase: listOf(z.enum(PHASES), PHASES.length).optional().describe(commas),
  wave: listOf(waveFilter, 100).optional().describe(`Zero-based wave numbers, or \`none\`. ${commas}`),
  class: listOf(z.enum(FAILURE_CLASSES), FAILURE_CLASSES.length).optional().describe(commas),
  step: listOf(z.enum(STEPS), STEPS.length).optional().describe(commas),
  host: z.string().max(255).optional().describe("Substring of the host name."),
  offline: flag.optional(),
  failure: flag.optional().describe("Set to true for only the targets that `…/failures` counts."),
  direction: z.enum(["forward", "back"]).optional().describe("`back` selects the targets of a rollback."),
  group: z.string().max(64).optional().describe("The key of a group from `…/failures`, or `rest`."),
  cursor: ordCursor.optional(),
  limit: z.coerce.number().int().min(1).max(20_000).default(20_000),
});

const failureGroup = z.object({
  key: z.string().describe("Pass this as the `group` filter of `…/rows` to list the group's targets."),
  class: z.enum(FAILURE_CLASSES).nullable(),
  code: attemptCode.nullable(),
  message: z.string().describe("The error message without host-specific details."),
  example: z.string().describe("The full message from one host."),
  steps: z.array(z.string()).describe("The steps at which the targets failed."),
  count: z.int(),
  rolledBack: z.int().describe("Targets in this group whose host rolled back automatically."),
  regressed: z.int().describe("Targets in this group that became unhealthy after succeeding."),
  waves: z.array(z.int()),
  first: time,
  last: time,
  sample: z.array(z.object({ id: uid, host: z.string() })).describe("The first 20 hosts."),
  todo: z.string().nullable().describe("Suggested action for an operator."),
});
export const failures = z.object({
  count: z.int().describe("Total number of failures: the sum of `groups` and `rest`."),
  groups: z.array(failureGroup).describe(`Largest first. At most ${MAX_GROUPS}.`),
  rest: z.object({ groups: z.int(), count: z.int() }).nullable().describe("Failures that are not in `groups`."),
});

export const NEXT_HOSTS_LISTED = 100;
export const nextWave = z.object({
  wave: z
    .object({ k: z.int(), name: z.string() })
    .nullable()
    .describe("The first wave that has not started. Null if no further wave will start."),
  count: z.int().describe("Hosts that the wave would take if it started now."),
  offline: z.int().describe("How many of them are offline."),
  skipped: z.int().describe("Remaining targets of the rollout that cannot be offered the change."),
  hosts: z
    .array(z.object({ id: uid, host: z.string(), connected: z.boolean() }))
    .describe(`The first ${NEXT_HOSTS_LISTED} hosts, in plan order.`),
});

const logRow = z.object({
  at: time,
  kind: z.enum(LOG_KINDS),
  says: z.string().describe("The entry as one sentence."),
  by: z.string().nullable(),
  data: z.record(z.string(), z.unknown()).describe("The entry as structured data."),
});
export const rolloutLog = z.object({ items: z.array(logRow), next: z.string().nullable() });
export const logQuery = z.object({
  kinds: listOf(z.enum(LOG_KINDS), LOG_KINDS.length)
    .optional()
    .describe(`Defaults to every kind except \`host\`. ${commas}`),
  cursor: opaqueCursor.optional(),
  limit: z.coerce.number().int().min(1).max(500).default(100),
});

const versionChange = z.object({
  from: z.string().nullable().describe("Null if the hosts reported no version."),
  to: z.string(),
  hosts: z.int(),
  isDowngrade: z.boolean(),
  releaseNotesUrl: z.string().nullable().describe("Null unless the release is verified and has a known web page."),
});
const changeGroup = z.object({
  hosts: z.int(),
  examples: z
    .array(z.object({ host: z.string(), hostName: z.string() }))
    .describe("Up to 5 of the hosts. `diff` is that of the first."),
  firstConfiguration: z.boolean().describe("The hosts had no configuration from Myriarch before."),
  varies: z.boolean().describe("The changed lines differ between the hosts, in host names, UIDs or masked values."),
  diff: z.string().describe("Unified diff. A changed secret is a changed line with its value masked on both sides."),
  added: z.int(),
  removed: z.int(),
  truncated: z.boolean().describe("The diff was cut at 64 KiB, or a changed line at 2,000 characters."),
});
export const rolloutChanges = z.object({
  commit: z.string(),
  origin: z
    .object({ author: z.string(), subject: z.string() })
    .nullable()
    .describe("Author and subject of the commit. Null if the commit is no longer retained."),
  distribution: z.string().nullable(),
  isRevert: z.boolean().describe("The rollout returns hosts to the last known good state."),
  version: z.object({
    hosts: z.int().describe("Hosts whose version changes."),
    changes: z.array(versionChange).describe("The 10 most frequent."),
    other: z.int().describe("Hosts with a version change that is not listed."),
  }),
  configuration: z.object({
    hosts: z.int().describe("Hosts whose configuration changes: the sum of the groups and the three other counts."),
    groups: z.array(changeGroup).describe("Up to 20 distinct changes, most frequent first."),
    other: z.int().describe("Compared hosts whose change is not listed."),
    pending: z.int().describe("Hosts that are not compared yet. Repeat the request to continue."),
    unavailable: z
      .int()
      .describe(
        "Hosts that cannot be compared: a configuration is larger than 512 KiB or no longer stored, or the rollout " +
          "has more than 20,000 distinct pairs of configurations.",
      ),
  }),
});
export type RolloutChanges = z.output<typeof rolloutChanges>;
