/** A wave's analysis checks as the API shows them. */
import { z } from "zod";
import { time, timeOrNull } from "./common.ts";

const measurement = z.object({
  at: time,
  outcome: z.enum(["passed", "failed", "inconclusive"]),
  value: z.number().nullable().describe("The value of the worst series. Null if the measurement is inconclusive."),
  message: z.string(),
});

export const analysisCheck = z.object({
  name: z.string(),
  provider: z.string(),
  query: z.string().describe("As in the policy, with its variables."),
  condition: z.string(),
  intervalMs: z.int(),
  count: z.int().describe("Conclusive measurements that the check needs."),
  failureLimit: z.int(),
  state: z
    .enum(["pending", "running", "inconclusive", "passed", "failed", "overridden", "cancelled"])
    .describe("`overridden`: an operator resumed past the check. `cancelled`: the wave ended before the check did."),
  passed: z.int(),
  failed: z.int(),
  nextAt: timeOrNull.describe("When the next measurement is due."),
  measurements: z.array(measurement).describe("The last 10, oldest first."),
});
