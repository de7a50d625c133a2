/**
 * Authenticates agents by the SHA-256 of their token, or else by client certificate. Results are cached for
 * two seconds and a notification clears the cache, so a revoked credential works for two seconds at most.
 */
import type { Validity } from "../../../domain/agents/client-certificates.ts";
import { decideHostAgent, type Applicant } from "../../../domain/agents/host-agents.ts";
import { MAX_SECRET_CHARS } from "../../../domain/agents/host-credential.ts";
import type { Keys } from "../../../domain/config/rotation.ts";
import {
  deniedSubjects,
  endedEnrollments,
  findEnrollments,
  type Enrollment,
  type OwnCredential,
} from "../../../store/auth/credentials.ts";
import { admitHostAgent, readEnrolledHosts } from "../../../store/auth/host-agents.ts";
import { revokedSince } from "../../../store/auth/host-credentials.ts";
import { recoverHostCredentials } from "../../../store/auth/recover-credentials.ts";
import { readMemberships, readOpenTokens } from "../../../store/auth/token-members.ts";
import { hashSecret } from "../../../store/auth/tokens.ts";
import type { Pool } from "../../../store/database.ts";
import { createHostSecrets } from "../../auth/host-secret.ts";
import { createBatchedLookup, type BatchedLookup } from "./batched-lookup.ts";
import type { ShownCertificate } from "./client-certificate.ts";

export type Credential = {
  /** As stored in the database: `token:<id>` or `cert:<subject>`. */
  name: string;
  /** For display: the token's name or the certificate's subject. */
  title: string;
  labels: Record<string, string>;
  /** Names of the predecessor credentials, whose agents may switch to this one. */
  succeeds: readonly string[];
  /** When the credential expires; undefined means never. */
  endsAtMs: number | undefined;
  certificate?: Validity;
  /** Set for a host credential. The other fields are then those of its enrollment token. */
  own?: OwnCredential;
  /** A shared token that accepts no new hosts. */
  isClosed?: boolean;
  /** Agents with this credential are only watched. None of them becomes a managed collector or an updater. */
  watchOnly?: boolean;
};
export type Shown = { authorization: string | undefined; certificate: ShownCertificate };
export type Credentials = {
  /** Undefined for an invalid credential (401). Rejects if the database is unavailable. */
  check(shown: Shown): Promise<Credential | undefined>;
  /** Looks up these credentials, and returns a predicate for whether one is revoked, denied or expired. */
  ended(credentials: Iterable<Credential>): Promise<(credential: Credential) => boolean>;
  /** Whether a shared token was closed at the handshake, or at the last call of `ended`. */
  isClosed(credential: Credential): boolean;
  /** Whether such a token accepts this instance UID now. */
  isMember(credential: Credential, uid: string): Promise<boolean>;
  /** Whether a host credential serves this agent. It admits the agent if it can. */
  serves(credential: Credential, applicant: Applicant): Promise<boolean>;
  /** Clears the cache. */
  forget(): void;
};
type Deps = { pool: Pool; keys: Keys; now: () => Date };

const cached = { keepMs: 2_000, nowMs: () => performance.now() };
const TOKEN = "token:";
const CERTIFICATE = "cert:";

export function createCredentials({ pool, keys, now }: Deps): Credentials {
  const recovered = createRecovery({ pool, keys, now });
  const tokens = createBatchedLookup<Enrollment>({
    ...cached,
    query: (hashes) =>
      findEnrollments(
        pool,
        hashes.map((hash) => Buffer.from(hash, "hex")),
        now(),
      ),
  });
  const denied = createBatchedLookup<true>({
    ...cached,
    query: async (subjects) => new Map((await deniedSubjects(pool, subjects)).map((subject) => [subject, true])),
  });
  const members = createBatchedLookup<string[]>({ ...cached, query: (uids) => readMemberships(pool, uids) });
  const reopened = createBatchedLookup({ ...cached, keepMs: 0, query: (ids) => readOpenTokens(pool, ids) });
  let closed: ReadonlySet<string> = new Set();

  const byToken = async (authorization: string): Promise<Credential | undefined> => {
    const token = /^Bearer +(\S+)$/i.exec(authorization)?.[1];
    if (token === undefined || token.length > MAX_SECRET_CHARS) return undefined;
    const found = (await tokens.ask(hashSecret(token).toString("hex"))) ?? (await recovered.ask(token));
    if (found === undefined) return undefined;
    const endsAtMs = found.expiresAt?.getTime();
    return endsAtMs !== undefined && endsAtMs <= now().getTime() ? undefined : tokenCredential(found, endsAtMs);
  };
  const byCertificate = async ({
    subject,
    validFromMs: fromMs,
    validToMs: toMs,
  }: Extract<ShownCertificate, { shown: "valid" }>) =>
    (await denied.ask(subject)) === true
      ? undefined
      : {
          name: CERTIFICATE + subject,
          title: subject,
          labels: {},
          succeeds: [],
          endsAtMs: toMs,
          certificate: { fromMs, toMs },
        };

  return {
    async check({ authorization, certificate }) {
      // An invalid token must not fall back to the client certificate.
      if (authorization !== undefined) return byToken(authorization);
      return certificate.shown === "valid" ? byCertificate(certificate) : undefined;
    },
    ended: createEndedCheck(pool, now, (names) => (closed = names)),
    isClosed: ({ name, own, isClosed }) => own === undefined && (isClosed === true || closed.has(name)),
    serves: createHostCheck(pool, now),
    isMember: async ({ name, succeeds }, uid) =>
      (await members.ask(uid))?.some((it) => it === name || succeeds.includes(it)) === true ||
      (await reopened.ask(name.slice(TOKEN.length))) === true,
    forget() {
      tokens.forget();
      recovered.forget();
      denied.forget();
      members.forget();
    },
  };
}

