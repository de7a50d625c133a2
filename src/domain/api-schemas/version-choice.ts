/** API schemas for version choices: allowed, chosen and dropped versions. */
import { z } from "zod";
import { withoutV } from "../updater/version.ts";
import { dnsName, reason, time } from "./common.ts";

export const frame = z.object({
  range: z.string().nullable().describe("Allowed range in npm syntax, excluding pre-releases. Null if `list` is used."),
  list: z.array(z.string()).nullable(),
  default: z.string().describe("The desired version while no choice has been made."),
});
const chosen = z.object({
  version: z.string(),
  by: z.string(),
  at: time,
  reason: z.string(),
  defaultThen: z
    .string()
    .describe("The default in Git when the choice was made. The choice stays if that default changes."),
});
export const versionChoice = z.object({
  frame: frame.nullable().describe("The versions that Git allows. Null if Git sets a fixed version or none."),
  chosen: chosen.nullable().describe("The version chosen by a user. Null if the version in Git applies."),
  dropped: z
    .object({
      version: z.string(),
      by: z.string(),
      at: time,
      reason: z.string(),
      because: z.string().describe("Why Git no longer allows the choice."),
      commit: z.string(),
      droppedAt: time,
      chosenFor: z
        .string()
        .describe("The fleet for which the choice was made. Differs from the current name after a rename."),
    })
    .nullable()
    .describe("The last choice, if a commit dropped it and no new choice has been made."),
});

export const choiceParams = z.object({ name: dnsName });
export const chooseBody = z.strictObject({
  version: z
    .string()
    .regex(/^v?\d+\.\d+\.\d+(-[0-9A-Za-z.-]+)?$/, "must be a version, such as 0.162.0")
    .transform(withoutV),
  reason: reason.optional().describe("Required."),
});
/** The body is optional here, so that a DELETE without one gets the error for a missing reason. */
export const unchooseBody = z.strictObject({ reason: reason.optional() }).nullish().describe("`reason` is required.");
export const choiceChange = z.object({
  fleet: z.string(),
  changed: z.boolean(),
  version: z.string().describe("The fleet's desired version after this request."),
  gitVersion: z.string().describe("The version that applies without a choice."),
  choice: chosen.nullable(),
  woken: z
    .boolean()
    .describe(
      "False if the planner could not be notified. It picks up the change when Temporal and a worker are available.",
    ),
});

export const choosable = z.object({
  version: z.string(),
  isDefault: z.boolean(),
  isChosen: z.boolean(),
  platforms: z.array(z.string()).describe("Platforms with a verified, stored archive. Others are fetched on demand."),
  hosts: z.int().describe("Number of the fleet's collectors that report this version."),
  revoked: z
    .object({ at: z.string(), by: z.string(), reason: z.string() })
    .nullable()
    .describe("Set if the version is revoked and cannot be chosen."),
});
export const choosableList = versionChoice.extend({
  fleet: z.string(),
  says: z.string().describe("One sentence that describes the allowed versions."),
  items: z
    .array(choosable)
    .describe("Known versions, newest first. A range also allows versions that the server has not seen yet."),
});
