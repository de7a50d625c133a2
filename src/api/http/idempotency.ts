/**
 * One hook implements `Idempotency-Key` for every call that makes a change. The same key and request get the stored response
 * without running again. The same key with a different request is rejected, and retries are told to wait while the first
 * request is in progress. Keys are scoped to the principal and last 24 hours.
 *
 * A stored response can contain a secret (a new token), and a retry must return it because the first response was lost. Every
 * body is therefore encrypted with a key derived from `secrets.keyFile` *and* the Idempotency-Key, of which only a hash is
 * stored. Only a client that resends the key can decrypt it, and no route needs to declare that it returns secrets.
 *
 * Responses of 400 and above are not stored: nothing changed, so the retry is evaluated again. If a process dies between its
 * change and its response, the key is free after 15 s and the retry runs a second time (`already_exists` for named objects).
 */
import { createHash } from "node:crypto";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import type { Keys } from "../../domain/config/rotation.ts";
import { failure } from "../../domain/errors.ts";
import type { Pool } from "../../store/database.ts";
import {
  answerCall,
  claimCall,
  LEASE_MS,
  renewCallLease,
  releaseCall,
  type CallKey,
  type StoredAnswer,
} from "../../store/auth/idempotent-calls.ts";
import { createConfigCipher } from "../opamp/effective-config/encryption.ts";

/**
 * `kept` (default): the response is stored and replayed. `own`: the route handles repeats itself (an unanswered control
 * is sent to the workflow again), and only a different request with the same key is rejected. `none`: repeating is
 * harmless.
 */
type Idempotency = "kept" | "own" | "none";

declare module "fastify" {
  interface FastifyContextConfig {
    idempotency?: Idempotency;
  }
  interface FastifyRequest {
    /** The Idempotency-Key that this request has claimed, and the timer that renews its lease. */
    heldKey: { call: CallKey; key: string; renew: NodeJS.Timeout } | null;
  }
}
type Deps = { pool: Pool; now: () => Date; keys: Keys };

const KEY = /^[\x21-\x7e]{1,200}$/;
/** Larger responses are not stored. No route that makes a change returns this much. */
const MAX_ANSWER_BYTES = 256 * 1024;
const PURPOSE = "myriarch idempotent answer v1";
const CHANGES = new Set(["POST", "PUT", "PATCH", "DELETE"]);

/** Adds the hooks to the routes of `api` that are registered later, in its scope. */
export function idempotent(api: FastifyInstance, deps: Deps): void {
  api.decorateRequest("heldKey", null);
  api.addHook("preValidation", async (request, reply) => {
    const mode = request.routeOptions.config.idempotency ?? "kept";
    const key = request.headers["idempotency-key"];
    if (key === undefined || mode === "none" || !CHANGES.has(request.method) || request.principal === null)
      return undefined;
    if (typeof key !== "string" || !KEY.test(key))
      throw failure("invalid_request", {
        message: "Idempotency-Key must be 1 to 200 printable characters without spaces",
      });
    const call: CallKey = { principal: request.principal.name, keyHash: sha256(key) };
    const claim = await claimCall(deps.pool, call, hashOf(request), deps.now(), mode === "kept");
    if (claim.do === "other_request") throw failure("idempotency_key_reused", undefined);
    if (claim.do === "wait") throw failure("idempotency_in_progress", { retryAfterS: 1 });
    if (claim.do === "answered") return repeat(reply, deps, key, claim.answer);
    if (mode === "kept") request.heldKey = { call, key, renew: keepLease(request, deps, call) };
    return undefined;
  });
  api.addHook("onSend", async (request, reply, payload) => {
    const held = request.heldKey;
    if (held === null) return payload;
    request.heldKey = null;
    clearInterval(held.renew);
    await settle(request, reply, deps, held, payload).catch((error: Error) => {
      // The caller still gets the response. Only a retry is affected.
      request.log.error({ err: error }, "failed to store the response for an Idempotency-Key");
    });
    return payload;
  });
}

/** Stores a successful response, or releases the key. */
async function settle(
  request: FastifyRequest,
  reply: FastifyReply,
  { pool, keys }: Deps,
  { call, key }: { call: CallKey; key: string },
  payload: unknown,
): Promise<void> {
  const { statusCode: status } = reply;
  if (status >= 400) return void (await releaseCall(pool, call));
  const body = payload === null || payload === undefined ? "" : payload;
  if (typeof body !== "string" || Buffer.byteLength(body) > MAX_ANSWER_BYTES) {
    request.log.warn({ route: request.routeOptions.url }, "response not stored for its Idempotency-Key");
    return void (await releaseCall(pool, call));
  }
  const contentType = (reply.getHeader("content-type") as string | undefined) ?? null;
  const sealed = body === "" ? null : createConfigCipher(keys, PURPOSE, key).seal(Buffer.from(body));
  await answerCall(pool, call, { status, contentType, sealed });
}

/** Replays the stored response, with a header that marks it as a replay. */
function repeat(reply: FastifyReply, { keys }: Deps, key: string, it: StoredAnswer): FastifyReply {
  reply.code(it.status).header("idempotent-replayed", "true").header("cache-control", "no-store");
  if (it.contentType !== null) reply.type(it.contentType);
  if (it.sealed === null) return reply.send();
  const body = createConfigCipher(keys, PURPOSE, key).open(it.sealed);
  // The encryption key was rotated out. The request still must not run again.
  if (body === undefined) throw failure("idempotency_key_reused", undefined);
  return reply.serializer((text: unknown) => String(text)).send(body.toString("utf8"));
}

function keepLease(request: FastifyRequest, { pool, now }: Deps, call: CallKey): NodeJS.Timeout {
  const renew = setInterval(() => {
    renewCallLease(pool, call, now()).catch((error: Error) =>
      request.log.warn({ err: error }, "failed to renew the lease on an Idempotency-Key"),
    );
  }, LEASE_MS / 3);
  return renew.unref();
}

const sha256 = (text: string): Buffer => createHash("sha256").update(text).digest();

/** Hashes the method, URL and body. Streamed bodies are not hashed, and their routes store no responses. */
const hashOf = (request: FastifyRequest): Buffer =>
  sha256(JSON.stringify([request.method, request.url, request.body ?? null]));
