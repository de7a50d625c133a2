/** The audit log: list, verify and export. */
import { Readable } from "node:stream";
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { z } from "zod";
import type { FleetLimit } from "../../../domain/fleet/fleet-patterns.ts";
import type { AuditRetention } from "../../../domain/access/audit-retention.ts";
import { visibleDetail } from "../../../domain/access/visible-audit.ts";
import { auditPage, auditVerdict } from "../../../domain/access/audit.ts";
import { pageQuery } from "../../../domain/api-schemas/common.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import {
  exportAudit,
  listAudit,
  verifyAudit,
  type AuditRow,
  type ChainVerdict,
} from "../../../store/auth/audit-read.ts";
import type { Pool } from "../../../store/database.ts";
import { safeJson } from "../../../domain/text/unshown.ts";
import { visibleFleets } from "../../auth/authorize.ts";

const moment = z.iso.datetime({ offset: true });
const dateOf = (text: string | undefined): Date | undefined => (text === undefined ? undefined : new Date(text));
const filters = pageQuery.extend({
  cursor: z
    .string()
    .regex(/^\d{1,18}$/)
    .optional(),
  action: z.string().max(200).optional(),
  object: z.string().max(300).optional(),
  principal: z.string().max(200).optional(),
  token: z.string().max(200).optional().describe("Name or ID of the API token that acted."),
  outcome: z.enum(["accepted", "refused"]).optional(),
  from: moment.optional().describe("Include entries at or after this time."),
  to: moment.optional().describe("Include entries before this time."),
});

type AuditDeps = { pool: Pool; settings: { database?: AuditRetention }; now: () => Date };

export const auditRoutes =
  ({ pool, settings, now }: AuditDeps): FastifyPluginAsyncZod =>
  async (app) => {
    const tags = ["audit"];
    app.route({
      method: "GET",
      url: "/audit",
      schema: {
        tags,
        summary: "List audit log entries",
        description: "Changes and denied requests, newest first. A fleet role gets the entries of its fleets.",
        querystring: filters,
        response: { ...problems, 200: auditPage },
      },
      handler: async (request) => {
        const { cursor, limit, from, to, ...filter } = request.query;
        const before = cursor === undefined ? undefined : BigInt(cursor);
        const between = { from: dateOf(from), to: dateOf(to) };
        const visible = visibleFleets(request);
        const rows = await listAudit(pool, { ...filter, ...between, visible, before, limit: limit + 1 });
        const items = rows.slice(0, limit).map((row) => showEntry(row, visible));
        return { items, next: rows.length > limit ? (items.at(-1)?.seq ?? null) : null };
      },
    });
    exportRoute(app, pool);
    app.route({
      method: "GET",
      url: "/audit/verify",
      schema: {
        tags,
        summary: "Verify the audit log's hash chain",
        description: "Detects modified and deleted entries. Given a known head hash, it also detects truncation.",
        querystring: z.object({
          head: z
            .string()
            .regex(/^[0-9a-f]{64}$/)
            .optional(),
        }),
        response: { ...problems, 200: auditVerdict },
      },
      handler: async (request) =>
        showVerdict(await verifyAudit(pool, { head: request.query.head, retention: settings.database, now: now() })),
    });
  };

const exportRoute = (app: Parameters<FastifyPluginAsyncZod>[0], pool: Pool): unknown =>
  app.route({
    method: "GET",
    url: "/audit/export",
    schema: {
      tags: ["audit"],
      summary: "Export the audit log",
      description:
        "JSON Lines, oldest first, including the chain hashes. A fleet role gets the entries of its fleets, without hashes.",
      querystring: filters.pick({ from: true, to: true }),
      produces: ["application/x-ndjson"],
      response: { ...problems, 200: { content: { "application/x-ndjson": { schema: z.string() } } } },
    },
    handler: async (request, reply) => {
      const visible = visibleFleets(request);
      const rows = exportAudit(pool, { from: dateOf(request.query.from), to: dateOf(request.query.to), visible });
      reply.header("cache-control", "no-store").header("content-disposition", 'attachment; filename="audit.jsonl"');
      // The cast is safe, because Fastify sends a stream without serializing it.
      return reply.type("application/x-ndjson").send(Readable.from(linesOf(rows, visible)) as never);
    },
  });

function showEntry(row: AuditRow, visible: FleetLimit): z.output<typeof auditPage>["items"][number] {
  const { apiToken: token = null, ...detail } = row.detail;
  const [seq, at] = [row.seq.toString(), row.at.toISOString()];
  return { ...row, seq, at, token, detail: visibleDetail(visible, { action: row.action, detail }) };
}

/**
 * A full export includes the hashes and the stored `detail`, which offline verification needs. A partial export omits
 * the hashes: it cannot be verified, and they would confirm guesses about the hidden entries.
 */
async function* linesOf(rows: ReturnType<typeof exportAudit>, visible: FleetLimit): AsyncGenerator<string> {
  for await (const { prevHash, hash, ...row } of rows)
    yield `${safeJson({ ...showEntry(row, visible), ...(visible === null && { detail: row.detail, prevHash, hash }) })}\n`;
}

const showVerdict = (it: ChainVerdict): z.output<typeof auditVerdict> => ({
  ok: it.ok,
  rows: it.rows,
  head: it.ok && it.head !== null ? { seq: it.head.seq.toString(), hash: it.head.hash } : null,
  firstBad: it.ok ? null : { seq: it.seq?.toString() ?? null, because: it.because },
  ...(it.pruned && { pruned: { rows: it.pruned.rows, until: it.pruned.until.toISOString() } }),
});
