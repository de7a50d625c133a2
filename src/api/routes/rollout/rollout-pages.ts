/** Data for the rollout page: compact target rows, grouped failures, the next wave and the history. */
import { createHash } from "node:crypto";
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { z } from "zod";
import { FAILURE_CLASSES, STEPS } from "../../../domain/brand.ts";
import { failure } from "../../../domain/errors.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import { rolloutParams } from "../../../domain/api-schemas/rollout.ts";
import * as schemas from "../../../domain/api-schemas/rollout-pages.ts";
import { describeLog, LOG_KINDS } from "../../../domain/explain/describe-log.ts";
import {
  groupFailures,
  groupKey,
  type FailureCount,
  type FailureGroup,
} from "../../../domain/explain/group-failures.ts";
import { PHASES } from "../../../domain/rollout/phases.ts";
import { siftRows, type Facets, type ShortRow } from "../../../domain/explain/short-rows.ts";
import type { Pool } from "../../../store/database.ts";
import { readNextWave } from "../../../store/views/next-wave.ts";
import { readFailed, readFailures } from "../../../store/views/rollout-failures.ts";
import { readRolloutLog } from "../../../store/views/rollout-log.ts";
import { readShortRows } from "../../../store/views/rollout-rows.ts";
import { mayOf } from "../../../domain/explain/advise-controls.ts";
import { readControlView, readRollout, type RolloutRow } from "../../../store/rollout/rollouts.ts";
import { readCursor, writeCursor } from "../../http/cursor.ts";

const tags = ["rollouts"];
type App = Parameters<FastifyPluginAsyncZod>[0];
type Asked = z.output<typeof rolloutParams>;

export const rolloutPageRoutes =
  ({ pool, now }: { pool: Pool; now: () => Date }): FastifyPluginAsyncZod =>
  async (app) => {
    rowsRoute(app, pool);
    app.route({
      method: "GET",
      url: "/rollouts/:fleet/:n/failures",
      schema: {
        tags,
        summary: "List a rollout's failures, grouped by class and message",
        params: rolloutParams,
        response: { ...problems, 200: schemas.failures },
      },
      handler: async (request) => {
        const control = await readControlView(pool, await must(pool, request.params));
        const rows = await readFailures(pool, request.params.fleet, request.params.n);
        const { groups, rest: left } = groupFailures(rows, mayOf(control));
        return { count: sumOf(rows), groups: groups.map(showGroup), rest: left };
      },
    });
    nextWaveRoute(app, pool, now);
    logRoute(app, pool);
  };

const nextWaveRoute = (app: App, pool: Pool, now: () => Date): unknown =>
  app.route({
    method: "GET",
    url: "/rollouts/:fleet/:n/next-wave",
    schema: {
      tags,
      summary: "List the hosts of a rollout's next wave",
      description: "A preview. The wave's hosts are fixed only when it starts.",
      params: rolloutParams,
      response: { ...problems, 200: schemas.nextWave },
    },
    handler: async (request) => readNextWave(pool, await must(pool, request.params), now()),
  });

const rowsRoute = (app: App, pool: Pool): unknown =>
  app.route({
    method: "GET",
    url: "/rollouts/:fleet/:n/rows",
    schema: {
      tags,
      summary: "List a rollout's targets as compact rows with facets",
      description:
        "The compact form of `…/targets`. Rows are tuples that index into shared string lists, so 10,000 " +
        "targets take less than 1 MB. Each facet counts rows per value with the other filters applied. " +
        "Without filters, the facets equal the rollout's counts.",
      params: rolloutParams,
      querystring: schemas.shortQuery,
      response: { ...problems, 200: schemas.shortRows },
    },
    handler: async (request, reply) => {
      await must(pool, request.params);
      const { fleet, n } = request.params;
      const { phase, wave, class: classes, step, group, cursor, limit, ...others } = request.query;
      const ids = group === undefined ? undefined : await hostsOf(pool, request.params, group);
      const filter = { ...others, phases: phase, waves: wave, classes, steps: step, ids };
      const afterOrd = cursor === undefined ? -1 : Number(cursor);
      const all = await readShortRows(pool, fleet, n);
      const { rows, facets, matching } = siftRows(all, filter, { afterOrd, limit });
      const last = rows.at(-1);
      // Skip schema validation, which is too slow for 10,000 rows. Tests cover the shape.
      reply.type("application/json; charset=utf-8").serializer((body: unknown) => JSON.stringify(body));
      return {
        phases: [...PHASES],
        classes: [...FAILURE_CLASSES],
        steps: [...STEPS],
        rows: rows.map(showRow),
        back: rows.flatMap(({ direction }, index) => (direction === "back" ? index : [])),
        next: rows.length === limit && last !== undefined ? String(last.ord) : null,
        total: all.length,
        matching,
        facets: showFacets(facets),
      };
    },
  });

