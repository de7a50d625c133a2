/** RFC 9457 problem details, the body of every API error response. */
import { z } from "zod";
import { ROLES } from "../access/roles.ts";
import { errorCode } from "./codes.ts";

export const problem = z.object({
  type: z.string().describe("`urn:myriarch:error:<code>`"),
  title: z.string(),
  status: z.int(),
  code: errorCode.describe("Stable error code. docs/reference/errors.md lists all codes."),
  detail: z.string().describe("Human-readable message. The wording may change."),
  instance: z.string(),
  requestId: z.string(),
  issues: z.array(z.object({ path: z.string(), message: z.string() })).optional(),
  missing: z
    .object({ role: z.enum(ROLES), scope: z.enum(["global", "fleet"]), fleet: z.string().optional() })
    .optional()
    .describe("For `forbidden`: the role that would permit the request, as a global role or on a fleet."),
  keptStop: z
    .object({ isAnnounced: z.boolean().describe("Whether other replicas can already see that a stop is kept.") })
    .optional()
    .describe("For a stop that the database has not stored: the API process repeats it, and holds updates meanwhile."),
});
export type Problem = z.output<typeof problem>;

/** An additional error response for endpoints that call another service, such as a depot or the Git repository. */
export const badGateway = { 502: problem } as const;

/** The error responses that any authenticated endpoint can return. */
export const problems = {
  400: problem,
  401: problem,
  403: problem,
  404: problem,
  409: problem,
  422: problem,
  429: problem,
  500: problem,
  503: problem,
} as const;
