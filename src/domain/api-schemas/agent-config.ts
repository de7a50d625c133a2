/** API schemas for an agent's configuration, and for commands to an agent. */
import { z } from "zod";
import { reason, time, timeOrNull, uid } from "./common.ts";

export const agentConfig = z.object({
  uid,
  hostName: z.string(),
  sent: z
    .object({
      hash: z.string(),
      at: timeOrNull,
      yaml: z
        .string()
        .nullable()
        .describe(
          "The configuration with secrets masked; `${env:X}` references are kept. Null if it is no longer stored.",
        ),
    })
    .nullable()
    .describe("The last configuration sent to the agent."),
  effective: z
    .object({
      files: z.array(
        z.object({
          name: z.string(),
          yaml: z.string().nullable().describe("Null if the stored configuration cannot be read."),
        }),
      ),
    })
    .nullable()
    .describe(
      "The effective configuration that the agent reports. Secrets are masked, and values expanded from the environment are shown as they were sent.",
    ),
  drift: z
    .array(z.object({ path: z.string() }))
    .nullable()
    .describe("Where the effective configuration differs from the one sent. Null if there is nothing to compare."),
  diff: z
    .string()
    .nullable()
    .describe("Unified diff, limited to the keys that were sent. Defaults and the supervisor's additions are omitted."),
});

export const commandBody = z.strictObject({ reason: reason.optional() }).nullish();
export const commandAnswer = z.object({
  uid,
  hostName: z.string(),
  command: z.enum(["restart", "resync"]),
  at: time,
  configHash: z
    .string()
    .nullable()
    .describe("Hash of the configuration that a resync sent. Null if only a full status report was requested."),
});
