/** Schemas of fleet roles, for the API and the server's configuration. */
import { z } from "zod";
import { ROLES } from "./roles.ts";

export const fleetPatterns = z
  .array(z.string().regex(/^[a-z0-9*][a-z0-9*-]{0,62}$/, "must be a fleet name, or a pattern such as web-*"))
  .min(1, "must name at least one fleet")
  .max(100);

export const fleetRole = z.strictObject({ role: z.enum(ROLES), fleets: fleetPatterns });

export const rightsFields = {
  role: z.enum(ROLES).describe("The global role, unless `fleetsOnly` is set."),
  fleetRoles: z
    .array(z.object({ role: z.enum(ROLES), fleets: z.array(z.string()) }))
    .exactOptional()
    .describe("Roles for the fleets with these names or patterns."),
  fleetsOnly: z
    .boolean()
    .exactOptional()
    .describe(
      "True if there is no global role. `role` is then `viewer`, and applies only to the fleets of `fleetRoles`.",
    ),
};