const indexes = (words: readonly string[]): Map<string | null, number> => new Map(words.map((word, at) => [word, at]));
const PHASE_AT = indexes(PHASES);
const CLASS_AT = indexes(FAILURE_CLASSES);
const STEP_AT = indexes(STEPS);

const showRow = (it: ShortRow): z.output<typeof schemas.shortRows>["rows"][number] => [
  it.id,
  it.host,
  it.wave,
  PHASE_AT.get(it.phase) ?? 0,
  it.sinceMs,
  CLASS_AT.get(it.failureClass) ?? null,
  STEP_AT.get(it.step) ?? null,
  (it.offline ? schemas.MARKS.offline : 0) + (it.failure ? schemas.MARKS.failure : 0),
];

const showFacets = ({ failureClass, ...facets }: Facets): z.output<typeof schemas.shortRows>["facets"] => ({
  ...facets,
  class: failureClass,
});

/** The failed hosts of one failure group. The group `rest` means all failures outside the listed groups. */
async function hostsOf(pool: Pool, { fleet, n }: Asked, group: string): Promise<string[]> {
  const failed = await readFailed(pool, fleet, n);
  if (group !== REST) return failed.filter((it) => keyOf(groupKey(it)) === group).map(({ host }) => host);
  const named = new Set(groupFailures(await readFailures(pool, fleet, n)).groups.map(({ key }) => key));
  return failed.filter((it) => !named.has(groupKey(it))).map(({ host }) => host);
}
const REST = "rest";

/** A failure group's ID: a hash of its key, short enough for a URL and the same on every replica. */
const keyOf = (key: string): string => createHash("sha256").update(key).digest("base64url").slice(0, 16);

const sumOf = (rows: readonly FailureCount[]): number => rows.reduce((sum, { count }) => sum + count, 0);

const showGroup = ({ key, failureClass, first, last, ...group }: FailureGroup) => ({
  ...group,
  key: keyOf(key),
  class: failureClass,
  first: first.toISOString(),
  last: last.toISOString(),
});

const place = z.tuple([z.string().regex(/^-?\d{1,18}$/), z.string().max(100)]);
const logRoute = (app: App, pool: Pool): unknown =>
  app.route({
    method: "GET",
    url: "/rollouts/:fleet/:n/log",
    schema: {
      tags,
      summary: "List a rollout's history",
      description: "State changes, holds, waves and controls, newest first. Host events are included on request.",
      params: rolloutParams,
      querystring: schemas.logQuery,
      response: { ...problems, 200: schemas.rolloutLog },
    },
    handler: async (request) => {
      await must(pool, request.params);
      const { fleet, n } = request.params;
      const { kinds = LOG_KINDS.filter((kind) => kind !== "host"), cursor, limit } = request.query;
      const [at, key] = cursor === undefined ? [] : readCursor(cursor, place);
      const before = at === undefined || key === undefined ? undefined : { at, key };
      const rows = await readRolloutLog(pool, fleet, n, { kinds, before, limit: limit + 1 });
      const items = rows.slice(0, limit);
      const last = items.at(-1);
      return {
        items: items.map(({ at, kind, data }) => ({ at: at.toISOString(), kind, ...describeLog(kind, data), data })),
        next: rows.length > limit && last !== undefined ? writeCursor([last.mark, last.key]) : null,
      };
    },
  });

async function must(pool: Pool, { fleet, n }: Asked): Promise<RolloutRow> {
  const found = await readRollout(pool, fleet, n);
  if (found === undefined) throw failure("not_found", { what: `rollout ${fleet}/${n}` });
  return found;
}
