/** API schemas for a host's references and logs. */
import { z } from "zod";
import { REFERENCE_STATES } from "../diagnostics/references.ts";
import { LIMITS, LOG_SOURCES } from "../diagnostics/wire.ts";
import { time, timeOrNull } from "./common.ts";

const reference = z.string().describe("For example, `${env:OTLP_TOKEN}`.");

const unresolvedReference = z.object({
  reference,
  count: z.int(),
  hosts: z.array(z.object({ host: z.string(), hostName: z.string() })).describe("The first 100."),
});
export type UnresolvedReference = z.output<typeof unresolvedReference>;

export const unresolvedReferences = z
  .array(unresolvedReference)
  .exactOptional()
  .describe(
    "Up to 20 references that the change adds and that pending hosts lacked in their last report. Absent if none are known.",
  );

export const hostReferences = z.object({
  hostName: z.string(),
  items: z.array(
    z.object({
      reference,
      state: z
        .enum(REFERENCE_STATES)
        .describe("From the updater's last report. `needs_reload`: set, but the supervisor started without it."),
      applied: z.boolean().describe("False if only the desired configuration uses it."),
    }),
  ),
});
export type HostReferences = z.output<typeof hostReferences>;

export const logsQuery = z.object({
  lines: z.coerce.number().int().min(1).max(LIMITS.lines).default(100),
  source: z.enum(LOG_SOURCES).optional(),
});

const lines = z
  .array(z.object({ source: z.enum(LOG_SOURCES), at: timeOrNull.describe("By the host's clock."), text: z.string() }))
  .describe("Redacted on the host. Oldest first.");

export const hostLogs = z.object({
  hostName: z.string(),
  lines,
  warnings: z.array(z.string()).describe("Logs that the updater could not read."),
});
export type HostLogs = z.output<typeof hostLogs>;

export const failureLogs = z.object({
  items: z
    .array(z.object({ fleet: z.string(), n: z.int(), attempt: z.int(), error: z.string(), keptAt: time, lines }))
    .describe("The last five failed attempts that have lines, newest first."),
});
export type FailureLogs = z.output<typeof failureLogs>;

export const reloadResult = z.object({
  hostName: z.string(),
  problem: z.string().nullable().describe("Why the collector is not healthy after the restart. Null if it is."),
});
export type ReloadResult = z.output<typeof reloadResult>;
