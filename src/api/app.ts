/**
 * Builds the server's Fastify instance: authentication, error handling, routes and the web UI. It opens no port. The
 * composition root calls `listen` and attaches the OpAMP endpoint to `app.server`.
 */
import helmet from "@fastify/helmet";
import rateLimit from "@fastify/rate-limit";
import { randomUUID } from "node:crypto";
import { fastify, LogController, type FastifyBaseLogger, type FastifyInstance, type FastifyPluginAsync } from "fastify";
import { serializerCompiler, validatorCompiler, type ZodTypeProvider } from "fastify-type-provider-zod";
import type { Keys } from "../domain/config/rotation.ts";
import type { ServerSettings } from "../domain/config/server-config.ts";
import type { RecordWork } from "../domain/trace.ts";
import { auditHead } from "../store/auth/audit-read.ts";
import type { Pool } from "../store/database.ts";
import { withdrawTokenApprovals } from "../store/rollout/withdraw-approvals.ts";
import { auditRefusals } from "./http/audit-refusals.ts";
import { authenticate, guard, LIMITS, type Limits } from "./auth/auth.ts";
import type { EventHub } from "./observe/event-hub.ts";
import { etags } from "./http/etag.ts";
import { watchAnswers, type Answered } from "./observe/http-metrics.ts";
import { idempotent } from "./http/idempotency.ts";
import { closeConnectionsWhenIdle, createListenerServer, type ListenerTls } from "./listener.ts";
import { describeApi, publishDescription } from "./openapi/openapi.ts";
import { answerBrokenRequest, answerProblems, answerUnroutable } from "./http/problem.ts";
import { traceRequests } from "./observe/request-spans.ts";
import { rejectMalformedRequests } from "./http/strict-requests.ts";
import { agentRoutes } from "./routes/agent/agents.ts";
import { hostRoutes } from "./routes/agent/hosts.ts";
import { auditRoutes } from "./routes/auth/audit.ts";
import { credentialExchangeRoute } from "./routes/auth/credential-exchange.ts";
import { credentialRoutes } from "./routes/auth/credentials.ts";
import { enrollmentRoutes } from "./routes/agent/enrollment.ts";
import { eventRoutes } from "./routes/events.ts";
import { fleetContentRoutes } from "./routes/fleet/fleet-contents.ts";
import { fleetRenderRoutes } from "./routes/fleet/fleet-render.ts";
import { fleetRoutes } from "./routes/fleet/fleets.ts";
import { flowGraphRoutes } from "./routes/fleet/flow-graphs.ts";
import { flowRoutes } from "./routes/fleet/data-flow.ts";
import { freezeRoutes } from "./routes/fleet/freezes.ts";
import { gitopsObjectRoutes } from "./routes/gitops/gitops-objects.ts";
import { noticeRoutes } from "./routes/notify/notices.ts";
import { notificationRoutes } from "./routes/notify/notifications.ts";
import { overviewRoutes } from "./routes/overview.ts";
import { pageRoutes } from "./routes/page.ts";
import { commitRoutes } from "./routes/gitops/commits.ts";
import { rollbackRoutes } from "./routes/rollout/rollback.ts";
import { rolloutChangeRoutes } from "./routes/rollout/rollout-changes.ts";
import { rolloutPageRoutes } from "./routes/rollout/rollout-pages.ts";
import { rolloutRoutes, type RolloutRouteDeps } from "./routes/rollout/rollouts.ts";
import { searchRoutes } from "./routes/search.ts";
import { sessionRoutes } from "./routes/auth/sessions.ts";
import { signInRoutes, signInWaysRoutes, type Identity } from "./routes/auth/sign-in.ts";
import { healthRoutes, systemRoutes } from "./routes/system.ts";
import { temporalUiRoutes } from "./routes/temporal-ui.ts";
import { tokenRoutes } from "./routes/auth/tokens.ts";
import { sessionCookieName } from "./auth/session-cookie.ts";
import type { Intake } from "./opamp/transport/intake.ts";
import { preferPauses } from "./stops/prefer-pauses.ts";
import { keepFailedStops } from "./stops/keep-failed-stops.ts";
import { createKeptStops, type KeptStops } from "./stops/kept-stops.ts";

