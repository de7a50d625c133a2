/** API schemas for promotion from one fleet to another. */
import { z } from "zod";
import { PROMOTION_STATUSES } from "../promotion/promotion.ts";
import { timeOrNull } from "./common.ts";

export const follows = z.object({ fleet: z.string(), soakMs: z.int() }).nullable();

export const fleetPromotion = z
  .object({
    follows: follows.describe("The fleet that gets each change before this one. Null if there is none."),
    upstream: z.array(z.string()).describe("All fleets that come before this one, first to last."),
    followers: z.array(z.string()).describe("The fleets that follow this one directly."),
  })
  .describe("The fleet's place in its promotion chain.");

export const rolloutPromotion = z
  .object({
    leader: z.string().describe("The fleet that this rollout's fleet follows."),
    status: z
      .enum(PROMOTION_STATUSES)
      .describe("Every status except `promoted` and `overridden` sets the hold `promotion`."),
    reason: z.string(),
    until: timeOrNull.describe("When the soak ends. Null unless the status is `soaking`."),
    override: z
      .object({ at: z.string(), by: z.string(), reason: z.string() })
      .nullable()
      .describe("Who skipped the wait with `promote`, and why."),
  })
  .nullable()
  .describe("The result of the last promotion check. Null if the rollout needs no promotion or has not been checked.");
