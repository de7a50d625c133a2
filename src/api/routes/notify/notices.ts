/** Notices: list and acknowledge. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import type { z } from "zod";
import { failure } from "../../../domain/errors.ts";
import { evaluateNotice, noticeState, type NoticeFacts, type NoticeKind } from "../../../domain/notices.ts";
import * as schemas from "../../../domain/api-schemas/notice.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import { appendAudit } from "../../../store/auth/audit.ts";
import { listDiscoveries } from "../../../store/artifact/release-discovery.ts";
import { transaction, type Pool } from "../../../store/database.ts";
import {
  acknowledgeNotice,
  readNotice,
  readNoticeFacts,
  readNotices,
  type NoticeRow,
} from "../../../store/notify/notices.ts";
import { principalOf } from "../../auth/auth.ts";

type NoticeDeps = { pool: Pool; now: () => Date };
type NoticeShown = z.output<typeof schemas.notice>;
const tags = ["notices"];

export const noticeRoutes =
  (deps: NoticeDeps): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "GET",
      url: "/notices",
      schema: {
        tags,
        summary: "List notices",
        description:
          "Notices cover new, revoked and unusable releases, and expiring certificates and tokens, newest " +
          "first. They are evaluated on request: one that no longer applies is `settled`. Without `state`, only " +
          "open notices are returned.",
        querystring: schemas.noticeQuery,
        response: { ...problems, 200: schemas.noticePage },
      },
      handler: async (request) => ({ ...(await list(deps, request.query)), ...(await lastChecks(deps.pool)) }),
    });
    app.route({
      method: "POST",
      url: "/notices/:id/acknowledge",
      schema: {
        tags,
        summary: "Acknowledge a notice",
        description: "Repeating the request has no effect.",
        params: schemas.noticeParams,
        body: schemas.acknowledgeBody,
        response: { ...problems, 200: schemas.noticeChange },
      },
      handler: async (request) =>
        acknowledge(deps, BigInt(request.params.id), principalOf(request).name, request.body?.comment ?? null),
    });
  };

type Filters = z.output<typeof schemas.noticeQuery>;

/** One page of matches. States are computed, so rows are read until the page is full. */
async function list({ pool, now }: NoticeDeps, { cursor, kind, state, limit }: Filters) {
  const facts = await readNoticeFacts(pool, now());
  const items: NoticeShown[] = [];
  let before = cursor === undefined ? undefined : BigInt(cursor);
  for (;;) {
    const rows = await readNotices(pool, { before, kind, limit: limit + 1 });
    for (const row of rows) {
      const shown = show(row, facts);
      if (state !== "all" && shown.state !== state) continue;
      if (items.length === limit) return { items, next: items.at(-1)?.id ?? null };
      items.push(shown);
    }
    if (rows.length <= limit) return { items, next: null };
    before = rows.at(-1)?.id;
  }
}

async function acknowledge({ pool, now }: NoticeDeps, id: bigint, by: string, comment: string | null) {
  const changed = await transaction(pool, async (tx) => {
    const row = await readNotice(tx, id, true);
    if (row === undefined) throw failure("not_found", { what: `notice ${id}` });
    const at = now();
    const isNew = row.acknowledgedAt === null;
    if (isNew) await acknowledgeNotice(tx, row, { by, comment, at });
    const detail = { kind: row.kind, ...row.data, changed: isNew, ...(comment !== null && { comment }) };
    const entry = { principal: by, action: "notice.acknowledge", object: `notice/${id}`, outcome: "accepted" } as const;
    await appendAudit(tx, { ...entry, detail }, at);
    return isNew;
  });
  const row = await readNotice(pool, id);
  if (row === undefined) throw failure("not_found", { what: `notice ${id}` });
  return { changed, notice: show(row, await readNoticeFacts(pool, now())) };
}

function show(row: NoticeRow, facts: NoticeFacts): NoticeShown {
  const kind: NoticeKind = row.kind;
  const view = evaluateNotice(kind, row.data, facts);
  return {
    id: row.id.toString(),
    kind,
    state: noticeState({ superseded: row.supersededBy !== null, acknowledged: row.acknowledgedAt !== null }, view),
    at: row.at.toISOString(),
    text: view.text,
    settled: view.settled,
    distribution: "distribution" in row.data ? row.data.distribution : null,
    version: "version" in row.data ? row.data.version : null,
    expiresAt: "expiresAt" in row.data ? row.data.expiresAt : null,
    fleets: view.fleets.map(({ fleet, version }) => ({ fleet, version })),
    hosts: view.hosts,
    supersededBy: row.supersededBy?.toString() ?? null,
    acknowledged:
      row.acknowledgedAt === null
        ? null
        : { at: row.acknowledgedAt.toISOString(), by: row.acknowledgedBy ?? "", comment: row.comment },
  };
}

async function lastChecks(pool: Pool): Promise<Pick<z.output<typeof schemas.noticePage>, "discovery" | "discoveries">> {
  const discoveries = (await listDiscoveries(pool)).map((row) => ({
    source: row.source,
    distributions: row.distributions,
    checkedAt: row.checkedAt.toISOString(),
    answeredAt: row.answeredAt?.toISOString() ?? null,
    newest: row.versions[0] ?? null,
    error: row.error,
  }));
  return { discovery: discoveries[0] ?? null, discoveries };
}
