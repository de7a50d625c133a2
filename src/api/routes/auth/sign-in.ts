/**
 * Browser sign-in through OIDC or a one-time link (quickstart and standalone mode). Successes and failures are audited. On
 * failure, browsers get an HTML page and other clients get problem details.
 */
import type { FastifyReply, FastifyRequest } from "fastify";
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { z } from "zod";
import type { ServerSettings } from "../../../domain/config/server-config.ts";
import { failure, isFailure } from "../../../domain/errors.ts";
import { isLocalPath } from "../../../domain/users/return-path.ts";
import { evaluateSignIn, type SignInRules } from "../../../domain/users/evaluate-sign-in.ts";
import { signInWays } from "../../../domain/access/session.ts";
import { appendAudit, audit, type AuditEntry } from "../../../store/auth/audit.ts";
import { transaction, type Pool } from "../../../store/database.ts";
import { beginSignIn, bindUser, SIGN_IN_MS, takeSignIn } from "../../../store/auth/users.ts";
import {
  insertSession,
  keepIdToken,
  openSession,
  SESSION_MS,
  type OpenedSession,
} from "../../../store/auth/sessions.ts";
import { hashSecret, newSecret } from "../../../store/auth/tokens.ts";
import { CALLBACK_PATH, stateOf, type IdentityProvider, type SignedIn } from "../../auth/identity-provider.ts";
import { problemOf, toFailure } from "../../http/problem.ts";
import {
  clearSignInCookie,
  idTokenCipher,
  sessionSecretOf,
  setSessionCookie,
  setSignInCookie,
  signInSecretOf,
} from "../../auth/session-cookie.ts";
import { SIGN_IN_STYLE, signInProblemPage } from "../../auth/sign-in-page.ts";
import { rightsOf } from "../../../domain/access/rights.ts";

export type Identity = { provider: IdentityProvider; rules: SignInRules };
export type SignInDeps = {
  pool: Pool;
  now: () => Date;
  settings: Pick<ServerSettings, "mode" | "auth"> & { server: Pick<ServerSettings["server"], "publicUrl"> };
  /** Absent if OIDC sign-in is not configured. */
  identity?: Identity | undefined;
  secure: boolean;
};
type App = Parameters<FastifyPluginAsyncZod>[0];

/** A sign-in takes one or two requests, so this allows for many users behind one address. */
const PER_MINUTE = { rateLimit: { max: 30, timeWindow: 60_000 } } as const;
const LINKS_PER_MINUTE = { rateLimit: { max: 10, timeWindow: 60_000 } } as const;

/** Mounted at the root: `/login`, `/login/oidc` and the OIDC callback. */
export const signInRoutes =
  (deps: SignInDeps): FastifyPluginAsyncZod =>
  async (app) => {
    app.setErrorHandler((error, request, reply) => {
      const known = toFailure(error as Parameters<typeof toFailure>[0], 0);
      request.log[known.status >= 500 ? "error" : "warn"]({ err: known, code: known.code }, "sign-in failed");
      if (!(request.headers.accept ?? "").includes("text/html")) throw known;
      const { title, detail, code, requestId } = problemOf(known, request);
      const again = deps.identity === undefined ? undefined : againAt(request);
      return reply
        .code(known.status)
        .header("cache-control", "no-store")
        .type("text/html; charset=utf-8")
        .send(signInProblemPage({ title, detail, code, requestId, again }));
    });
    app.get("/login/style.css", async (_request, reply) => reply.type("text/css; charset=utf-8").send(SIGN_IN_STYLE));
    linkRoute(app, deps);
    beginRoute(app, deps);
    callbackRoute(app, deps);
  };

/** The URL for retrying the sign-in, with the return page if known. */
function againAt(request: FastifyRequest): string {
  const { return: wanted } = request.query as { return?: unknown };
  const isPage = typeof wanted === "string" && wanted !== "/" && isLocalPath(wanted);
  return isPage ? `/login/oidc?return=${encodeURIComponent(wanted)}` : "/login/oidc";
}

