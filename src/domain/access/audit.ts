/** The audit log as the API shows it. */
import { z } from "zod";
import { errorCode } from "../api-schemas/codes.ts";
import { page, time } from "../api-schemas/common.ts";

const auditRow = z.object({
  seq: z.string(),
  at: time,
  principal: z.string(),
  token: z
    .object({ id: z.string(), name: z.string() })
    .nullable()
    .describe("The API token that acted, also through a session. Null without one, and in entries up to release 0.3."),
  claimed: z.string().nullable().describe("The sender named in a raw Temporal signal. Not authenticated."),
  action: z.string(),
  object: z.string(),
  outcome: z.enum(["accepted", "refused"]),
  code: errorCode.nullable(),
  detail: z.record(z.string(), z.unknown()),
});
export const auditPage = page(auditRow);

export const auditVerdict = z.object({
  ok: z.boolean(),
  rows: z.int().describe("Number of entries whose hash was verified."),
  head: z.object({ seq: z.string(), hash: z.string() }).nullable(),
  pruned: z
    .object({
      rows: z.int().describe("Number of deleted entries, estimated from the number of the oldest remaining one."),
      until: time.describe("Time of the oldest remaining entry. A given head also verifies this time."),
    })
    .optional()
    .describe(
      "Set if an intact chain has lost its oldest entries. `ok` is false unless `database.keepAuditFor` or `database.auditPrunedUntil` explains that.",
    ),
  firstBad: z
    .object({ seq: z.string().nullable(), because: z.enum(["changed", "missing_before", "head_not_found"]) })
    .nullable(),
});