/** Looks up host secrets that a database restore has lost. Its writes have their own queue, so known hosts do not wait. */
function createRecovery({ pool, keys, now }: Deps): BatchedLookup<Enrollment | undefined> {
  const hostSecrets = createHostSecrets(keys);
  return createBatchedLookup({
    ...cached,
    async query(secrets) {
      const verified = secrets.flatMap((secret) => {
        const decrypted = hostSecrets.read(secret);
        return decrypted === undefined ? [] : [{ ...decrypted, hash: hashSecret(secret) }];
      });
      if (verified.length === 0) return new Map<string, Enrollment>();
      await recoverHostCredentials(pool, verified, now());
      const found = await findEnrollments(
        pool,
        verified.map(({ hash }) => hash),
        now(),
      );
      return new Map(verified.map(({ secret, hash }) => [secret, found.get(hash.toString("hex"))]));
    },
  });
}

/** Reconnecting and refused agents need only a batched read. */
function createHostCheck(pool: Pool, now: () => Date): Credentials["serves"] {
  const hosts = createBatchedLookup({ ...cached, keepMs: 0, query: (ids) => readEnrolledHosts(pool, ids) });
  return async ({ own }, applicant) => {
    const host = own && (await hosts.ask(own.host));
    if (own === undefined || host === undefined) return false;
    const decision = decideHostAgent(host, applicant, now().getTime());
    return decision.do === "add" ? admitHostAgent(pool, own.host, applicant, now()) : decision.do === "keep";
  };
}

function createEndedCheck(pool: Pool, now: () => Date, onClosed: (names: Set<string>) => void): Credentials["ended"] {
  let checkedAt: Date | null = null;
  return async (credentials) => {
    const all = Array.from(credentials);
    const names = Array.from(new Set(all.map(({ name }) => name)));
    const named = (kind: string) => names.flatMap((name) => (name.startsWith(kind) ? [name.slice(kind.length)] : []));
    const [ids, subjects] = [named(TOKEN), named(CERTIFICATE)];
    const found = ids.length === 0 ? [] : [...(await endedEnrollments(pool, ids, now()))];
    onClosed(new Set(found.flatMap(([id, how]) => (how === "closed" ? TOKEN + id : []))));
    const tokens = new Map(found.filter(([, how]) => how !== "closed"));
    const denied = new Set(subjects.length === 0 ? [] : await deniedSubjects(pool, subjects));
    const hosts = all.some(({ own }) => own !== undefined) ? await revokedSince(pool, checkedAt) : undefined;
    checkedAt = hosts?.at ?? checkedAt;
    const revoked = new Set(hosts?.ids);
    // This runs for every connection every two seconds, and mostly nothing has ended.
    if (tokens.size + denied.size + revoked.size === 0) return () => false;
    return ({ name, own }) => {
      if (name.startsWith(CERTIFICATE)) return denied.has(name.slice(CERTIFICATE.length));
      const how = tokens.get(name.slice(TOKEN.length));
      return own === undefined ? how !== undefined : how === "revoked" || revoked.has(own.id);
    };
  };
}

const tokenCredential = (found: Enrollment, endsAtMs: number | undefined): Credential => ({
  name: TOKEN + found.id,
  title: found.name,
  labels: found.labels,
  succeeds: found.succeeds.map((id) => TOKEN + id),
  endsAtMs,
  ...(found.watchOnly && { watchOnly: true }),
  ...(found.own === null ? { isClosed: found.isClosed } : { own: found.own }),
});
