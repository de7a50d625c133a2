/** What runs in a fleet: hosts by commit, a host's pipelines, and versions over time. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { z } from "zod";
import { failure } from "../../../domain/errors.ts";
import { parsePipelines } from "../../../domain/fleet-view/pipelines.ts";
import { versionSeries } from "../../../domain/fleet-view/version-history.ts";
import { maskedText } from "../../../domain/gitops/excerpt.ts";
import { findObject } from "../../../domain/gitops/snapshot.ts";
import { dnsName } from "../../../domain/api-schemas/common.ts";
import * as schemas from "../../../domain/api-schemas/fleet.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import type { Pool } from "../../../store/database.ts";
import { countByCommit, hasHosts, readHostConfig } from "../../../store/fleet/applied-configs.ts";
import { readVersionSamples } from "../../../store/fleet/version-history.ts";
import { readSnapshot } from "../../../store/gitops/gitops.ts";
import { readSecretFlows } from "../../../store/gitops/secret-flows.ts";

const tags = ["fleets"];
const params = z.object({ name: dnsName });
const HOUR_MS = 3_600_000;

export const fleetContentRoutes =
  ({ pool }: { pool: Pool }): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "GET",
      url: "/fleets/:name/commits",
      schema: {
        tags,
        summary: "Count a fleet's collectors by the commit of their applied configuration",
        params,
        response: { ...problems, 200: schemas.fleetCommits },
      },
      handler: async ({ params: { name } }) => {
        await requireFleet(pool, name);
        return { items: await countByCommit(pool, name) };
      },
    });
    app.route({
      method: "GET",
      url: "/fleets/:name/pipelines",
      schema: {
        tags,
        summary: "Get the configuration and the pipelines of one of a fleet's collectors",
        params,
        querystring: schemas.pipelinesQuery,
        response: { ...problems, 200: schemas.fleetPipelines },
      },
      handler: (request) => showPipelines(pool, request.params.name, request.query.agent),
    });
    app.route({
      method: "GET",
      url: "/fleets/:name/version-history",
      schema: {
        tags,
        summary: "Get the number of a fleet's collectors per version over time",
        params,
        querystring: schemas.versionHistoryQuery,
        response: { ...problems, 200: schemas.versionHistory },
      },
      handler: (request) => showVersionHistory(pool, request.params.name, request.query.hours),
    });
  };

/** A fleet exists while it is in Git or has hosts. */
async function requireFleet(pool: Pool, name: string): Promise<void> {
  if (await hasHosts(pool, name)) return;
  const snapshot = await readSnapshot(pool);
  if (snapshot === undefined || findObject(snapshot, "Fleet", name) === undefined)
    throw failure("not_found", { what: `fleet ${name}` });
}

async function showPipelines(pool: Pool, fleet: string, uid: string): Promise<z.output<typeof schemas.fleetPipelines>> {
  const found = await readHostConfig(pool, fleet, uid);
  if (found === undefined) throw failure("not_found", { what: `collector ${uid} in fleet ${fleet}` });
  const yaml = found.body?.toString("utf8");
  return {
    agent: { uid, hostName: found.hostName },
    source: found.isApplied ? "applied" : "desired",
    hash: found.hash,
    // Masking preserves line numbers but may break the YAML, so the pipelines are parsed from the unmasked text.
    yaml: yaml === undefined ? null : maskedText(yaml, await readSecretFlows(pool)),
    ...parsePipelines(yaml ?? ""),
  };
}

async function showVersionHistory(
  pool: Pool,
  fleet: string,
  hours: number,
): Promise<z.output<typeof schemas.versionHistory>> {
  await requireFleet(pool, fleet);
  const now = new Date();
  const from = new Date(now.getTime() - hours * HOUR_MS);
  const { timesMs, series } = versionSeries(await readVersionSamples(pool, fleet, from, now), from.getTime());
  return { times: timesMs.map((ms) => new Date(ms).toISOString()), series };
}
