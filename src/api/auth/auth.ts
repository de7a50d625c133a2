/**
 * The guard. Every route requires a credential unless it sets `access: "open"`, and `authorize.ts` decides what that
 * credential may do. Invalid credentials are audited and rate limited. Requests without a credential are only rejected.
 */
import "@fastify/rate-limit";
import type { FastifyInstance, FastifyRequest } from "fastify";
import { failure, isFailure } from "../../domain/errors.ts";
import type { Role } from "../../domain/access/roles.ts";
import { audit, type ActingToken, type AuditScope } from "../../store/auth/audit.ts";
import type { Pool } from "../../store/database.ts";
import { findSession, type SessionWay } from "../../store/auth/sessions.ts";
import { findApiToken } from "../../store/auth/tokens.ts";
import { sessionSecretOf } from "./session-cookie.ts";
import { rightsOf, type Rights } from "../../domain/access/rights.ts";
import { authorizeFleet, authorizeRoute, fleetInBody, isSafe } from "./authorize.ts";
import { stopsSomething } from "../stops/is-stop.ts";

/** `open`: no credential, or one that the route checks itself (webhook, downloads, OpAMP). */
type Access = "open" | Role;
export type Principal = Rights & {
  /** Who is accountable: the owner of a token, the user of a session. */
  name: string;
  via: "token" | "session";
  /** The API token of the request, or the one that opened its session. */
  token?: ActingToken;
  /** The session, when one was used. */
  session?: { id: string; via: SessionWay | null; account: string | null };
};

declare module "fastify" {
  interface FastifyContextConfig {
    access?: Access;
  }
  interface FastifyRequest {
    principal: Principal | null;
    /** The caller for audit entries, and whether this request's refusal has been audited. */
    noted: AuditScope;
  }
}

export type AuthDeps = {
  pool: Pool;
  now: () => Date;
  apiTokens: boolean;
  publicUrl: string;
  /** Whether browsers reach the server over HTTPS. */
  secure: boolean;
  limits: Limits;
};

/** Refused credentials per address and minute, after which the answer is 429 and no audit row is written. */
const REFUSALS_PER_MINUTE = 20;

/**
 * Requests per principal, minute and API process. The limits are far above normal use, and keep a runaway script from
 * starving the database. Stops are never limited.
 */
export type Limits = { readsPerMinute: number; changesPerMinute: number };
export const LIMITS: Limits = { readsPerMinute: 6_000, changesPerMinute: 600 };

/** Guards every route of `app` that is registered later. */
export function guard(app: FastifyInstance, deps: AuthDeps): void {
  const countRefusal = app.createRateLimit({
    max: REFUSALS_PER_MINUTE,
    timeWindow: 60_000,
    keyGenerator: (request) => `refused:${request.ip}`,
  });
  const countFor = countRequests(app, deps.limits);
  const check = async (request: FastifyRequest, authorize: () => void | Promise<void>): Promise<void> => {
    try {
      await authorize();
    } catch (error) {
      // Only a permitted stop is exempt from the rate limit.
      if (stopsSomething(request)) await countFor(request);
      if (isFailure(error)) await auditRefusal(request, deps, principalOf(request).name, error.code);
      throw error;
    }
  };
  app.decorateRequest("principal", null);
  app.decorateRequest("noted");
  const unchecked = new WeakMap<FastifyRequest, unknown>();
  app.addHook("onRequest", async (request) => {
    request.noted = { refused: 0 };
  });
  app.addHook("onRequest", async (request) => {
    if (isOpen(request)) return;
    const principal = await authenticate(request, deps).catch((error: unknown) => {
      if (!stopsSomething(request)) throw error;
      // A stop fails only after its body is read, so that it can be kept.
      unchecked.set(request, error);
      return undefined;
    });
    if (unchecked.has(request)) return;
    if (principal === undefined) {
      if (!presentsCredential(request, deps)) throw failure("unauthenticated", undefined);
      const limit = await countRefusal(request);
      if (!limit.isAllowed && limit.isExceeded) throw failure("rate_limited", { retryAfterS: limit.ttlInSeconds });
      await auditRefusal(request, deps, "unknown", "unauthenticated");
      throw failure("unauthenticated", undefined);
    }
    request.principal = principal;
    request.noted.caller = principal;
    if (!stopsSomething(request)) await countFor(request);
    await check(request, () => {
      if (principal.via === "session" && !isSafe(request.method) && !isOwnOrigin(request, deps.publicUrl))
        throw failure("cross_origin", undefined);
      authorizeRoute(request);
    });
  });
  app.addHook("preValidation", async (request) => {
    if (unchecked.has(request)) throw unchecked.get(request);
    if (!isOpen(request)) await check(request, () => authorizeFleet(request, deps.pool));
  });
}

