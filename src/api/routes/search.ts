/** Search across everything that has a page in the web UI. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import type { z } from "zod";
import { fleets } from "../../domain/gitops/snapshot.ts";
import * as schemas from "../../domain/api-schemas/overview.ts";
import { problems } from "../../domain/api-schemas/problem.ts";
import type { Db, Pool } from "../../store/database.ts";
import { readSnapshot } from "../../store/gitops/gitops.ts";
import {
  findCommits,
  findDepots,
  findHosts,
  findReleases,
  findRollouts,
  knownFleets,
  type Found,
  type Search,
} from "../../store/views/search.ts";
import { visibleFleets } from "../auth/authorize.ts";
import { isWithin, type FleetLimit } from "../../domain/fleet/fleet-patterns.ts";

type Kind = (typeof schemas.FOUND_KINDS)[number];

export const searchRoutes =
  ({ pool }: { pool: Pool }): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "GET",
      url: "/search",
      schema: {
        tags: ["system"],
        summary: "Search hosts, fleets, rollouts, commits, releases and depots by name",
        querystring: schemas.searchQuery,
        response: { ...problems, 200: schemas.searchResult },
      },
      handler: async (request) => search(pool, request.query.q, request.query.limit, visibleFleets(request)),
    });
  };

const globalOnly =
  (find: Search): Search =>
  async (db, text, limit, visible) =>
    visible === null ? find(db, text, limit, visible) : [];

const SEARCHES: Record<Kind, Search> = {
  fleet: findFleets,
  rollout: findRollouts,
  host: findHosts,
  release: globalOnly(findReleases),
  depot: globalOnly(findDepots),
  commit: globalOnly(findCommits),
};

async function search(
  pool: Pool,
  text: string,
  limit: number,
  visible: FleetLimit,
): Promise<z.output<typeof schemas.searchResult>> {
  const all = await Promise.all(
    schemas.FOUND_KINDS.map(async (kind) => ({ kind, found: await SEARCHES[kind](pool, text, limit + 1, visible) })),
  );
  return {
    items: all.flatMap(({ kind, found }) => found.slice(0, limit).map((it) => ({ kind, ...it }))),
    more: all.filter(({ found }) => found.length > limit).map(({ kind }) => kind),
  };
}

/** Searches the fleets in Git, and removed fleets that still have hosts or a history. */
async function findFleets(db: Db, text: string, limit: number, visible: FleetLimit): Promise<Found[]> {
  const [snapshot, known] = [await readSnapshot(db), await knownFleets(db)];
  const described = new Map((snapshot === undefined ? [] : fleets(snapshot)).map((it) => [it.name, it]));
  const low = text.toLowerCase();
  const rank = (name: string): number => (name === low ? 0 : name.startsWith(low) ? 1 : 2);
  return [...new Set([...described.keys(), ...known])]
    .filter((name) => name.includes(low) && isWithin(visible, name))
    .toSorted((a, b) => rank(a) - rank(b) || (a < b ? -1 : 1))
    .slice(0, limit)
    .map((name) => ({ id: name, title: name, detail: described.get(name)?.metadata.description ?? "" }));
}