export type ApiDeps = {
  settings: Pick<ServerSettings, "mode" | "server" | "auth"> & {
    artifacts?: ServerSettings["artifacts"];
    database?: Omit<ServerSettings["database"], "url">;
    gitops?: Pick<ServerSettings["gitops"], "links">;
    temporal: Pick<ServerSettings["temporal"], "uiUrl" | "uiUpstream" | "namespace">;
    notifications?: ServerSettings["notifications"];
    ownership?: ServerSettings["ownership"];
  };
  pool: Pool;
  hub: EventHub;
  now: () => Date;
  /** From `secrets.keyFile`. The first key encrypts; all keys can decrypt. */
  keys: Keys;
  /** A pino logger, see `createLogger`. */
  log: FastifyBaseLogger;
  version: string;
  controls: RolloutRouteDeps["controls"];
  /** Shared with the OpAMP server, if there is one. Closed with the application. */
  keptStops?: KeptStops | undefined;
  /** The OpAMP server's, if there is one. */
  intake?: Intake;
  temporal: { reachable: () => Promise<boolean>; hasWorker?: () => Promise<boolean> };
  /** Aborted when shutdown begins, so that load balancers do not send disconnected agents back here. */
  ending?: AbortSignal;
  /** Folder of the built web UI. */
  webDir: string;
  /** The identity provider. If absent, users sign in with API tokens. */
  identity?: Identity | undefined;
  /** Default: `LIMITS`. */
  limits?: Limits | undefined;
  /** Called for every response, for metrics. */
  onAnswered?: ((answered: Answered) => void) | undefined;
  /** Records request spans. Absent if tracing is off. */
  recordWork?: RecordWork | undefined;
  /** Absent if a proxy terminates TLS. */
  tls?: ListenerTls | undefined;
  plugins: {
    /** Mounted below `/api/v1` behind the guard: routes of gitops, artifacts, depots. */
    guarded: FastifyPluginAsync[];
    /** Mounted below `/api/v1`, each checks a credential of its own: webhook, artifact content. */
    ownCredential: FastifyPluginAsync[];
    /** Mounted at the root with credentials of their own: OpAMP over plain HTTP. */
    root: FastifyPluginAsync[];
  };
};

const BODY_LIMIT_BYTES = 1024 ** 2;

/** Builds the application, ready for `inject` or `listen`. Stop it with `app.close()`. */
export async function buildApi(deps: ApiDeps): Promise<FastifyInstance> {
  const app = fastify({
    serverFactory: (handler) => createListenerServer(handler, deps.tls),
    loggerInstance: deps.log,
    logController: new LogController({ disableRequestLogging: true }),
    genReqId: () => randomUUID(),
    bodyLimit: BODY_LIMIT_BYTES,
    trustProxy: deps.settings.server.trustedProxies.length === 0 ? false : deps.settings.server.trustedProxies,
    routerOptions: { maxParamLength: 300 },
    clientErrorHandler: answerBrokenRequest,
    frameworkErrors: (error, request, reply) => answerUnroutable(error, request, reply),
  }).withTypeProvider<ZodTypeProvider>();
  app.addHook("preClose", async () => closeConnectionsWhenIdle(app.server));
  app.setValidatorCompiler(validatorCompiler);
  app.setSerializerCompiler(serializerCompiler);
  answerProblems(app);
  const secure = deps.settings.server.publicUrl.startsWith("https:");
  await app.register(helmet, {
    contentSecurityPolicy: { useDefaults: false, directives: PAGE_POLICY },
    // HSTS is sent only over HTTPS, and not for subdomains, which may belong to others.
    xFrameOptions: { action: "deny" },
    hsts: secure && { maxAge: YEAR_S, includeSubDomains: false },
  });
  await app.register(rateLimit, { global: false });
  await app.register(describeApi(deps.version, sessionCookieName(secure)));
  logRequests(app);
  if (deps.onAnswered !== undefined) watchAnswers(app, deps.onAnswered);
  if (deps.recordWork !== undefined) traceRequests(app, deps.recordWork);
  logAuditHead(app, deps.pool);
  const auth = {
    pool: deps.pool,
    now: deps.now,
    apiTokens: deps.settings.auth.apiTokens,
    publicUrl: deps.settings.server.publicUrl,
    secure,
    limits: deps.limits ?? LIMITS,
  };
  if (deps.identity?.rules.requiredForTwoPerson === true) await withdrawTokenApprovals(deps.pool, deps.now());
  const onError = keepFailedStops(app, deps.keptStops ?? createKeptStops(deps.log), deps.now);
  guard(app, auth);
  rejectMalformedRequests(app);
  await app.register(apiV1(deps, auth, onError), { prefix: "/api/v1" });
  // Unknown API paths need a credential too. Without this route, the web UI's wildcard would serve them.
  app.get("/api/*", (_request, reply) => reply.callNotFound());
  await app.register(
    openly(async (scope) => {
      await scope.register(publishDescription);
      await scope.register(healthRoutes(deps));
      await scope.register(signInRoutes({ ...deps, secure }));
      await scope.register(credentialExchangeRoute(deps));
      const { uiUpstream } = deps.settings.temporal;
      if (uiUpstream !== undefined) await scope.register(temporalUiRoutes(uiUpstream, auth));
      await scope.register(pageRoutes(deps.webDir));
      for (const plugin of deps.plugins.root) await scope.register(plugin);
    }),
  );
  return app;
}

