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
  /** The instance UIDs of the host's updater and collector, if they have run before. */
  instanceUids: z.array(z.guid()).max(2).default([]),
  /** The host's current secret, if it has one. */
  current: z.string().max(MAX_SECRET_CHARS).optional(),
  /** True if the host will keep using the shared token, and only checks that this is allowed. */
  shared: z.boolean().default(false),
});
export type ExchangeRequest = z.output<typeof exchangeRequest>;

export const exchangeResponse = z.object({
  /** Null if no new credential is needed. */
  secret: z
    .string()
    .regex(/^myr_host_[\w-]{20,}$/)
    .max(MAX_SECRET_CHARS)
    .nullable(),
  /** True if the host's agents keep their instance UIDs. They must then connect with the new secret. */
  keepsIdentity: z.boolean(),
});
export type ExchangeResponse = z.output<typeof exchangeResponse>;

/**
 * The response to a host that revokes its own credential. `shared` means that the credential stays valid, because
 * clones of the host use it.
 */
export const selfRevocation = z.object({ outcome: z.enum(["revoked", "already_invalid", "shared"]) });
export type SelfRevocation = z.output<typeof selfRevocation>;

export type ExchangeFacts = {
  token: { id: string; succeeds: readonly string[]; isClosed: boolean };
  current: { host: string; tokenId: string; isRevoked: boolean } | undefined;
  /** True if one of the host's agents already uses the shared token. */
  isMember: boolean;
  /** True if the host has a secret, even one that is unknown or belongs to another machine. */
  hasSecret: boolean;
  shared: boolean;
};
/** `host` is the existing host identity that the new secret takes over, or undefined for a new identity. */
export type Exchange = { do: "keep" | "refuse" } | { do: "issue"; host: string | undefined };

/** A closed token only replaces a valid secret. Viewers can read UIDs, so membership is no proof of being that host. */
export function decideExchange({ token, current, isMember, hasSecret, shared }: ExchangeFacts): Exchange {
  const isRelated = !shared && current !== undefined && [token.id, ...token.succeeds].includes(current.tokenId);
  const own = isRelated ? current : undefined;
  if (token.isClosed && own?.isRevoked !== false) return { do: isMember && (shared || !hasSecret) ? "keep" : "refuse" };
  if (shared || (own?.tokenId === token.id && !own.isRevoked)) return { do: "keep" };
  return { do: "issue", host: own?.host };
}

/** What a secret was issued for. `claims`: instance UIDs that the host had with the shared token. */
export type HostGrant = { host: string; tokenId: string; hostName: string; claims: readonly string[]; issuedAt: Date };

/** Whether a secret proves that its issuer knew the enrollment token. Secrets from release 0.3.0 carry no proof. */
export type Proof = "valid" | "invalid" | "absent";
export type RecoveringToken = { watchOnly: boolean; unprovenUntilMs: number | null };

/** Whether to treat a secret that is not in the database as lost in a restore, rather than as forged. */
export function isRecoverable(proof: Proof, { watchOnly, unprovenUntilMs }: RecoveringToken, nowMs: number): boolean {
  if (watchOnly) return false;
  return proof === "valid" || (proof === "absent" && unprovenUntilMs !== null && nowMs < unprovenUntilMs);
}

export type RecoveryFacts = {
  /** The host's latest revocation. */
  revokedAt: Date | null;
  hasValidSecret: boolean;
  /**
   * When a user deleted the host, or null if its token is not closed. Deleting it is how an operator cuts off a host
   * that uses a shared token.
   */
  removedAt: Date | null;
};

/** The revocation that applies to a secret which a database restore has lost, or null if the secret is valid. */
export function inheritedRevocation(issuedAt: Date, facts: RecoveryFacts): Date | null {
  const { revokedAt, hasValidSecret, removedAt } = facts;
  if (revokedAt !== null && (!hasValidSecret || revokedAt >= issuedAt)) return revokedAt;
  return removedAt !== null && removedAt >= issuedAt ? removedAt : null;
}
