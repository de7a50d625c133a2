/** API schemas for the hosts that a fleet has lost. */
import { z } from "zod";
import { LOSS_CAUSES } from "../fleet/loss-causes.ts";
import { time } from "./common.ts";

const loss = z.object({
  cause: z
    .enum(LOSS_CAUSES)
    .describe(
      "`commit`: a change in Git. `removed`, `renamed`: one that also removed the fleet. `conflict`: two collectors claim one host name. `host`: another change outside Git, such as other attributes.",
    ),
  hosts: z.int(),
  hostNames: z.array(z.string()).describe("The first five."),
  to: z
    .array(z.object({ fleet: z.string().nullable(), hosts: z.int() }))
    .describe("Where the hosts went. `fleet` is null for those that became unassigned."),
  firstAt: time,
  lastAt: time,
  commit: z.string().nullable().describe("Set only if this one commit is the cause."),
  author: z.string().nullable().describe("The author of `commit`."),
  range: z
    .object({ from: z.string(), to: z.string() })
    .nullable()
    .describe(
      "Set instead of `commit` if another commit can be the cause: the applied commits before and after the loss.",
    ),
  message: z.string(),
  todo: z.string(),
});

export const lostHosts = z.object({
  hosts: z.int().describe("Hosts that have left and not returned."),
  message: z.string(),
  shownUntil: time,
  losses: z.array(loss).describe("By cause, the largest first. At most 10."),
});