/** Lists the sign-in methods. Mounted below `/api/v1`, and needs no credential. */
export const signInWaysRoutes =
  ({ identity, settings }: Pick<SignInDeps, "identity" | "settings">): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "GET",
      url: "/sign-in",
      schema: {
        tags: ["system"],
        summary: "List the available sign-in methods",
        response: { 200: signInWays },
      },
      handler: async () => ({
        oidc: identity === undefined ? null : { url: "/login/oidc" },
        apiTokens: settings.auth.apiTokens,
      }),
    });
  };

/** `GET /login?link=…` consumes the link and redirects to the web UI. A HEAD request must not consume it. */
const linkRoute = (app: App, deps: SignInDeps): unknown =>
  app.route({
    method: "GET",
    url: "/login",
    exposeHeadRoute: false,
    config: LINKS_PER_MINUTE,
    schema: { querystring: z.object({ link: z.string().min(1).max(200) }) },
    handler: async (request, reply) => {
      const object = "login link";
      if (deps.settings.auth.loginLinks !== true) {
        if (deps.settings.mode !== "development") throw failure("not_found", { what: "sign-in by login link" });
        if (!isLocal(request)) throw await refuse(deps, request, object, failure("login_link_not_local", undefined));
      }
      const session = await openSession(deps.pool, request.query.link, browserOf(request, deps), deps.now());
      if (session === undefined) throw await refuse(deps, request, object, failure("login_link_invalid", undefined));
      const entry = { principal: session.principal, action: "session.login", object, outcome: "accepted" } as const;
      await audit(deps.pool, { ...entry, detail: { address: request.ip } }, deps.now());
      return goOn(reply, deps, session, "/");
    },
  });

const beginRoute = (app: App, deps: SignInDeps): unknown =>
  app.route({
    method: "GET",
    url: "/login/oidc",
    exposeHeadRoute: false,
    config: PER_MINUTE,
    schema: { querystring: z.object({ return: z.string().max(4_000).default("/") }) },
    handler: async (request, reply) => {
      if (deps.identity === undefined) throw failure("sign_in_not_configured", undefined);
      const returnTo = request.query.return;
      if (!isLocalPath(returnTo)) {
        const message = "return must be a path on this server, for example /rollouts";
        throw await refuse(deps, request, "oidc", failure("invalid_request", { message }));
      }
      const secret = newSecret("myr_signin_");
      const url = await deps.identity.provider.begin(secret);
      await beginSignIn(deps.pool, { secret, returnTo, now: deps.now() });
      setSignInCookie(request, reply, {
        state: stateOf(secret),
        secret,
        maxAgeS: SIGN_IN_MS / 1_000,
        secure: deps.secure,
      });
      return reply.header("cache-control", "no-store").redirect(url.href, 303);
    },
  });

const callbackRoute = (app: App, deps: SignInDeps): unknown =>
  app.route({
    method: "GET",
    url: CALLBACK_PATH,
    exposeHeadRoute: false,
    config: PER_MINUTE,
    // pass the provider's response on unchanged; the library validates it
    schema: { querystring: z.looseObject({ state: z.string().max(200).optional() }) },
    handler: async (request, reply) => {
      if (deps.identity === undefined) throw failure("sign_in_not_configured", undefined);
      const begun = await takeBegun(deps, request, reply, request.query.state ?? "");
      let user: SignedIn;
      try {
        const url = new URL(request.url, deps.settings.server.publicUrl);
        user = await deps.identity.provider.finish(begun.secret, url);
      } catch (error) {
        throw isFailure(error) ? await refuse(deps, request, "oidc", error) : error;
      }
      const session = await openFor(deps, deps.identity.rules, user, request);
      return goOn(reply, deps, session, begun.returnTo);
    },
  });

