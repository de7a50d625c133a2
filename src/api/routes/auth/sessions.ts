/** Browser sessions: create from an API token, sign out, and for admins, list and revoke. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { z } from "zod";
import { failure } from "../../../domain/errors.ts";
import { uid } from "../../../domain/api-schemas/common.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import * as schemas from "../../../domain/access/session.ts";
import { appendAudit } from "../../../store/auth/audit.ts";
import { transaction, type Pool } from "../../../store/database.ts";
import {
  endSession,
  endSessionById,
  insertSession,
  listSessions,
  SESSION_MS,
  type ListedSession,
} from "../../../store/auth/sessions.ts";
import { principalOf } from "../../auth/auth.ts";
import { idTokenCipher, sessionSecretOf, setSessionCookie } from "../../auth/session-cookie.ts";
import type { Identity } from "./sign-in.ts";
import { rightsOf } from "../../../domain/access/rights.ts";

type SessionDeps = {
  pool: Pool;
  now: () => Date;
  /** Whether browsers reach the server over HTTPS. If so, the cookie is marked `Secure`. */
  secure: boolean;
  identity?: Identity | undefined;
};
type App = Parameters<FastifyPluginAsyncZod>[0];
const tags = ["system"];
/** A replayed response would contain a session cookie, and repeating these calls is harmless. */
const config = { access: "viewer", idempotency: "none" } as const;

export const sessionRoutes =
  (deps: SessionDeps): FastifyPluginAsyncZod =>
  async (app) => {
    openRoute(app, deps);
    endRoute(app, deps);
    adminRoutes(app, deps);
  };

const openRoute = (app: App, deps: SessionDeps): unknown =>
  app.route({
    method: "POST",
    url: "/session",
    config,
    schema: {
      tags,
      summary: "Create a browser session from an API token",
      description: "The session ends when the token does, or after 12 hours at most.",
      response: { ...problems, 201: schemas.openedSession },
    },
    handler: async (request, reply) => {
      const by = principalOf(request);
      const { token } = by;
      // A session must not renew itself.
      if (by.via !== "token" || token === undefined)
        throw failure("invalid_request", { message: "an API token is required to create a session" });
      const now = deps.now();
      const session = await transaction(deps.pool, async (tx) => {
        const opened = await insertSession(tx, {
          principal: by.name,
          ...rightsOf(by),
          via: "token",
          token: token.id,
          now,
          address: request.ip,
          agent: request.headers["user-agent"] ?? "",
          replaces: sessionSecretOf(request, deps.secure),
        });
        const entry = { principal: by.name, action: "session.login", object: `api/${token.name}` };
        await appendAudit(tx, { ...entry, outcome: "accepted", detail: { address: request.ip } }, now);
        return opened;
      });
      setSessionCookie(reply, session.secret, SESSION_MS / 1_000, deps.secure);
      const { principal, expiresAt } = session;
      return reply.code(201).send({ principal, ...rightsOf(session), expiresAt: expiresAt.toISOString() });
    },
  });

const endRoute = (app: App, deps: SessionDeps): unknown =>
  app.route({
    method: "DELETE",
    url: "/session",
    config,
    schema: {
      tags,
      summary: "Sign out",
      description: "Returns 200 with a URL if the session came from an OIDC provider that has a sign-out endpoint.",
      response: { ...problems, 200: schemas.signedOut, 204: z.null() },
    },
    handler: async (request, reply) => {
      const by = principalOf(request);
      const secret = sessionSecretOf(request, deps.secure);
      const idToken =
        secret === undefined
          ? undefined
          : await transaction(deps.pool, async (tx) => {
              const encrypted = await endSession(tx, secret);
              const entry = {
                principal: by.name,
                action: "session.logout",
                object: "session",
                outcome: "accepted",
              } as const;
              await appendAudit(tx, entry, deps.now());
              return encrypted && idTokenCipher(secret).open(encrypted)?.toString();
            });
      setSessionCookie(reply, "", 0, deps.secure);
      if (by.session?.via !== "oidc" || deps.identity === undefined) return reply.code(204).send(null);
      // The local session has already ended, so a provider error is only logged.
      const url = await deps.identity.provider.signOutUrl(idToken).catch((error: Error) => {
        request.log.warn({ err: error }, "failed to look up the identity provider's sign-out endpoint");
        return undefined;
      });
      if (url === undefined) return reply.code(204).send(null);
      return reply.code(200).send({ signOutUrl: url.href });
    },
  });

function adminRoutes(app: App, deps: SessionDeps): void {
  app.route({
    method: "GET",
    url: "/sessions",
    config: { access: "admin" },
    schema: { tags, summary: "List active sessions", response: { ...problems, 200: schemas.sessions } },
    handler: async (request) => {
      const mine = principalOf(request).session?.id;
      return { items: (await listSessions(deps.pool, deps.now())).map((it) => show(it, mine)) };
    },
  });
  app.route({
    method: "DELETE",
    url: "/sessions/:id",
    config: { access: "admin" },
    schema: {
      tags,
      summary: "Revoke a session",
      description: "Takes effect on the session's next request.",
      params: z.object({ id: uid }),
      response: { ...problems, 200: schemas.endedSession },
    },
    handler: async (request) => {
      const { id } = request.params;
      return transaction(deps.pool, async (tx) => {
        const ended = await endSessionById(tx, id);
        if (ended === undefined) throw failure("not_found", { what: `session ${id}` });
        const entry = { principal: principalOf(request).name, action: "session.end", object: `session/${id}` };
        await appendAudit(tx, { ...entry, outcome: "accepted", detail: { of: ended.principal } }, deps.now());
        return { id, principal: ended.principal };
      });
    },
  });
}

const show = (it: ListedSession, mine: string | undefined): z.output<typeof schemas.sessions>["items"][number] => ({
  id: it.id,
  principal: it.principal,
  ...rightsOf(it),
  via: it.via,
  token: it.token,
  address: it.address,
  agent: it.agent,
  createdAt: it.createdAt.toISOString(),
  lastSeenAt: it.lastSeenAt.toISOString(),
  expiresAt: it.expiresAt.toISOString(),
  mine: it.id === mine,
});
