/**
 * `POST /gitops/webhook`: a push wakes the sync. `domain/gitops/webhook.ts` has the authentication schemes.
 * The payload only labels logs and traces; the sync uses the remote's head at fetch time.
 */
import "@fastify/rate-limit";
import { createHash, createHmac, timingSafeEqual } from "node:crypto";
import type { FastifyInstance, FastifyPluginAsync, FastifyRequest } from "fastify";
import { secretValues, type SecretValues } from "../../../domain/config/rotation.ts";
import { failure } from "../../../domain/errors.ts";
import { createReplayGuard, findCredentials, type Credential, type Proofs } from "../../../domain/gitops/webhook.ts";
import { subjectOfPush } from "../../../domain/trace.ts";
import { audit } from "../../../store/auth/audit.ts";
import { noteDelivery } from "../../../store/gitops/gitops.ts";
import { askForSync, requireRepository, type GitopsRouteDeps } from "./gitops.ts";

export type GitopsWebhookDeps = GitopsRouteDeps & {
  /** `gitops.webhookSecret`; undefined when none is configured. Read at each delivery, so that rotating needs no restart. */
  secret: () => Promise<string | undefined>;
  /** The limit of deliveries per minute, across all senders. */
  perMinute?: number;
};

const MAX_BYTES = 1024 ** 2;
const PER_MINUTE = 60;
/** Per client address. Further requests get 429 and no audit row. */
const REFUSALS_PER_MINUTE = 20;
const REFUSAL = {
  principal: "unknown",
  action: "gitops.webhook",
  object: "gitops",
  outcome: "refused",
  code: "unauthenticated",
} as const;

const PROOFS: Proofs = {
  hmacSha256: (key, ...parts) => parts.reduce((hmac, part) => hmac.update(part), createHmac("sha256", key)).digest(),
  // Hashed first, so that the time does not reveal the secret's length.
  equal: (a, b) => timingSafeEqual(sha256(a), sha256(b)),
};
const sha256 = (bytes: Uint8Array): Buffer => createHash("sha256").update(bytes).digest();

const SCHEMA = {
  tags: ["gitops"],
  summary: "Receive a Git push webhook",
  description:
    "Authenticated by `X-Hub-Signature-256` (GitHub), `X-Gitlab-Token` or `webhook-signature` (GitLab), " +
    "`X-Hub-Signature` with SHA-256 (Bitbucket), or the password of Basic authentication (Azure DevOps).",
  security: [],
};

export const gitopsWebhookRoutes =
  (deps: GitopsWebhookDeps): FastifyPluginAsync =>
  async (app) => {
    readRawJson(app);
    const isFirst = createReplayGuard();
    const count = app.createRateLimit({
      max: deps.perMinute ?? PER_MINUTE,
      timeWindow: 60_000,
      keyGenerator: () => "gitops-webhook",
    });
    const countRefusal = app.createRateLimit({
      max: REFUSALS_PER_MINUTE,
      timeWindow: 60_000,
      keyGenerator: (request) => `gitops-webhook-refused:${request.ip}`,
    });
    const refuse = async (request: FastifyRequest): Promise<never> => {
      const limit = await countRefusal(request);
      if (!limit.isAllowed && limit.isExceeded) throw failure("rate_limited", { retryAfterS: limit.ttlInSeconds });
      await audit(deps.pool, REFUSAL, deps.now());
      throw failure("unauthenticated", undefined);
    };
    app.route({
      method: "POST",
      url: "/gitops/webhook",
      bodyLimit: MAX_BYTES,
      schema: SCHEMA,
      // Runs before the body is read: without a secret the webhook is off, and an unauthenticated body is not awaited.
      onRequest: async (request) => ((await credentialsOf(request, deps)).length === 0 ? refuse(request) : undefined),
      handler: async (request, reply) => {
        const body = Buffer.isBuffer(request.body) ? request.body : Buffer.alloc(0);
        const valid = (await credentialsOf(request, deps)).find(({ covers }) => covers(body));
        if (valid === undefined) return refuse(request);
        if (valid.nonce !== undefined && !isFirst(valid.nonce, deps.now().getTime())) return refuse(request);
        request.subject = subjectOfPush(payloadOf(body));
        const limit = await count(request);
        if (!limit.isAllowed && limit.isExceeded) throw failure("rate_limited", { retryAfterS: limit.ttlInSeconds });
        requireRepository(deps);
        const at = deps.now();
        await noteDelivery(deps.pool, at);
        return reply.code(202).send(await askForSync(deps, at, "webhook"));
      },
    });
  };

async function readSecrets({ secret }: GitopsWebhookDeps): Promise<SecretValues> {
  const text = (await secret())?.trim();
  if (text === undefined || text === "") throw failure("webhook_not_configured", undefined);
  return secretValues(text, "the webhook secret");
}

/** Keeps JSON bodies as raw bytes, because the signature covers those. Any other content type gets 415. */
function readRawJson(app: FastifyInstance): void {
  app.removeAllContentTypeParsers();
  app.addContentTypeParser("application/json", { parseAs: "buffer", bodyLimit: MAX_BYTES }, (_request, body, done) => {
    done(null, body);
  });
}

async function credentialsOf(request: FastifyRequest, deps: GitopsWebhookDeps): Promise<Credential[]> {
  const header = (name: string): string[] => valuesOf(request, name);
  const nowMs = deps.now().getTime();
  return (await readSecrets(deps)).flatMap((secret) => findCredentials({ header, secret, nowMs, proofs: PROOFS }));
}

function payloadOf(body: Buffer): unknown {
  try {
    return body.length === 0 ? undefined : JSON.parse(body.toString("utf8"));
  } catch (error) {
    if (error instanceof SyntaxError) throw failure("unsupported_media_type", { want: "application/json" });
    throw error;
  }
}

/** Node joins repeated headers with a comma; the raw list keeps them apart. */
function valuesOf(request: FastifyRequest, name: string): string[] {
  const { rawHeaders } = request.raw;
  const values: string[] = [];
  for (let i = 0; i + 1 < rawHeaders.length; i += 2) {
    if (rawHeaders[i]?.toLowerCase() === name) values.push(rawHeaders[i + 1] ?? "");
  }
  return values.length > 0 ? values : [request.headers[name]].flat().filter((value) => value !== undefined);
}
