/**
 * Serves archives to hosts. A download token is bound to an artifact and an agent, and is valid only until it expires
 * and while that agent has an open offer for the artifact.
 */
import type { FastifyReply, FastifyRequest } from "fastify";
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { Readable } from "node:stream";
import { z } from "zod";
import { rangeOf } from "../../../domain/artifact/range.ts";
import { currentOf, type Keys } from "../../../domain/config/rotation.ts";
import { failure } from "../../../domain/errors.ts";
import { audit } from "../../../store/auth/audit.ts";
import type { Pool } from "../../../store/database.ts";
import type { Downloadable } from "../../../store/artifact/downloads.ts";
import { createDownloadLookup, type DownloadLookup } from "../../downloads/download-lookup.ts";
import { readDownloadToken } from "../../downloads/download-token.ts";
import type { OpenRange } from "../../downloads/archive-cache.ts";

export type ContentDeps = {
  pool: Pool;
  /** The keys from `secrets.keyFile`. There are two during a rotation. */
  keys: Keys;
  streams: OpenRange;
  /** The maximum age of a download token. 0 means no limit. */
  downloadTokenTtlMs: number;
  maxConcurrentDownloads: number;
  now: () => Date;
  /** A random number in [0, 1). */
  chance: () => number;
};
const params = z.object({ id: z.uuid(), file: z.string().max(200) });
const AUDIT_EVERY_MS = 60_000;
/** Spreads the retries of throttled hosts. */
const BUSY_RETRY_S = { least: 5, spread: 10 };
/** How many recent refusals are remembered to throttle auditing. The oldest are dropped first. */
const REMEMBERED = 10_000;
/** The abort reason of every download, shared to avoid creating an Error each time. */
const CLOSED = new Error("the host closed the connection");

/** `GET` and `HEAD /artifacts/:id/content/:file`. */
export const artifactContentRoutes =
  (deps: ContentDeps): FastifyPluginAsyncZod =>
  async (app) => {
    const refused = createRefusals(deps);
    const lookUp = createDownloadLookup(deps.pool);
    let downloads = 0;
    app.route({
      method: ["GET", "HEAD"],
      url: "/artifacts/:id/content/:file",
      schema: {
        tags: ["artifacts"],
        summary: "Download an archive",
        description: "Requires the download token of an offer. Supports `Range` and `ETag`.",
        params,
      },
      handler: async (request, reply) => {
        const artifact = await admit(deps, request, request.params, refused, lookUp);
        const part = partOf(request, artifact);
        if (typeof part === "number") return answerNothing(reply, part, artifact);
        // Send an empty stream, so that Content-Length stays the archive's size.
        if (request.method === "HEAD") return answer(reply, part, artifact).send(Readable.from([]));
        if (downloads >= deps.maxConcurrentDownloads)
          throw failure("downloads_busy", {
            retryAfterS: BUSY_RETRY_S.least + Math.floor(deps.chance() * BUSY_RETRY_S.spread),
          });
        // The host disconnected during the token check. "close" has already fired, so a slot would never be freed.
        if (reply.raw.closed) return reply.hijack();
        downloads++;
        const gone = new AbortController();
        reply.raw.once("close", () => {
          downloads--;
          gone.abort(CLOSED);
        });
        const body = await deps.streams({ ...artifact, ...part }, gone.signal);
        return answer(reply, part, artifact).send(Readable.from(body, { objectMode: false }));
      },
    });
  };

type Part = { start: number; end: number };

/** The requested byte range, or the HTTP status of a response without content. */
function partOf(request: FastifyRequest, { sha256, sizeBytes }: Downloadable): Part | 412 | 416 {
  const etag = `"${sha256}"`;
  const match = request.headers["if-match"];
  if (match !== undefined && match !== etag && match !== "*") return 412;
  const ifRange = request.headers["if-range"];
  const range = ifRange === undefined || ifRange === etag ? rangeOf(request.headers.range, sizeBytes) : undefined;
  return range === "unsatisfiable" ? 416 : (range ?? { start: 0, end: sizeBytes });
}

function answerNothing(reply: FastifyReply, status: number, { sizeBytes }: Downloadable): FastifyReply {
  if (status === 416) void reply.header("content-range", `bytes */${sizeBytes}`);
  return reply.code(status).send();
}

function answer(reply: FastifyReply, { start, end }: Part, { sha256, sizeBytes }: Downloadable): FastifyReply {
  if (end - start < sizeBytes) void reply.code(206).header("content-range", `bytes ${start}-${end - 1}/${sizeBytes}`);
  return reply.headers({
    etag: `"${sha256}"`,
    "accept-ranges": "bytes",
    "content-type": "application/gzip",
    "content-length": end - start,
    "cache-control": "private, no-store",
  });
}

type Refuse = (agent: string | undefined, artifact: string, because: string) => Promise<never>;

async function admit(
  deps: ContentDeps,
  request: FastifyRequest,
  { id, file }: z.output<typeof params>,
  refuse: Refuse,
  lookUp: DownloadLookup,
): Promise<Downloadable> {
  const [, token] = /^Bearer (\S+)$/i.exec(request.headers.authorization ?? "") ?? [];
  if (token === undefined) throw failure("unauthenticated", undefined);
  const claims = readDownloadToken(currentOf(deps.keys), token);
  if (claims === undefined) return refuse(undefined, id, "it was not issued by this server");
  const { agent } = claims;
  if (claims.artifact !== id) return refuse(agent, id, "it is for another artifact");
  const ageMs = deps.now().getTime() - claims.issuedAtMs;
  if (deps.downloadTokenTtlMs > 0 && ageMs > deps.downloadTokenTtlMs) return refuse(agent, id, "it has expired");
  const artifact = await lookUp(id, agent);
  if (artifact === undefined || artifact.fileName !== file) throw failure("not_found", { what: file });
  if (artifact.revoked) return refuse(agent, id, "the release was revoked");
  if (!artifact.offered) return refuse(agent, id, "the agent has no open offer for this artifact");
  return artifact;
}

/** Rejects the download, and records that at most once a minute per agent and cause. */
function createRefusals({ pool, now }: ContentDeps): Refuse {
  const last = new Map<string, number>();
  return async (agent, artifact, because) => {
    const key = `${agent ?? "unknown"} ${because}`;
    const nowMs = now().getTime();
    const before = last.get(key);
    if (before === undefined || nowMs - before >= AUDIT_EVERY_MS) {
      last.delete(key);
      last.set(key, nowMs);
      const [oldest] = last.keys();
      if (last.size > REMEMBERED && oldest !== undefined) last.delete(oldest);
      const principal = agent === undefined ? "unknown" : `agent:${agent}`;
      const entry = { principal, action: "artifact.download", object: artifact, outcome: "refused" } as const;
      await audit(pool, { ...entry, code: "download_refused", detail: { because } }, now());
    }
    throw failure("download_refused", { because });
  };
}
