/** Freezes over REST. */
import { z } from "zod";
import { dnsName, reason, time, timeOrNull } from "./common.ts";

export const freeze = z.object({
  fleets: z.array(z.string()).nullable().describe("null: every fleet, including those created later"),
  active: z.boolean().describe("false: a period of a policy that has not started"),
  reason: z.string(),
  by: z.string().nullable().describe("who set it; null for a period of a policy"),
  policy: z.string().nullable().describe("the RolloutPolicy that schedules it; null when a person set it"),
  since: time,
  until: timeOrNull.describe("null: until someone lifts it"),
  lift: z.string().describe("how to end it"),
});
export const freezeList = z.object({ items: z.array(freeze) });

const fleet = dnsName.optional().describe("omit it for the freeze of all fleets");
export const freezeBody = z.strictObject({
  fleet,
  reason: reason.min(1),
  until: z.iso.datetime({ offset: true }).optional().describe("omit it to freeze until someone lifts the freeze"),
});
export const freezeSet = z.object({ changed: z.boolean().describe("false: this freeze already existed"), freeze });

export const liftBody = z.strictObject({ fleet, reason: reason.optional() });
export const freezesLifted = z.object({
  changed: z.boolean(),
  lifted: z.array(freeze),
  remaining: z.array(freeze).describe("active freezes that still apply to the fleet, or without `fleet` to any fleet"),
});
