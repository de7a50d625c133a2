/** Where `myriarch-updater enroll` exchanges an enrollment token for the host's own credential, and `unenroll` revokes it. */
import { randomUUID } from "node:crypto";
import type { FastifyRequest } from "fastify";
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import {
  decideExchange,
  EXCHANGE_PATH,
  exchangeRequest,
  type ExchangeRequest,
  type ExchangeResponse,
  type SelfRevocation,
} from "../../../domain/agents/host-credential.ts";
import { isCopy } from "../../../domain/agents/host-agents.ts";
import type { Keys } from "../../../domain/config/rotation.ts";
import { failure } from "../../../domain/errors.ts";
import { readCredentialAgents } from "../../../store/agent/hosts.ts";
import { appendAudit } from "../../../store/auth/audit.ts";
import { findEnrollments, type Enrollment } from "../../../store/auth/credentials.ts";
import { readEnrolledHosts } from "../../../store/auth/host-agents.ts";
import {
  findFormerCredential,
  findHostCredential,
  findHostCredentials,
  insertHostCredential,
  revokeHostCredential,
} from "../../../store/auth/host-credentials.ts";
import { recoverHostCredentials } from "../../../store/auth/recover-credentials.ts";
import { readMemberships } from "../../../store/auth/token-members.ts";
import { hashSecret } from "../../../store/auth/tokens.ts";
import { transaction, type Pool } from "../../../store/database.ts";
import { bearerOf } from "../../auth/auth.ts";
import { createHostSecrets } from "../../auth/host-secret.ts";
import { deleteAgents } from "../agent/delete-agents.ts";
import { auditRevocation } from "./host-credentials.ts";

type Deps = { pool: Pool; keys: Keys; now: () => Date };
type SharedToken = Enrollment & { secret: string };

export const credentialExchangeRoute =
  (deps: Deps): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "POST",
      url: EXCHANGE_PATH,
      bodyLimit: 4_096,
      schema: { hide: true, body: exchangeRequest },
      handler: async (request, reply) => {
        const answer = await exchange(deps, await sharedTokenOf(request, deps), request.body, request.ip);
        return reply.header("cache-control", "no-store").send(answer);
      },
    });
    app.route({
      method: "DELETE",
      url: EXCHANGE_PATH,
      bodyLimit: 4_096,
      schema: { hide: true },
      handler: (request) => revokeOwn(deps, bearerOf(request) ?? "", request.ip),
    });
  };

/**
 * Revokes the caller's host credential. The secret must still be valid, so that a replaced secret cannot disconnect the
 * host that has the new one.
 */
async function revokeOwn({ pool, keys, now }: Deps, secret: string, address: string): Promise<SelfRevocation> {
  const decrypted = createHostSecrets(keys).read(secret);
  if (decrypted !== undefined) await recoverHostCredentials(pool, [decrypted], now());
  return transaction(pool, async (tx): Promise<SelfRevocation> => {
    const host = (await findHostCredential(tx, secret))?.host;
    if (host === undefined) throw failure("unauthenticated", undefined);
    const isValid = (await findEnrollments(tx, [hashSecret(secret)], now())).size > 0;
    const row = (await findHostCredentials(tx, { id: host, name: null })).find(({ id }) => id === host);
    if (!isValid || row === undefined) return { outcome: "already_invalid" };
    if (row.usedBy.length > 1) return { outcome: "shared" };
    await revokeHostCredential(tx, host);
    // Delete the host's agents, so that no fleet or rollout waits for it, and it can return as a watched host.
    const request = { principal: "system", reason: `unenrolled by the host, from ${address}`, now: now() };
    const deleted = await deleteAgents(tx, await readCredentialAgents(tx, host), { ...request, force: true });
    await auditRevocation(tx, row, request, deleted.find(({ fleet }) => fleet !== null)?.fleet);
    return { outcome: "revoked" };
  });
}

/**
 * Authenticates the request's enrollment token. A host credential is rejected, because a compromised host could
 * otherwise obtain a second credential before its own is revoked.
 */
async function sharedTokenOf(request: FastifyRequest, { pool, now }: Deps): Promise<SharedToken> {
  const secret = bearerOf(request);
  if (secret === undefined) throw failure("unauthenticated", undefined);
  const [token] = (await findEnrollments(pool, [hashSecret(secret)], now())).values();
  if (token === undefined || token.own !== null) throw failure("unauthenticated", undefined);
  if (token.watchOnly) throw failure("token_watch_only", { name: token.name });
  return { ...token, secret };
}

async function exchange({ pool, keys, now }: Deps, token: SharedToken, body: ExchangeRequest, address: string) {
  const { hostName, instanceUids: claims, shared, current: presented = "" } = body;
  const secrets = createHostSecrets(keys);
  const former = secrets.read(presented);
  if (former !== undefined) await recoverHostCredentials(pool, [former], now());
  return transaction(pool, async (tx): Promise<ExchangeResponse> => {
    const found =
      (await findHostCredential(tx, presented)) ?? (former && (await findFormerCredential(tx, former.grant.host)));
    const enrolled = found && (await readEnrolledHosts(tx, [found.host])).get(found.host);
    const current = enrolled !== undefined && isCopy(enrolled, hostName, claims) ? undefined : found;
    const used = new Set([...(await readMemberships(tx, claims)).values()].flat());
    const isMember = [token.id, ...token.succeeds].some((id) => used.has(`token:${id}`));
    const decision = decideExchange({ token, current, isMember, hasSecret: presented !== "", shared });
    if (decision.do === "refuse") throw failure("token_closed", { name: token.name });
    if (decision.do !== "issue") return { secret: null, keepsIdentity: false };
    const host = decision.host ?? randomUUID();
    const grant = { host, tokenId: token.id, hostName, claims, issuedAt: now() };
    const secret = secrets.create(grant, token.secret);
    await insertHostCredential(tx, secret, grant);
    const entry = {
      action: "hosts.enroll",
      object: `host/${hostName}`,
      detail: { id: host, token: token.name, address },
    };
    await appendAudit(tx, { principal: "system", outcome: "accepted", ...entry }, now());
    return { secret, keepsIdentity: isMember || decision.host !== undefined };
  });
}
