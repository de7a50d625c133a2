/** API schemas for notifications and their deliveries. */
import { z } from "zod";
import { NOTIFICATION_KINDS } from "../notify/kinds.ts";
import { codedError, openEnum } from "./codes.ts";
import { dnsName, page, pageQuery, time, timeOrNull } from "./common.ts";

export const NOTIFICATION_STATES = ["waiting", "delivered", "failed", "nobody"] as const;

const delivery = z.object({
  target: z.string().describe("Name of the target in the server configuration."),
  type: z.string(),
  state: z.enum(["waiting", "delivered", "failed"]),
  attempts: z.int(),
  lastAt: timeOrNull.describe("Time of the last attempt."),
  nextAt: timeOrNull.describe("Time of the next attempt."),
  deliveredAt: timeOrNull,
  error: codedError.nullable().describe("Error of the last attempt. With state `delivered`, a partial failure."),
});
export const notification = z.object({
  id: z.string(),
  kind: openEnum(Object.keys(NOTIFICATION_KINDS)).describe("Stable name of the event, for example `invalid_revision`."),
  at: time,
  title: z.string().describe("One-sentence summary."),
  todo: z.string().describe("Suggested action."),
  link: z.string(),
  data: z
    .record(z.string(), z.unknown())
    .describe("Event details. For `invalid_revision`: `commit`, `errors` and `first`."),
  state: z
    .enum(NOTIFICATION_STATES)
    .describe("`failed`: delivery to a target failed permanently. `nobody`: no target is configured for this event."),
  deliveredAt: timeOrNull.describe("Null until every configured target has received the notification."),
  deliveries: z.array(delivery).describe("Empty for a caller without a global role."),
});
export const notificationPage = page(notification);
const id = z.string().regex(/^\d{1,18}$/, "must be a notification ID");
export const notificationQuery = pageQuery.extend({ cursor: id.optional(), kind: z.string().max(100).optional() });
export const notificationParams = z.object({ id });

export const notificationTargets = z.object({
  items: z.array(
    z.object({
      name: z.string(),
      type: z.enum(["webhook", "slack", "email"]),
      events: z.array(z.string()).describe("Event kinds that the target receives."),
    }),
  ),
});
export const targetParams = z.object({ name: dnsName });
export const testStarted = z.object({
  id: z.string().describe("ID of the test notification. Get it to see the delivery result."),
});
export const resendStarted = z.object({
  id: z.string(),
  targets: z.array(z.string()).describe("Targets whose failed delivery is being retried."),
});
