/**
 * Release uploads. Each archive is sent in raw chunks instead of one multipart form, so an interruption costs one
 * chunk, signatures are verified before any data is sent, and proxies need not accept very large bodies.
 */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import type { Readable } from "node:stream";
import { failure, isFailure } from "../../../domain/errors.ts";
import { problem, problems } from "../../../domain/api-schemas/problem.ts";
import * as schemas from "../../../domain/api-schemas/upload.ts";
import { principalOf } from "../../auth/auth.ts";
import { finish, open, receive, type UploadDeps } from "./upload-steps.ts";

const tags = ["artifacts"];
const admin = { access: "admin" } as const;
/** Room for one signature bundle per archive of the largest release. */
const OPEN_LIMIT_BYTES = 20 * 1024 ** 2;
/** A sender that is idle this long is dropped, so that another can upload the archive. */
const IDLE_MS = 60_000;
/** The limit of concurrent chunk uploads, because each occupies a database connection. */
const PIECES_AT_ONCE = 4;
const refusals = { ...problems, 413: problem, 422: problem, 507: problem };

export const uploadRoutes =
  (deps: UploadDeps, idleMs = IDLE_MS): FastifyPluginAsyncZod =>
  async (app) => {
    let pieces = 0;
    app.addContentTypeParser("application/octet-stream", (_request, payload, done) => done(null, payload));
    app.route({
      method: "POST",
      url: "/releases",
      config: admin,
      bodyLimit: OPEN_LIMIT_BYTES,
      schema: {
        tags,
        summary: "Start or resume the upload of a release",
        description: "Declares every archive with its checksum and Sigstore bundle.",
        body: schemas.uploadBody,
        response: { ...refusals, 200: schemas.upload },
      },
      handler: (request) => open(deps, request.body, principalOf(request).name),
    });
    app.route({
      method: "PUT",
      url: "/uploads/:id/:file",
      // The offset already makes a repeated chunk safe.
      config: { ...admin, idempotency: "none" },
      schema: {
        tags,
        summary: "Upload a chunk of an archive",
        description: "Send `application/octet-stream`, starting at the number of bytes already received.",
        params: schemas.pieceParams,
        querystring: schemas.pieceQuery,
        response: { ...refusals, 200: schemas.uploadFile },
      },
      handler: async (request) => {
        const { id, file } = request.params;
        if (pieces >= PIECES_AT_ONCE) throw failure("upload_busy", { asset: file });
        pieces++;
        try {
          const body = steadily(request.body as Readable | undefined, idleMs);
          return await receive(deps, { id, file, offset: request.query.offset }, body);
        } finally {
          pieces--;
        }
      },
    });
    app.route({
      method: "POST",
      url: "/uploads/:id/finish",
      config: admin,
      schema: {
        tags,
        summary: "Complete an upload",
        description: "Publishes all uploaded archives atomically as one release.",
        params: schemas.uploadParams,
        response: { ...refusals, 200: schemas.uploaded },
      },
      handler: (request) => finish(deps, request.params.id, principalOf(request).name),
    });
  };

/** Yields the body. Throws `upload_cut` if the sender stalls or disconnects. */
async function* steadily(body: Readable | undefined, idleMs: number): AsyncGenerator<Uint8Array> {
  if (body === undefined || typeof body[Symbol.asyncIterator] !== "function") return;
  const timer = setTimeout(() => body.destroy(new Error(`no data received for ${idleMs} ms`)), idleMs);
  try {
    // Keep the stream open after an early exit, because the response needs the connection.
    for await (const piece of body.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      timer.refresh();
      yield piece;
    }
  } catch (error) {
    throw isFailure(error)
      ? error
      : failure("upload_cut", { because: error instanceof Error ? error.message : "the connection closed" }, error);
  } finally {
    clearTimeout(timer);
  }
}
