/** Changes the fleets that an enrollment token is limited to. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { z } from "zod";
import { fleetPatterns } from "../../../domain/access/fleet-roles.ts";
import { tokenChanged } from "../../../domain/access/token.ts";
import { uid } from "../../../domain/api-schemas/common.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import { failure } from "../../../domain/errors.ts";
import { appendAudit } from "../../../store/auth/audit.ts";
import { setTokenFleets } from "../../../store/auth/token-members.ts";
import { transaction, type Pool } from "../../../store/database.ts";
import { principalOf } from "../../auth/auth.ts";

type Deps = { pool: Pool; now: () => Date };

export const tokenLimitRoute =
  ({ pool, now }: Deps): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "POST",
      url: "/tokens/enrollment/:id/limit",
      config: { access: "admin" },
      schema: {
        tags: ["tokens"],
        summary: "Limit an enrollment token to fleets",
        description: "Replaces the token's limit. Its hosts leave other fleets, and keep running.",
        params: z.object({ id: uid }),
        body: z.strictObject({ fleets: fleetPatterns }),
        response: { ...problems, 200: tokenChanged },
      },
      handler: (request) =>
        transaction(pool, async (tx) => {
          const [{ id }, { fleets }] = [request.params, request.body];
          const row = await setTokenFleets(tx, id, fleets);
          if (row === undefined) throw failure("not_found", { what: `token ${id}` });
          if (row.watchOnly) throw failure("invalid_request", { message: "a watch-only token cannot have fleets" });
          const entry = { action: "tokens.limit", object: `enrollment/${row.name}`, detail: { id, fleets } };
          if (row.changed)
            await appendAudit(tx, { principal: principalOf(request).name, outcome: "accepted", ...entry }, now());
          return { id, name: row.name, changed: row.changed };
        }),
    });
  };
