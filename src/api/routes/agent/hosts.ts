/** Deletes a host with all its agents, or the offline hosts of a fleet. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { z } from "zod";
import { failure, isFailure } from "../../../domain/errors.ts";
import type { deleteBody } from "../../../domain/api-schemas/agent.ts";
import { dnsName, uid } from "../../../domain/api-schemas/common.ts";
import * as schemas from "../../../domain/api-schemas/host.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import { hasFleet, readHostAgents, readOfflineHosts, type HostAgent } from "../../../store/agent/hosts.ts";
import {
  findHostCredentials,
  revokeHostCredential,
  type HostCredentialRow,
} from "../../../store/auth/host-credentials.ts";
import { readAgentFleet } from "../../../store/auth/fleet-limit.ts";
import { transaction, type Db, type Pool } from "../../../store/database.ts";
import { principalOf, type Principal } from "../../auth/auth.ts";
import { auditRevocation } from "../auth/host-credentials.ts";
import { deleteAgents, type DeleteRequest } from "./delete-agents.ts";

type Deps = { pool: Pool; now: () => Date };
const tags = ["agents"];
const fleetParams = z.object({ name: dnsName });

export const hostRoutes =
  (deps: Deps): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "DELETE",
      url: "/agents/:uid/host",
      config: { access: "admin" },
      schema: {
        tags,
        summary: "Delete an agent's host",
        description:
          "Deletes the collector and its updater together. Requires a reason, and `force` if the host is connected and being updated. A running host registers again unless its credential is revoked.",
        params: z.object({ uid }),
        body: schemas.deleteHostBody,
        response: { ...problems, 200: schemas.hostDeletion },
      },
      handler: async (request) =>
        remove(
          deps.pool,
          request.params.uid,
          requestOf(deps, request.body, principalOf(request)),
          request.body?.revoke === true,
        ),
    });
    app.route({
      method: "GET",
      url: "/fleets/:name/offline-hosts",
      schema: {
        tags,
        summary: "List a fleet's offline hosts",
        description: "A host whose updater is connected is not offline.",
        params: fleetParams,
        querystring: schemas.offlineQuery,
        response: { ...problems, 200: schemas.offlineHosts },
      },
      handler: ({ params, query }) => listOffline(deps, params.name, query.offlineSeconds),
    });
    app.route({
      method: "POST",
      url: "/fleets/:name/prune-hosts",
      config: { access: "admin" },
      schema: {
        tags,
        summary: "Delete offline hosts of a fleet",
        description:
          "Requires a reason. Keeps a host that is not an offline host of this fleet anymore, or that an executor is updating. Ignores unknown UIDs.",
        params: fleetParams,
        body: schemas.pruneBody,
        response: { ...problems, 200: schemas.pruned },
      },
      handler: async (request) =>
        prune(deps.pool, request.params.name, request.body, requestOf(deps, request.body, principalOf(request))),
    });
  };

function requestOf({ now }: Deps, body: z.output<typeof deleteBody>, by: Principal): DeleteRequest {
  const { reason = "", force = false } = body ?? {};
  if (reason === "") throw failure("reason_required", { action: "deleting a host" });
  return { principal: by.name, reason, force, now: now() };
}

async function deleteHost(
  tx: Db,
  agents: readonly HostAgent[],
  request: DeleteRequest,
): Promise<z.output<typeof schemas.deletedHost>> {
  await deleteAgents(
    tx,
    agents.map((it) => it.uid),
    request,
  );
  return { hostName: agents[0]?.hostName ?? "", agents: agents.map((it) => ({ uid: it.uid, kind: it.kind })) };
}

const remove = (pool: Pool, id: string, request: DeleteRequest, revoke: boolean) =>
  transaction(pool, async (tx): Promise<z.output<typeof schemas.hostDeletion>> => {
    const agents = await readHostAgents(tx, id);
    if (agents.length === 0) throw failure("not_found", { what: `agent ${id}` });
    const [own] = await findHostCredentials(tx, { id, name: null });
    const changed = revoke && (await revokeHostCredential(tx, requireRevocable(own, agents).id));
    const fleet = await readAgentFleet(tx, id);
    const deleted = await deleteHost(tx, agents, request);
    if (own === undefined) return deleted;
    if (changed) await auditRevocation(tx, own, request, fleet);
    return { ...deleted, credential: { id: own.id, revoked: revoke || own.revokedAt !== null } };
  });

function requireRevocable(own: HostCredentialRow | undefined, agents: readonly HostAgent[]): HostCredentialRow {
  const conflict = (because: string) => failure("control_conflict", { control: "revoke", because });
  if (own === undefined)
    throw conflict("the host has no credential of its own; close its token or deny its certificate, then delete it");
  const clone = own.usedBy.find((name) => !agents.some(({ hostName }) => hostName === name));
  if (clone !== undefined && own.revokedAt === null)
    throw conflict(
      `${clone} has the same credential; to cut off both, run myrctl hosts revoke ${own.id} --reason TEXT`,
    );
  return own;
}

async function requireFleet(pool: Pool, name: string): Promise<void> {
  if (!(await hasFleet(pool, name))) throw failure("not_found", { what: `fleet ${name}` });
}

const secondsBefore = (now: Date, seconds: number): Date => new Date(now.getTime() - seconds * 1000);

async function listOffline({ pool, now }: Deps, fleet: string, seconds: number) {
  await requireFleet(pool, fleet);
  const hosts = await readOfflineHosts(pool, fleet, secondsBefore(now(), seconds));
  return { items: hosts.map((it) => ({ ...it, lastSeenAt: it.lastSeenAt.toISOString() })) };
}

async function prune(pool: Pool, fleet: string, body: z.output<typeof schemas.pruneBody>, request: DeleteRequest) {
  await requireFleet(pool, fleet);
  const before = secondsBefore(request.now, body.offlineSeconds);
  const result: z.output<typeof schemas.pruned> = { deleted: [], kept: [] };
  for (const id of body.uids) {
    const outcome = await transaction(pool, async (tx) => {
      // The lock keeps a reconnect from being stored between the check and the deletion.
      const agents = await readHostAgents(tx, id, "for no key update of m");
      if (agents.length === 0) return undefined;
      const isOffline = (await readOfflineHosts(tx, fleet, before, id)).length > 0;
      return isOffline ? deleteHost(tx, agents, request) : ("not_offline" as const);
    }).catch((error: unknown) => {
      if (isFailure(error) && error.code === "control_conflict") return "update_in_progress" as const;
      throw error;
    });
    if (typeof outcome === "string") result.kept.push({ uid: id, code: outcome });
    else if (outcome !== undefined) result.deleted.push(outcome);
  }
  return result;
}
