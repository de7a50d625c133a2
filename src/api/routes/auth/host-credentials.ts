/** Finds and revokes the credential of one host. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { z } from "zod";
import { failure } from "../../../domain/errors.ts";
import * as schemas from "../../../domain/access/token.ts";
import { uid } from "../../../domain/api-schemas/common.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import { appendAudit } from "../../../store/auth/audit.ts";
import {
  findHostCredentials,
  revokeHostCredential,
  type HostCredentialRow,
} from "../../../store/auth/host-credentials.ts";
import { transaction, type Db, type Pool } from "../../../store/database.ts";
import { principalOf } from "../../auth/auth.ts";
import { visibleFleets } from "../../auth/authorize.ts";
import { isWithin, type FleetLimit } from "../../../domain/fleet/fleet-patterns.ts";
import { readCredentialFleets } from "../../../store/auth/fleet-limit.ts";

type Deps = { pool: Pool; now: () => Date };
const tags = ["tokens"];

export const hostCredentialRoutes =
  (deps: Deps): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "GET",
      url: "/host-credentials",
      schema: {
        tags,
        summary: "Find a host's credentials",
        description: "Includes those of deleted hosts. A host that uses a shared token or a certificate has none.",
        querystring: schemas.hostCredentialQuery,
        response: { ...problems, 200: schemas.hostCredentials },
      },
      handler: async (request) => ({ items: await find(deps.pool, request.query.host, visibleFleets(request)) }),
    });
    app.route({
      method: "POST",
      url: "/host-credentials/:id/revoke",
      schema: {
        tags,
        summary: "Revoke a host's credential",
        description: "Disconnects the host's supervisor and updater. Its collector keeps running.",
        params: z.object({ id: uid }),
        body: schemas.hostRevocation,
        response: { ...problems, 200: schemas.revokedHost },
      },
      handler: (request) =>
        revoke(deps, request.params.id.toLowerCase(), principalOf(request).name, request.body.reason),
    });
  };

async function find(pool: Pool, host: string, visible: FleetLimit) {
  const items = [];
  for (const row of await findHostCredentials(pool, { id: uid.safeParse(host).data ?? null, name: host }))
    if (visible === null || (await readCredentialFleets(pool, row.id)).every((fleet) => isWithin(visible, fleet)))
      items.push(show(row));
  return items;
}

const revoke = ({ pool, now }: Deps, id: string, principal: string, reason: string) =>
  transaction(pool, async (tx) => {
    const changed = await revokeHostCredential(tx, id);
    const row = (await findHostCredentials(tx, { id, name: null })).find((it) => it.id === id);
    if (row === undefined) throw failure("not_found", { what: `host credential ${id}` });
    if (changed) await auditRevocation(tx, row, { principal, reason, now: now() });
    return { ...show(row), changed };
  });

/** `fleet` is required if the hosts were deleted, because the entry's fleet cannot be found afterward. */
export function auditRevocation(
  tx: Db,
  { id, hostName }: HostCredentialRow,
  { principal, reason, now }: { principal: string; reason: string; now: Date },
  fleet: string | null = null,
): Promise<void> {
  const detail = { id, reason, ...(fleet !== null && { fleet }) };
  const entry = { principal, action: "hosts.revoke", object: `host/${hostName}`, detail };
  return appendAudit(tx, { ...entry, outcome: "accepted" }, now);
}

const show = (row: HostCredentialRow) => ({
  ...row,
  createdAt: row.createdAt.toISOString(),
  revokedAt: row.revokedAt?.toISOString() ?? null,
});
