/** API tokens and enrollment tokens. Only their hashes are stored. */
import { createHash, randomBytes } from "node:crypto";
import { CHANNELS } from "../../domain/channels.ts";
import { failure } from "../../domain/errors.ts";
import { notify, type Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";
import type { Rights } from "../../domain/access/rights.ts";

export const hashSecret = (secret: string): Buffer => createHash("sha256").update(secret).digest();
/** 256 random bits; the prefix lets scanners recognize a leaked one. */
export const newSecret = (prefix: "myr_api_" | "myr_enroll_" | "myr_link_" | "myr_session_" | "myr_signin_"): string =>
  prefix + randomBytes(32).toString("base64url");

export type ApiTokenRow = Rights & {
  id: string;
  name: string;
  owner: string;
  createdAt: Date;
  createdBy: string;
  /** The IDs of the API token that created this one, of that token's creator, and so on. */
  ancestors: string[];
  expiresAt: Date | null;
  revokedAt: Date | null;
};
export type EnrollmentTokenRow = Omit<ApiTokenRow, "owner" | keyof Rights> & {
  /** Names and patterns of the fleets that its hosts can join. Null: any fleet. */
  fleets: string[] | null;
  watchOnly: boolean;
  labels: Record<string, string>;
  /** The name of the predecessor token, whose agents can switch to this token and keep their UIDs. */
  successorOf: string | null;
  closedAt: Date | null;
};

const API_COLUMNS = `id, name, owner, role, fleet_roles as "fleetRoles", fleets_only as "fleetsOnly",
  created_at as "createdAt", created_by as "createdBy", ancestors,
  expires_at as "expiresAt", revoked_at as "revokedAt"`;
const ENROLLMENT_COLUMNS = `id, name, labels, fleets, watch_only as "watchOnly",
  created_at as "createdAt", created_by as "createdBy", ancestors,
  expires_at as "expiresAt", revoked_at as "revokedAt", closed_at as "closedAt",
  (select p.name from enrollment_tokens p where p.id = enrollment_tokens.successor_of) as "successorOf"`;

type Origin = { createdBy: string; ancestors?: readonly string[]; at: Date };
type NewApiToken = Rights & Origin & { name: string; owner: string; expiresAt: Date | null };
type NewEnrollmentToken = Origin & {
  name: string;
  labels: Record<string, string>;
  expiresAt: Date | null;
  fleets?: string[] | undefined;
  watchOnly?: boolean | undefined;
  /** The ID of the predecessor token, whose limits the new token inherits. */
  successorOf?: string;
  closedAt?: Date | null;
};

/** Serializes creation and revocation, so that a revocation misses no token. Take it before any row lock. */
export const lockTokens = (tx: Db): Promise<unknown> =>
  tx.query("select pg_advisory_xact_lock(hashtextextended('tokens', 167))");

/** The ancestors of a token that `creator` is about to create. Throws if `creator` has just been revoked. */
export async function lockAncestors(tx: Db, creator: { id: string } | undefined): Promise<string[]> {
  if (creator === undefined) return [];
  await lockTokens(tx);
  const { rows } = await tx.query<{ ancestors: string[] }>(
    "select ancestors from api_tokens where id = $1 and revoked_at is null",
    [creator.id],
  );
  if (rows[0] === undefined) throw failure("unauthenticated", undefined);
  return [creator.id, ...rows[0].ancestors];
}

/** Creates an API token and returns its secret, which cannot be read again. Undefined if the name is taken. */
export async function createApiToken(db: Db, it: NewApiToken): Promise<(ApiTokenRow & { token: string }) | undefined> {
  const token = newSecret("myr_api_");
  const { rows } = await db.query<ApiTokenRow>(
    `insert into api_tokens (name, owner, role, hash, created_by, expires_at, created_at, fleet_roles, fleets_only,
       ancestors)
     values ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)
     on conflict (name) do nothing returning ${API_COLUMNS}`,
    [
      it.name,
      it.owner,
      it.role,
      hashSecret(token),
      it.createdBy,
      it.expiresAt,
      it.at,
      jsonb(it.fleetRoles ?? []),
      it.fleetsOnly === true,
      it.ancestors ?? [],
    ],
  );
  return rows[0] && { ...rows[0], token };
}

/** Creates an enrollment token and returns its secret, which cannot be read again. Undefined if the name is taken. */
export async function createEnrollmentToken(
  db: Db,
  it: NewEnrollmentToken,
): Promise<(EnrollmentTokenRow & { token: string }) | undefined> {
  const token = newSecret("myr_enroll_");
  const { rows } = await db.query<EnrollmentTokenRow>(
    `insert into enrollment_tokens
       (name, labels, hash, created_by, expires_at, created_at, successor_of, closed_at, fleets, watch_only,
        ancestors, recovers_unproven_until)
     values ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, null)
     on conflict (name) do nothing returning ${ENROLLMENT_COLUMNS}`,
    [
      it.name,
      jsonb(it.labels),
      hashSecret(token),
      it.createdBy,
      it.expiresAt,
      it.at,
      it.successorOf ?? null,
      it.closedAt ?? null,
      it.fleets ?? null,
      it.watchOnly === true,
      it.ancestors ?? [],
    ],
  );
  if (rows[0] === undefined) return undefined;
  await notify(db, CHANNELS.credentials);
  return { ...rows[0], token };
}

/**
 * Creates a successor of token `id`. Agents of the old token can switch to it and keep their UIDs. If `endsAt` is set,
 * the old token expires no later than that. Returns undefined if there is no such token, and `name_taken` if the new
 * name is in use.
 */
export async function rotateEnrollmentToken(
  tx: Db,
  it: Origin & { id: string; name: string | undefined; endsAt: Date | null },
): Promise<(EnrollmentTokenRow & { token: string; predecessor: string }) | "name_taken" | undefined> {
  const { rows } = await tx.query<{
    name: string;
    labels: Record<string, string>;
    closedAt: Date | null;
    names: string[];
  }>(
    `select name, labels, closed_at as "closedAt", array(select n.name from enrollment_tokens n) as names
     from enrollment_tokens where id = $1 for update`,
    [it.id],
  );
  const old = rows[0];
  if (old === undefined) return undefined;
  const { createdBy, ancestors = [], at } = it;
  const name = it.name ?? nextName(old.name, new Set(old.names));
  const next = { name, labels: old.labels, createdBy, expiresAt: null, at, successorOf: it.id, closedAt: old.closedAt };
  const created = await createEnrollmentToken(tx, { ...next, ancestors });
  if (created === undefined) return "name_taken";
  if (it.endsAt !== null)
    await tx.query("update enrollment_tokens set expires_at = least(expires_at, $2) where id = $1", [it.id, it.endsAt]);
  return { ...created, predecessor: old.name };
}

const MAX_NAME_CHARS = 63;

/** Returns the next unused name in the series `web`, `web-2`, `web-3`. */
function nextName(name: string, taken: ReadonlySet<string>): string {
  const [, base = name, number = "1"] = /^(.+)-(\d{1,4})$/.exec(name) ?? [];
  for (let n = Number(number) + 1; ; n++) {
    const next = `${base.slice(0, MAX_NAME_CHARS - `-${n}`.length)}-${n}`;
    if (!taken.has(next)) return next;
  }
}

export const listApiTokens = async (db: Db): Promise<ApiTokenRow[]> =>
  (await db.query<ApiTokenRow>(`select ${API_COLUMNS} from api_tokens order by name`)).rows;

export const listEnrollmentTokens = async (db: Db): Promise<EnrollmentTokenRow[]> =>
  (await db.query<EnrollmentTokenRow>(`select ${ENROLLMENT_COLUMNS} from enrollment_tokens order by name`)).rows;

const TABLES = { api: "api_tokens", enrollment: "enrollment_tokens" } as const;

/** Revokes a token from the next request on. Returns its row, or undefined if it does not exist. */
export async function revokeToken(
  db: Db,
  kind: keyof typeof TABLES,
  id: string,
  at: Date,
): Promise<{ name: string; changed: boolean } | undefined> {
  const table = TABLES[kind];
  const changed = await db.query<{ name: string }>(
    `update ${table} set revoked_at = $2 where id = $1 and revoked_at is null returning name`,
    [id, at],
  );
  if (changed.rows[0] !== undefined) {
    if (kind === "enrollment") await notify(db, CHANNELS.credentials);
    return { name: changed.rows[0].name, changed: true };
  }
  const same = await db.query<{ name: string }>(`select name from ${table} where id = $1`, [id]);
  return same.rows[0] && { name: same.rows[0].name, changed: false };
}

/** Finds the API token with this secret. Undefined if it is unknown, expired or revoked. */
export async function findApiToken(db: Db, secret: string, now: Date): Promise<ApiTokenRow | undefined> {
  const { rows } = await db.query<ApiTokenRow>(
    `select ${API_COLUMNS} from api_tokens
      where hash in ($1, limited_hash($1)) and revoked_at is null and (expires_at is null or expires_at > $2)`,
    [hashSecret(secret), now],
  );
  return rows[0];
}
