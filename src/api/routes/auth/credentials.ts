/** Agent credentials: enrollment token rotation and closing. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { z } from "zod";
import { failure } from "../../../domain/errors.ts";
import { uid } from "../../../domain/api-schemas/common.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import * as schemas from "../../../domain/access/token.ts";
import { appendAudit } from "../../../store/auth/audit.ts";
import { transaction, type Pool } from "../../../store/database.ts";
import { setTokenClosed } from "../../../store/auth/token-members.ts";
import { lockAncestors, rotateEnrollmentToken } from "../../../store/auth/tokens.ts";
import { principalOf, type Principal } from "../../auth/auth.ts";
import { certificateRoutes } from "./certificates.ts";
import { hostCredentialRoutes } from "./host-credentials.ts";
import { tokenLimitRoute } from "./token-limit.ts";
import { showEnrollmentToken } from "./tokens.ts";

type Deps = { pool: Pool; now: () => Date };
type App = Parameters<FastifyPluginAsyncZod>[0];
const config = { access: "admin" } as const;
const tags = ["tokens"];

export const credentialRoutes =
  (deps: Deps): FastifyPluginAsyncZod =>
  async (app) => {
    rotationRoute(app, deps);
    await app.register(certificateRoutes(deps));
    closingRoute(app, deps, "close", "Close an enrollment token to new hosts");
    closingRoute(app, deps, "reopen", "Reopen an enrollment token to new hosts");
    await app.register(tokenLimitRoute(deps));
    await app.register(hostCredentialRoutes(deps));
  };

const closingRoute = (app: App, { pool, now }: Deps, verb: "close" | "reopen", summary: string): unknown =>
  app.route({
    method: "POST",
    url: `/tokens/enrollment/:id/${verb}`,
    config,
    schema: {
      tags,
      summary,
      description: "Enrolled hosts are not affected.",
      params: z.object({ id: uid }),
      response: { ...problems, 200: schemas.tokenChanged },
    },
    handler: (request) =>
      transaction(pool, async (tx) => {
        const { id } = request.params;
        const row = await setTokenClosed(tx, id, verb === "close" ? now() : null);
        if (row === undefined) throw failure("not_found", { what: `token ${id}` });
        const entry = { action: `tokens.${verb}`, object: `enrollment/${row.name}`, detail: { id } };
        if (row.changed)
          await appendAudit(tx, { principal: principalOf(request).name, outcome: "accepted", ...entry }, now());
        return { id, ...row };
      }),
  });

const rotationRoute = (app: App, deps: Deps): unknown =>
  app.route({
    method: "POST",
    url: "/tokens/enrollment/:id/rotate",
    config,
    schema: {
      tags,
      summary: "Rotate an enrollment token",
      description: "Creates a successor token. Agents of the old token can connect with it and keep their UIDs.",
      params: z.object({ id: uid }),
      body: schemas.rotation,
      response: { ...problems, 201: schemas.createdEnrollmentToken },
    },
    handler: async (request, reply) => {
      const created = await rotate(deps, principalOf(request), request.params.id, request.body ?? {});
      const answer = { ...showEnrollmentToken(created), token: created.token };
      return reply.code(201).header("cache-control", "no-store").send(answer);
    },
  });

function rotate(deps: Deps, by: Principal, id: string, body: NonNullable<z.output<typeof schemas.rotation>>) {
  return transaction(deps.pool, async (tx) => {
    const at = deps.now();
    const endsAt = body.endsAt === undefined ? null : new Date(body.endsAt);
    const origin = { createdBy: by.name, ancestors: await lockAncestors(tx, by.token), at };
    const created = await rotateEnrollmentToken(tx, { id, name: body.name, endsAt, ...origin });
    if (created === undefined) throw failure("not_found", { what: `token ${id}` });
    if (created === "name_taken") throw failure("already_exists", { what: `an enrollment token named ${body.name}` });
    const detail = { id, successor: created.name, successorId: created.id, endsAt: endsAt?.toISOString() ?? null };
    const entry = { action: "tokens.rotate", object: `enrollment/${created.predecessor}`, detail };
    await appendAudit(tx, { principal: by.name, outcome: "accepted", ...entry }, at);
    return created;
  });
}
