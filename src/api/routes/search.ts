/** Search across everything that has a page in the web UI. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import type { z } from "zod";
import { fleets } from "../../domain/gitops/snapshot.ts";
import * as rest from "../../domain/rest/overview.ts";
import { problems } from "../../domain/rest/problem.ts";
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
} from "../../store/views/search.ts";

type Kind = (typeof rest.FOUND_KINDS)[number];

export const searchRoutes =
  ({ pool }: { pool: Pool }): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "GET",
      url: "/search",
      schema: {
        tags: ["system"],
        summary: "Search hosts, fleets, rollouts, commits, releases and depots by name",
        querystring: rest.searchQuery,
        response: { ...problems, 200: rest.searchResult },
      },
      handler: async (request) => search(pool, request.query.q, request.query.limit),
    });
  };

const SEARCHES: Record<Kind, (db: Db, text: string, limit: number) => Promise<Found[]>> = {
  fleet: findFleets,
  rollout: findRollouts,
  host: findHosts,
  release: findReleases,
  depot: findDepots,
  commit: findCommits,
};

async function search(pool: Pool, text: string, limit: number): Promise<z.output<typeof rest.searchResult>> {
  const all = await Promise.all(
    rest.FOUND_KINDS.map(async (kind) => ({ kind, found: await SEARCHES[kind](pool, text, limit + 1) })),
  );
  return {
    items: all.flatMap(({ kind, found }) => found.slice(0, limit).map((it) => ({ kind, ...it }))),
    more: all.filter(({ found }) => found.length > limit).map(({ kind }) => kind),
  };
}

/** Fleets of Git, and others that still have hosts or a history. */
async function findFleets(db: Db, text: string, limit: number): Promise<Found[]> {
  const [snapshot, known] = [await readSnapshot(db), await knownFleets(db)];
  const described = new Map((snapshot === undefined ? [] : fleets(snapshot)).map((it) => [it.name, it]));
  const low = text.toLowerCase();
  const rank = (name: string): number => (name === low ? 0 : name.startsWith(low) ? 1 : 2);
  return [...new Set([...described.keys(), ...known])]
    .filter((name) => name.includes(low))
    .toSorted((a, b) => rank(a) - rank(b) || (a < b ? -1 : 1))
    .slice(0, limit)
    .map((name) => ({ id: name, title: name, detail: described.get(name)?.metadata.description ?? "" }));
}