/** Counts each principal's requests, and throws `rate_limited` above the limit. */
function countRequests(app: FastifyInstance, limits: Limits): (request: FastifyRequest) => Promise<void> {
  const limitOf = (kind: string, max: number) =>
    app.createRateLimit({ max, timeWindow: 60_000, keyGenerator: (request) => `${kind}:${request.principal?.name}` });
  const [reads, changes] = [limitOf("reads", limits.readsPerMinute), limitOf("changes", limits.changesPerMinute)];
  return async (request) => {
    // Upload chunks count against the higher limit for reads.
    const isRead = isSafe(request.method) || request.routeOptions.config.idempotency === "none";
    const limit = await (isRead ? reads : changes)(request);
    if (!limit.isAllowed && limit.isExceeded) throw failure("rate_limited", { retryAfterS: limit.ttlInSeconds });
  };
}

export function principalOf(request: FastifyRequest): Principal {
  if (request.principal === null) throw failure("unauthenticated", undefined);
  return request.principal;
}

/** Undefined if the credential is missing, unknown, expired or revoked. */
export async function authenticate(request: FastifyRequest, deps: AuthDeps): Promise<Principal | undefined> {
  // A credential that expires during an outage must not void the stop that it sent.
  const at = request.kept === undefined ? deps.now() : new Date(request.kept.sentMs);
  const bearer = bearerOf(request);
  if (bearer !== undefined) {
    const token = deps.apiTokens ? await findApiToken(deps.pool, bearer, at) : undefined;
    return token && { name: token.owner, ...rightsOf(token), via: "token", token: { id: token.id, name: token.name } };
  }
  const secret = sessionSecretOf(request, deps.secure);
  if (secret === undefined) return undefined;
  const session = await findSession(deps.pool, secret, at);
  if (session === undefined) return undefined;
  const { id, principal: name, via, account, openedWith: token } = session;
  return { name, ...rightsOf(session), via: "session", session: { id, via, account }, ...(token && { token }) };
}

/** An unknown path below the API requires a credential too. */
const isOpen = (request: FastifyRequest): boolean =>
  request.is404 ? !request.url.startsWith("/api/") : request.routeOptions.config.access === "open";

export const bearerOf = (request: FastifyRequest): string | undefined =>
  /^Bearer +(\S{1,512})$/i.exec(request.headers.authorization ?? "")?.[1];

const presentsCredential = (request: FastifyRequest, { secure }: AuthDeps): boolean =>
  request.headers.authorization !== undefined || sessionSecretOf(request, secure) !== undefined;

/**
 * CSRF check for changes made with a session cookie. Browsers always send their origin, so a request without one fails.
 * For `publicUrl`, the scheme must match too. A direct address, such as a local port, is its own origin.
 */
const isOwnOrigin = (request: FastifyRequest, publicUrl: string): boolean => {
  const site = request.headers["sec-fetch-site"];
  if (site !== undefined && site !== "same-origin") return false;
  const { origin } = request.headers;
  if (origin === undefined) return site === "same-origin";
  const [asked, own] = [URL.parse(origin), URL.parse(publicUrl)];
  if (asked === null) return false;
  return asked.host === own?.host ? asked.origin === own.origin : asked.host === request.host;
};

/** Audits the refusal of a request under its method and route. The caller learns of the refusal even if that fails. */
export async function auditRefusal(
  request: FastifyRequest,
  { pool, now }: Pick<AuthDeps, "pool" | "now">,
  principal: string,
  code: string,
): Promise<void> {
  const token = request.principal?.token;
  const fleet = fleetInBody(request);
  const detail = { address: request.ip, ...(token && { token: token.name }), ...(fleet !== undefined && { fleet }) };
  const action = `${request.method} ${request.routeOptions.url ?? "unknown"}`;
  const object = request.url.split("?")[0] ?? "";
  await audit(pool, { principal, token, action, object, outcome: "refused", code, detail }, now()).catch((err: Error) =>
    request.log.error({ err, code }, "failed to write an audit entry for a denied request"),
  );
  request.noted.refused += 1;
}
