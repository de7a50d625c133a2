/** Client certificates: denied subjects, and the fleets that subjects are limited to. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { z } from "zod";
import { CHANNELS } from "../../../domain/channels.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import * as schemas from "../../../domain/access/token.ts";
import { appendAudit } from "../../../store/auth/audit.ts";
import {
  listCertificateLimits,
  removeCertificateLimit,
  setCertificateLimit,
} from "../../../store/auth/certificate-limits.ts";
import { allowCertificate, denyCertificate, listDenied } from "../../../store/auth/credentials.ts";
import { notify, transaction, type Pool } from "../../../store/database.ts";
import { principalOf, type Principal } from "../../auth/auth.ts";

type Deps = { pool: Pool; now: () => Date };
type App = Parameters<FastifyPluginAsyncZod>[0];
const config = { access: "admin" } as const;
const tags = ["tokens"];

export const certificateRoutes =
  (deps: Deps): FastifyPluginAsyncZod =>
  async (app) => {
    denialRoutes(app, deps);
    limitRoutes(app, deps);
  };

function limitRoutes(app: App, deps: Deps): void {
  app.route({
    method: "GET",
    url: "/tokens/certificate-limits",
    config,
    schema: {
      tags,
      summary: "List the fleet limits of client certificates",
      response: { ...problems, 200: schemas.certificateLimits },
    },
    handler: async () => ({
      items: (await listCertificateLimits(deps.pool)).map((it) => ({ ...it, setAt: it.setAt.toISOString() })),
    }),
  });
  app.route({
    method: "POST",
    url: "/tokens/certificate-limits",
    config,
    schema: {
      tags,
      summary: "Limit client certificates to fleets",
      description: "Replaces an earlier limit with the same `subject`. Hosts leave the fleets that it excludes.",
      body: schemas.newCertificateLimit,
      response: { ...problems, 200: schemas.certificateChanged },
    },
    handler: async (request) => {
      const by = principalOf(request);
      const { subject, fleets } = request.body;
      const limit = { subject, fleets, setBy: by.name, setAt: deps.now() };
      return change(deps, by, "tokens.limit", subject, { fleets }, (tx) => setCertificateLimit(tx, limit));
    },
  });
  app.route({
    method: "DELETE",
    url: "/tokens/certificate-limits/:subject",
    config,
    schema: {
      tags,
      summary: "Remove a fleet limit of client certificates",
      params: z.object({ subject: z.string().min(1).max(200) }),
      response: { ...problems, 200: schemas.certificateChanged },
    },
    handler: async (request) => {
      const { subject } = request.params;
      const by = principalOf(request);
      return change(deps, by, "tokens.unlimit", subject, {}, (tx) => removeCertificateLimit(tx, subject));
    },
  });
}

function denialRoutes(app: App, deps: Deps): void {
  app.route({
    method: "GET",
    url: "/tokens/certificates",
    config,
    schema: {
      tags,
      summary: "List denied client certificates",
      response: { ...problems, 200: schemas.deniedCertificates },
    },
    handler: async () => ({
      items: (await listDenied(deps.pool)).map((it) => ({ ...it, deniedAt: it.deniedAt.toISOString() })),
    }),
  });
  app.route({
    method: "POST",
    url: "/tokens/certificates",
    config,
    schema: {
      tags,
      summary: "Deny client certificates by subject",
      description: "Disconnects the agents that use them. Requires a reason.",
      body: schemas.certificateDenial,
      response: { ...problems, 200: schemas.certificateChanged },
    },
    handler: async (request) => {
      const by = principalOf(request);
      const { subject, reason } = request.body;
      const denial = { subject, reason, deniedBy: by.name, deniedAt: deps.now() };
      return change(deps, by, "tokens.deny", subject, { reason }, (tx) => denyCertificate(tx, denial));
    },
  });
  app.route({
    method: "DELETE",
    url: "/tokens/certificates/:subject",
    config,
    schema: {
      tags,
      summary: "Allow a denied certificate subject again",
      params: z.object({ subject: z.string().min(1).max(200) }),
      response: { ...problems, 200: schemas.certificateChanged },
    },
    handler: async (request) => {
      const { subject } = request.params;
      return change(deps, principalOf(request), "tokens.allow", subject, {}, (tx) => allowCertificate(tx, subject));
    },
  });
}

function change(
  { pool, now }: Deps,
  by: Principal,
  action: string,
  subject: string,
  detail: Record<string, unknown>,
  write: (tx: Parameters<typeof allowCertificate>[0]) => Promise<boolean>,
): Promise<{ subject: string; changed: boolean }> {
  return transaction(pool, async (tx) => {
    const changed = await write(tx);
    if (changed) {
      const entry = { principal: by.name, action, object: `certificate/${subject}`, outcome: "accepted" as const };
      await appendAudit(tx, { ...entry, detail }, now());
      await notify(tx, CHANNELS.credentials);
    }
    return { subject, changed };
  });
}
