/** A maintenance window as plan and rollout show it: when the next host may begin, until when, and what the clock makes of it. */
import { z } from "zod";
import { timeOrNull } from "./common.ts";

export const windowShown = z
  .object({
    open: z.boolean().describe("the window lets a host begin now; a freeze can still stop it"),
    opensAt: timeOrNull.describe("when the next host may begin; null: now, or no window is long enough"),
    closesAt: timeOrNull.describe("when that window closes"),
    says: z.string().describe("both by the clock of the policy's zone"),
    shift: z
      .string()
      .nullable()
      .describe("what a change of the clock (daylight saving) makes of this window or of one before it; null: nothing"),
    hostTakesMs: z
      .int()
      .nullable()
      .describe("with `finishInWindow`: how long a host is expected to take; it begins only if that fits"),
  })
  .nullable()
  .describe("null: hosts may begin at any time, or nothing is to begin");
