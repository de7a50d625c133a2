/** The exchange of a shared enrollment token for a host's own credential. */
import { z } from "zod";
import { BRAND } from "../brand.ts";

export const HOST_SECRET_PREFIX = "myr_host_";
/** A host secret contains the host name, which can take 1,020 bytes. */
export const MAX_SECRET_CHARS = 2_048;
/** Not below /api, where older servers answer an unknown path with 401 and count it as a failed sign-in. */
export const EXCHANGE_PATH = `${BRAND.opampPath}/credential`;

export const isHostSecret = (secret: string): boolean => secret.startsWith(HOST_SECRET_PREFIX);

export const exchangeRequest = z.object({
  hostName: z.string().regex(/^[^\p{C}]{1,255}$/u, "must be 1 to 255 printable characters"),
  /** Of the updater and the collector, if they have run before. */
  instanceUids: z.array(z.guid()).max(2).default([]),
  /** The host credential that the host has now. */
  current: z.string().max(MAX_SECRET_CHARS).optional(),
  /** The host will use the shared token, and only asks whether it may. */
  shared: z.boolean().default(false),
});
export type ExchangeRequest = z.output<typeof exchangeRequest>;

export const exchangeResponse = z.object({
  /** Null: no new credential is needed. */
  secret: z
    .string()
    .regex(/^myr_host_[\w-]{20,}$/)
    .max(MAX_SECRET_CHARS)
    .nullable(),
  /** The host's agents keep their instance UIDs, and from then on need the new secret. */
  keepsIdentity: z.boolean(),
});
export type ExchangeResponse = z.output<typeof exchangeResponse>;

/** The answer to a host that revokes its own credential. `shared`: it stays valid, because clones of the host use it. */
export const selfRevocation = z.object({ outcome: z.enum(["revoked", "already_invalid", "shared"]) });
export type SelfRevocation = z.output<typeof selfRevocation>;

export type ExchangeFacts = {
  token: { id: string; succeeds: readonly string[]; isClosed: boolean };
  current: { host: string; tokenId: string; isRevoked: boolean } | undefined;
  /** One of the host's agents uses the shared token. */
  isMember: boolean;
  shared: boolean;
};
/** `host`: the identity that the new secret continues. */
export type Exchange = { do: "keep" | "refuse" } | { do: "issue"; host: string | undefined };

export function decideExchange({ token, current, isMember, shared }: ExchangeFacts): Exchange {
  const isRelated = !shared && current !== undefined && [token.id, ...token.succeeds].includes(current.tokenId);
  const own = isRelated ? current : undefined;
  const isEnrolled = own === undefined ? isMember : !own.isRevoked;
  if (token.isClosed && !isEnrolled) return { do: "refuse" };
  if (shared || (own?.tokenId === token.id && !own.isRevoked)) return { do: "keep" };
  return { do: "issue", host: own?.host };
}

/** What a secret was issued for. `claims`: instance UIDs that the host had with the shared token. */
export type HostGrant = { host: string; tokenId: string; hostName: string; claims: readonly string[]; issuedAt: Date };

/** Whether a secret shows that its issuer knew the enrollment token. Those of release 0.3.0 do not. */
export type Proof = "valid" | "invalid" | "absent";
export type RecoveringToken = { watchOnly: boolean; unprovenUntilMs: number | null };

/** Whether a secret that the database lacks is taken for one that a restore has lost, and not for a forgery. */
export function isRecoverable(proof: Proof, { watchOnly, unprovenUntilMs }: RecoveringToken, nowMs: number): boolean {
  if (watchOnly) return false;
  return proof === "valid" || (proof === "absent" && unprovenUntilMs !== null && nowMs < unprovenUntilMs);
}

export type RecoveryFacts = {
  /** The host's latest revocation. */
  revokedAt: Date | null;
  hasValidSecret: boolean;
  /** When a user deleted the host, if its token is closed. That is how a host that shares a token is cut off. */
  removedAt: Date | null;
};

/** The revocation that applies to a secret which a database restore has lost, or null if the secret is valid. */
export function inheritedRevocation(issuedAt: Date, facts: RecoveryFacts): Date | null {
  const { revokedAt, hasValidSecret, removedAt } = facts;
  if (revokedAt !== null && (!hasValidSecret || revokedAt >= issuedAt)) return revokedAt;
  return removedAt !== null && removedAt >= issuedAt ? removedAt : null;
}
