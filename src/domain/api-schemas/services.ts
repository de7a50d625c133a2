/** The services of a fleet and of a rollout, as the API shows them. */
import { z } from "zod";
import { SERVICE_STATES } from "../data-flow/services/result.ts";
import { SIGNALS } from "../data-flow/summary.ts";

export const MAX_SHOWN_SERVICES = 500;

const rate = z.number().describe("Items per second that reach the exporters.");
const total = z.int().describe(`The number of rows, of which \`items\` has the first ${MAX_SHOWN_SERVICES}.`);

export const fleetServices = z
  .object({
    hosts: z.int().describe("Reporting hosts that count by service."),
    total,
    items: z.array(
      z.object({
        name: z.string().nullable().describe("Null for data without a name, and for services beyond a host's limits."),
        hosts: z.int(),
        traces: rate,
        metrics: rate,
        logs: rate,
      }),
    ),
  })
  .describe("The services of about the last minute, busiest first. Absent if no host counts by service.");

export const rolloutServices = z
  .object({
    message: z.string().describe("Which services the change affects, or that this is unknown."),
    lost: z.array(z.string()).describe("The services that `resume` must name in `acceptLoss`."),
    hosts: z.int().describe("The changed hosts that `items` covers: at most 100, those with trouble first."),
    total,
    items: z.array(
      z.object({
        name: z.string(),
        signal: z.enum(SIGNALS),
        state: z.enum(SERVICE_STATES),
        label: z.string().describe("The state, for people."),
        before: rate.nullable(),
        after: rate.nullable(),
        hosts: z.int().describe("The hosts whose rates were measured at the same time, and added up."),
      }),
    ),
  })
  .describe(
    "The services before and after the change, worst first. Present if a changed host counts by service, and whenever an approval or a loss of data waits for a user.",
  );
