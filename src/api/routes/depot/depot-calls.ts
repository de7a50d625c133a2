/** Calls that are forwarded to one depot: status, scrub and adopt. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { z } from "zod";
import { failure } from "../../../domain/errors.ts";
import * as schemas from "../../../domain/api-schemas/artifact.ts";
import { badGateway, problems } from "../../../domain/api-schemas/problem.ts";
import type { DepotClient } from "../../../depot/client.ts";
import type { NodeStatus } from "../../../domain/depot/node-status.ts";
import { audit } from "../../../store/auth/audit.ts";
import { transaction } from "../../../store/database.ts";
import { depotById, readGeneration } from "../../../store/depot/depots.ts";
import { noteFindings } from "../../../store/depot/replication-history.ts";
import { principalOf, type Principal } from "../../auth/auth.ts";
import type { ArtifactRouteDeps } from "../artifact/artifact-deps.ts";

const tags = ["artifacts"];

export function depotCalls(deps: ArtifactRouteDeps, app: Parameters<FastifyPluginAsyncZod>[0]): void {
  const params = z.object({ nodeId: z.string().max(63) });
  app.route({
    method: "GET",
    url: "/depots/:nodeId/status",
    schema: {
      tags,
      summary: "Get a depot's live status",
      description: "Queries the depot for its configuration, disks, transfers and scrub progress.",
      params,
      response: { ...problems, ...badGateway, 200: schemas.depotStatus },
    },
    handler: async ({ params: { nodeId } }) => ({ nodeId, ...(await statusOf(deps, nodeId)) }),
  });
  app.route({
    method: "POST",
    url: "/depots/:nodeId/scrub",
    config: { access: "operator" },
    schema: {
      tags,
      summary: "Start a scrub of a depot",
      description: "A `deep` scrub (the default) verifies every byte of every copy. A `light` scrub checks sizes only.",
      params,
      body: schemas.scrubBody,
      response: { ...problems, ...badGateway, 202: schemas.depotStatus },
    },
    handler: async (request, reply) => {
      const { nodeId } = request.params;
      const kind = request.body?.kind ?? "deep";
      const client = await clientOf(deps, nodeId);
      await client.scrub(kind);
      const entry = { principal: principalOf(request).name, action: "depot.scrub", object: nodeId } as const;
      await audit(deps.pool, { ...entry, outcome: "accepted", detail: { kind } }, deps.now());
      return reply.code(202).send({ nodeId, ...(await client.status()) });
    },
  });
  app.route({
    method: "POST",
    url: "/depots/:nodeId/adopt",
    config: { access: "admin" },
    schema: {
      tags,
      summary: "Adopt the files on a depot",
      description:
        "Confirms that the files belong to this installation, which lets the depot delete those that are not desired. Requires a reason.",
      params,
      body: schemas.adoptBody,
      response: { ...problems, ...badGateway, 200: schemas.adopted },
    },
    handler: async (request) => adopt(deps, request.params.nodeId, request.body?.reason ?? "", principalOf(request)),
  });
}

async function statusOf(deps: ArtifactRouteDeps, nodeId: string): Promise<NodeStatus> {
  const status = await (await clientOf(deps, nodeId)).status();
  const { findings } = status;
  if (findings !== undefined && findings.count > 0)
    await transaction(deps.pool, (tx) => noteFindings(tx, nodeId, findings));
  return status;
}

async function clientOf(deps: ArtifactRouteDeps, nodeId: string): Promise<DepotClient> {
  const depot = await depotById(deps.pool, nodeId);
  if (depot === undefined) throw failure("not_found", { what: `depot ${nodeId}` });
  return deps.depotClient(depot);
}

async function adopt(deps: ArtifactRouteDeps, nodeId: string, reason: string, principal: Principal) {
  if (reason === "") throw failure("reason_required", { action: "adopt" });
  const client = await clientOf(deps, nodeId);
  const { epoch } = await readGeneration(deps.pool);
  await client.adopt(epoch);
  const entry = { principal: principal.name, action: "depot.adopt", object: nodeId, outcome: "accepted" } as const;
  await audit(deps.pool, { ...entry, detail: { reason } }, deps.now());
  return { nodeId, adopted: true as const };
}
