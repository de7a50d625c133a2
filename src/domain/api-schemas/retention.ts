/** API schemas for release pins and retention. */
import { z } from "zod";
import { reason, time, timeOrNull } from "./common.ts";

export const pinBody = z
  .strictObject({
    reason: reason.optional(),
    until: z.iso.datetime({ offset: true }).optional().describe("Omit to keep the release until it is unpinned."),
  })
  .nullish();
export const unpinBody = z.strictObject({ reason: reason.optional() }).nullish();
export const pinAnswer = z.object({
  distribution: z.string(),
  version: z.string(),
  pinned: z.boolean(),
  changed: z.boolean(),
  until: timeOrNull,
  archives: z.int().describe("Number of the release's archives stored on depots. 0 if there is nothing to keep yet."),
});

const pin = z.object({ by: z.string(), reason: z.string(), at: time, until: timeOrNull });
export const retentionItem = z.object({
  distribution: z.string(),
  version: z.string(),
  archives: z.int(),
  bytes: z.number(),
  decision: z.enum(["keep", "wait", "delete"]),
  says: z.string(),
  needs: z
    .array(z.object({ kind: z.string(), what: z.string() }))
    .describe("Everything that needs the release. Empty if it is unused."),
  unneededSince: timeOrNull,
  until: timeOrNull.describe("For `wait`: the earliest time of removal."),
  pin: pin.nullable().describe("The release's pin, even if it has expired."),
});
export const retentionList = z.object({
  keepForMs: z.int(),
  at: time,
  generation: z.number(),
  items: z.array(retentionItem).describe("Every release stored on depots."),
});