/** Consumes this browser's pending sign-in, so that a callback cannot be replayed. */
async function takeBegun(
  deps: SignInDeps,
  request: FastifyRequest,
  reply: FastifyReply,
  state: string,
): Promise<{ secret: string; returnTo: string }> {
  const secret = signInSecretOf(request, state, deps.secure);
  // The cookie's name has only a prefix of the state, so compare the full state.
  const isMine = secret !== undefined && stateOf(secret) === state;
  const begun = isMine ? await takeSignIn(deps.pool, secret, deps.now()) : undefined;
  if (isMine) clearSignInCookie(reply, state, deps.secure);
  if (secret === undefined || begun === undefined)
    throw await refuse(deps, request, "oidc", failure("sign_in_unknown", undefined));
  return { secret, returnTo: begun.returnTo };
}

/** Opens a session for the user in the provider's claims, or audits the refusal under that user's name. */
async function openFor(
  deps: SignInDeps,
  rules: SignInRules,
  { claims, idToken }: SignedIn,
  request: FastifyRequest,
): Promise<OpenedSession> {
  const verdict = evaluateSignIn(claims, rules);
  const { iss: issuer, sub: subject } = claims;
  if (verdict.do === "refuse") {
    const error =
      verdict.code === "sign_in_name_refused" ? failure(verdict.code, verdict) : failure(verdict.code, verdict);
    const claimed = verdict.code === "sign_in_name_refused" ? undefined : verdict.name;
    throw await refuse(deps, request, "oidc", error, { claimed, subject });
  }
  const { name } = verdict;
  const rights = rightsOf(verdict);
  const now = deps.now();
  const session = await transaction(deps.pool, async (tx) => {
    if (!(await bindUser(tx, { issuer, subject, name, now }))) return undefined;
    const opened = await insertSession(tx, {
      principal: name,
      ...rights,
      via: "oidc",
      // Approvals store it, and they appear in workflow histories.
      account: hashSecret(JSON.stringify([issuer, subject])).toString("hex"),
      now,
      ...browserOf(request, deps),
    });
    await keepIdToken(tx, opened.secret, idTokenCipher(opened.secret).seal(Buffer.from(idToken)));
    const entry = { principal: name, action: "session.login", object: "oidc", outcome: "accepted" } as const;
    await appendAudit(tx, { ...entry, detail: { ...rights, issuer, subject, address: request.ip } }, now);
    return opened;
  });
  if (session !== undefined) return session;
  const because = `the name ${name} belongs to another account at the identity provider`;
  throw await refuse(deps, request, "oidc", failure("sign_in_name_refused", { because }), { claimed: name, subject });
}

const browserOf = (request: FastifyRequest, { secure }: SignInDeps) => ({
  address: request.ip,
  agent: request.headers["user-agent"] ?? "",
  replaces: sessionSecretOf(request, secure),
});

/** Audits a failed sign-in, and returns `error` for the caller to throw. */
async function refuse<F extends { code: string; message: string }>(
  deps: SignInDeps,
  request: FastifyRequest,
  object: string,
  error: F,
  who: { claimed?: string | undefined; subject?: string } = {},
): Promise<F> {
  const detail = {
    address: request.ip,
    because: error.message,
    ...(who.subject !== undefined && { subject: who.subject }),
  };
  const entry: AuditEntry = {
    principal: "unknown",
    claimed: who.claimed,
    action: "session.login",
    object,
    outcome: "refused",
  };
  await audit(deps.pool, { ...entry, code: error.code, detail }, deps.now());
  return error;
}

/** Sets the session cookie and redirects to the requested page. */
const goOn = (reply: FastifyReply, deps: SignInDeps, session: OpenedSession, to: string): FastifyReply =>
  setSessionCookie(reply, session.secret, SESSION_MS / 1_000, deps.secure)
    .header("referrer-policy", "no-referrer")
    .header("cache-control", "no-store")
    .redirect(to, 303);

const LOOPBACK = /^(127\.\d+\.\d+\.\d+|::1|::ffff:127\.\d+\.\d+\.\d+)$/;
/** A forwarded request is not local, whether or not the proxy is trusted. */
const isLocal = (request: FastifyRequest): boolean =>
  LOOPBACK.test(request.ip) &&
  LOOPBACK.test(request.socket.remoteAddress ?? "") &&
  request.headers["x-forwarded-for"] === undefined &&
  request.headers.forwarded === undefined;