const YEAR_S = 365 * 86_400;
/** Browser features that the web UI never uses. */
const NO_DEVICES = "camera=(), microphone=(), geolocation=(), payment=(), usb=()";
/** The Content-Security-Policy: no inline scripts or styles, and no resources from other origins. */
const PAGE_POLICY = {
  "default-src": ["'none'"],
  "script-src": ["'self'"],
  "style-src": ["'self'"],
  "img-src": ["'self'", "data:"],
  "connect-src": ["'self'"],
  "form-action": ["'self'"],
  "base-uri": ["'none'"],
  "frame-ancestors": ["'none'"],
};

const apiV1 =
  (deps: ApiDeps, auth: Parameters<typeof guard>[1], onError: ReturnType<typeof keepFailedStops>): FastifyPluginAsync =>
  async (api) => {
    api.setErrorHandler(onError);
    etags(api);
    auditRefusals(api, deps);
    if (deps.intake !== undefined) preferPauses(api, deps.intake);
    idempotent(api, deps);
    await api.register(agentRoutes(deps));
    await api.register(hostRoutes(deps));
    await api.register(fleetRoutes(deps));
    await api.register(fleetContentRoutes(deps));
    await api.register(flowRoutes(deps));
    await api.register(flowGraphRoutes(deps));
    await api.register(fleetRenderRoutes(deps));
    const rollouts = { ...deps, temporalLinks: deps.settings.temporal, ownership: deps.settings.ownership };
    await api.register(rolloutRoutes(rollouts));
    await api.register(commitRoutes(rollouts));
    await api.register(rollbackRoutes(rollouts));
    await api.register(freezeRoutes(deps));
    await api.register(overviewRoutes({ ...deps, temporalLinks: deps.settings.temporal }));
    await api.register(searchRoutes(deps));
    await api.register(gitopsObjectRoutes(deps));
    await api.register(rolloutPageRoutes(deps));
    await api.register(rolloutChangeRoutes(deps));
    await api.register(tokenRoutes(deps));
    await api.register(credentialRoutes(deps));
    await api.register(enrollmentRoutes(deps));
    await api.register(auditRoutes(deps));
    await api.register(noticeRoutes(deps));
    await api.register(notificationRoutes(deps));
    await api.register(sessionRoutes({ ...deps, secure: auth.secure }));
    await api.register(systemRoutes(deps));
    const stillLive: Parameters<typeof eventRoutes>[0]["stillLive"] = async (request) =>
      (await authenticate(request, auth)) !== undefined;
    await api.register(eventRoutes({ hub: deps.hub, now: deps.now, stillLive }));
    for (const plugin of deps.plugins.guarded) await api.register(plugin);
    await api.register(
      openly(async (scope) => {
        await scope.register(signInWaysRoutes(deps));
        for (const plugin of deps.plugins.ownCredential) await scope.register(plugin);
      }),
    );
  };

/** A scope whose routes need no API credential. */
const openly =
  (plugin: FastifyPluginAsync): FastifyPluginAsync =>
  async (scope) => {
    scope.addHook("onRoute", (route) => {
      route.config = { access: "open", ...route.config };
    });
    await scope.register(plugin);
  };

/** Logs the audit chain's head, so that `audit verify --head` can detect a later truncation. */
function logAuditHead(app: FastifyInstance, pool: Pool): void {
  app.addHook("onReady", async () => {
    const head = await auditHead(pool).catch((error: Error) => {
      app.log.warn({ err: error }, "failed to read the audit log chain head");
      return null;
    });
    if (head !== null) app.log.info({ seq: head.seq.toString(), hash: head.hash }, "audit log chain head");
  });
}

/** One line per request that changed something or was refused; reads only at debug. */
function logRequests(app: FastifyInstance): void {
  app.addHook("onRequest", async (request, reply) => {
    reply.header("x-request-id", request.id).header("permissions-policy", NO_DEVICES);
  });
  app.addHook("onSend", async (request, reply, payload) => {
    // authenticated responses must not be cached, unless the route allows it
    if (request.url.startsWith("/api/") && !reply.hasHeader("cache-control")) reply.header("cache-control", "no-store");
    return payload;
  });
  app.addHook("onResponse", async (request, reply) => {
    const quiet = reply.statusCode < 400 && (request.method === "GET" || request.method === "HEAD");
    request.log[quiet ? "debug" : "info"](
      {
        req: request,
        status: reply.statusCode,
        ms: Math.round(reply.elapsedTime),
        principal: request.principal?.name,
        ...request.subject,
      },
      "request",
    );
  });
}
