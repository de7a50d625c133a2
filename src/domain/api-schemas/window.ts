/** API schema for the maintenance window of a plan or rollout. */
import { z } from "zod";
import { timeOrNull } from "./common.ts";

export const windowShown = z
  .object({
    open: z.boolean().describe("True if the window allows a host to start now. A freeze can still prevent it."),
    opensAt: timeOrNull.describe(
      "When the next host can start. Null if it can start now, or if no window is long enough.",
    ),
    closesAt: timeOrNull.describe("When that window closes."),
    says: z.string().describe("The opening and closing times in the policy's time zone."),
    shift: z
      .string()
      .nullable()
      .describe("How a daylight saving change affects this window or an earlier one. Null if it has no effect."),
    hostTakesMs: z
      .int()
      .nullable()
      .describe(
        "With `finishInWindow`: the expected duration per host. A host starts only if it can finish in the window.",
      ),
  })
  .nullable()
  .describe("The maintenance window. Null if hosts can start at any time or no host is left to start.");
