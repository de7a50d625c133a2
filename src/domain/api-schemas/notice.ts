/** API schemas for notices. */
import { z } from "zod";
import { NOTICE_KINDS, NOTICE_STATES } from "../notices.ts";
import { codedError } from "./codes.ts";
import { page, pageQuery, time, timeOrNull } from "./common.ts";

export const noticeKind = z.enum(NOTICE_KINDS);
export const noticeState = z.enum(NOTICE_STATES);
export const notice = z.object({
  id: z.string(),
  kind: noticeKind,
  state: noticeState.describe("`superseded`: replaced by a newer notice. `settled`: no longer applies."),
  at: time,
  text: z.string().describe("The current text of the notice, in one sentence."),
  settled: z.string().nullable().describe("Why the notice no longer applies."),
  distribution: z.string().nullable().describe("Set for notices about a release."),
  version: z.string().nullable(),
  expiresAt: timeOrNull.describe("Set for notices about a certificate or token."),
  fleets: z
    .array(z.object({ fleet: z.string(), version: z.string() }))
    .describe("Affected fleets, each with its desired version."),
  hosts: z
    .array(z.object({ fleet: z.string().nullable().describe("Null for unassigned collectors."), hosts: z.int() }))
    .describe("Collectors that run a revoked release."),
  supersededBy: z.string().nullable(),
  acknowledged: z.object({ at: time, by: z.string(), comment: z.string().nullable() }).nullable(),
});
const discovery = z.object({
  source: z.string().describe("The source that was checked for new releases."),
  distributions: z.array(z.string()).optional().describe("The distributions whose releases the source lists."),
  checkedAt: time,
  answeredAt: timeOrNull.describe("When the source last returned a valid response."),
  newest: z.string().nullable().describe("The newest version that the source has listed."),
  error: codedError.nullable().describe("Error of the last check."),
});
export const noticePage = page(notice).extend({
  discovery: discovery.nullable().describe("The first of `discoveries`. Null if no check has run yet."),
  discoveries: z.array(discovery).optional().describe("The last check of each source in use, failed ones first."),
});
export const noticeQuery = pageQuery.extend({
  cursor: z
    .string()
    .regex(/^\d{1,18}$/)
    .optional(),
  kind: noticeKind.optional(),
  state: noticeState.or(z.literal("all")).default("open"),
});
export const noticeParams = z.object({ id: z.string().regex(/^\d{1,18}$/, "must be a notice ID") });
export const acknowledgeBody = z.strictObject({ comment: z.string().trim().max(1_000).optional() }).nullish();
export const noticeChange = z.object({ changed: z.boolean(), notice });
