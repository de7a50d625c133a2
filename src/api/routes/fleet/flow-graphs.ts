/** The path of data through hosts, fleets and rollouts. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { z } from "zod";
import { dnsName, uid } from "../../../domain/api-schemas/common.ts";
import * as schemas from "../../../domain/api-schemas/flow-graph.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import { rolloutParams } from "../../../domain/api-schemas/rollout.ts";
import { failure } from "../../../domain/errors.ts";
import { currentSample, readHostFlow } from "../../../store/data-flow/flow-views.ts";
import { lacksHosts } from "../../../domain/data-flow/delivery/coverage.ts";
import { readLifetimes } from "../../../store/delivery/lifetimes.ts";
import type { Pool } from "../../../store/database.ts";
import { readComponentOrigin } from "../../../store/flow-graph/component-origin.ts";
import { readGraphHosts } from "../../../store/flow-graph/graph-hosts.ts";
import { drawFleet, drawHosts, readLive } from "../../../store/flow-graph/live-graphs.ts";
import { readFlowMap } from "../../../store/flow-graph/read-map.ts";
import { drawRollout } from "../../../store/flow-graph/rollout-graphs.ts";
import { readRollout } from "../../../store/rollout/rollouts.ts";
import { visibleFleets } from "../../auth/authorize.ts";
import { mustExist, showRates } from "./data-flow.ts";

const fleetParams = z.object({ name: dnsName });

export const flowGraphRoutes =
  ({ pool, now }: { pool: Pool; now: () => Date }): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "GET",
      url: "/flow-map",
      schema: {
        tags: ["fleets"],
        summary: "Get how fleets feed each other and the backends",
        response: { ...problems, 200: schemas.flowMap },
      },
      handler: (request) => readFlowMap(pool, visibleFleets(request), now()),
    });
    app.route({
      method: "GET",
      url: "/fleets/:name/flow-graph",
      schema: {
        tags: ["fleets"],
        summary: "Get a fleet's pipelines with their rates and losses",
        params: fleetParams,
        response: { ...problems, 200: schemas.fleetFlowGraphs },
      },
      handler: ({ params }) => showFleet(pool, params.name),
    });
    app.route({
      method: "GET",
      url: "/fleets/:name/component",
      schema: {
        tags: ["fleets"],
        summary: "Get a component's place in Git, and the commits that edited it",
        params: fleetParams,
        querystring: schemas.componentQuery,
        response: { ...problems, 200: schemas.componentOrigin },
      },
      handler: async ({ params: { name }, query }) => {
        await mustExist(pool, name);
        return readComponentOrigin(pool, { ...query, fleet: name });
      },
    });
    await app.register(partRoutes(pool));
  };

const partRoutes =
  (pool: Pool): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "GET",
      url: "/agents/:uid/flow-graph",
      schema: {
        tags: ["agents"],
        summary: "Get a collector's pipelines with their rates and losses",
        params: z.object({ uid }),
        response: { ...problems, 200: schemas.hostFlowGraph },
      },
      handler: async ({ params }) => ({ graph: await showHost(pool, params.uid) }),
    });
    app.route({
      method: "GET",
      url: "/rollouts/:fleet/:n/flow-graph",
      schema: {
        tags: ["rollouts"],
        summary: "Get the pipelines before and after a rollout, with their rates and edits",
        params: rolloutParams,
        response: { ...problems, 200: schemas.rolloutFlowGraphs },
      },
      handler: ({ params }) => showRollout(pool, params.fleet, params.n),
    });
  };

async function showFleet(pool: Pool, fleet: string): Promise<schemas.FleetFlowGraphs> {
  const [hosts, live] = await Promise.all([readGraphHosts(pool, { fleets: [fleet] }), readLive(pool, [fleet])]);
  if (hosts.length === 0) await mustExist(pool, fleet);
  const samples = hosts.flatMap((it) => currentSample(it) ?? []);
  // The oldest of the latest windows began at this time.
  const sinceMs = samples.reduce((ms, it) => Math.min(ms, it.atMs - it.windowMs), samples[0]?.atMs ?? 0);
  const lifetimes = (await readLifetimes(pool, [fleet], sinceMs)).get(fleet) ?? [];
  return {
    ...(await drawFleet(live, fleet, hosts)),
    rates: showRates(samples).rates,
    isIncomplete: lacksHosts(samples.length, lifetimes, sinceMs),
  };
}

async function showHost(pool: Pool, agent: string): Promise<schemas.FlowGraph | null> {
  const found = await readHostFlow(pool, agent);
  if (found === undefined) throw failure("not_found", { what: `agent ${agent}` });
  const hosts = await readGraphHosts(pool, { hosts: [found.host] });
  return (
    (await drawHosts(
      await readLive(
        pool,
        hosts.flatMap(({ fleet }) => fleet ?? []),
      ),
      hosts,
    )) ?? null
  );
}

async function showRollout(pool: Pool, fleet: string, n: number): Promise<schemas.RolloutFlowGraphs> {
  const rollout = await readRollout(pool, fleet, n);
  if (rollout === undefined) throw failure("not_found", { what: `rollout ${fleet}/${n}` });
  return drawRollout(pool, rollout);
}
