/**
 * Browser sessions, and one-time login links. A session ends on sign-out, after 12 hours,
 * after two idle hours, with the API token that opened it, or when an admin revokes it. This takes effect on the next
 * request.
 */
import type { Role } from "../../domain/access/roles.ts";
import type { ActingToken } from "./audit.ts";
import { transaction, type Db, type Pool } from "../database.ts";
import { hashSecret, newSecret } from "./tokens.ts";
import { rightsOf, type Rights } from "../../domain/access/rights.ts";
import { jsonb } from "../jsonb.ts";

export const SESSION_MS = 12 * 3_600_000;
/** Idle timeout. An open page polls, so this ends only abandoned sessions. */
export const SESSION_IDLE_MS = 2 * 3_600_000;
export const LOGIN_LINK_MS = 15 * 60_000;
/** How far `last_seen_at` may lag. This avoids a write on every request. */
const SEEN_EVERY_MS = 60_000;
const AGENT_CHARS = 200;

export const SESSION_WAYS = ["link", "token", "oidc"] as const;
export type SessionWay = (typeof SESSION_WAYS)[number];
export type SessionRow = Rights & { principal: string; expiresAt: Date };
export type OpenedSession = SessionRow & { secret: string };
/** `replaces`: the secret of the browser's previous session, which is ended. */
export type NewSession = Rights & {
  principal: string;
  via: SessionWay;
  now: Date;
  address: string;
  agent: string;
  /** The ID of the API token that opened the session. The session ends when that token is revoked or expires. */
  token?: string;
  /** Identifies an OIDC user, whatever their name. */
  account?: string;
  replaces?: string | undefined;
};
type Browser = Pick<NewSession, "address" | "agent" | "replaces">;

/** Makes a link secret that opens one session within 15 minutes. */
export async function createLoginLink(db: Db, it: { principal: string; role: Role; now: Date }): Promise<string> {
  const secret = newSecret("myr_link_");
  await db.query("delete from login_links where expires_at < $1", [it.now]);
  await db.query("insert into login_links (hash, principal, role, expires_at) values ($1, $2, $3, $4)", [
    hashSecret(secret),
    it.principal,
    it.role,
    new Date(it.now.getTime() + LOGIN_LINK_MS),
  ]);
  return secret;
}

/** Consumes a login link and opens a session. Undefined if the link is unknown, used or expired. */
export async function openSession(
  pool: Pool,
  link: string,
  browser: Browser,
  now: Date,
): Promise<OpenedSession | undefined> {
  return transaction(pool, async (tx) => {
    const { rows } = await tx.query<{ principal: string; role: Role }>(
      `update login_links set used_at = $2 where hash = $1 and used_at is null and expires_at > $2
       returning principal, role`,
      [hashSecret(link), now],
    );
    const user = rows[0];
    return user && insertSession(tx, { ...user, ...browser, via: "link", now });
  });
}

/** Opens a session, and ends the browser's previous one in the same transaction to prevent session fixation. */
export async function insertSession(tx: Db, it: NewSession): Promise<OpenedSession> {
  const secret = newSecret("myr_session_");
  const expiresAt = new Date(it.now.getTime() + SESSION_MS);
  const idleSince = new Date(it.now.getTime() - SESSION_IDLE_MS);
  await tx.query("delete from sessions where expires_at < $1 or last_seen_at < $2", [it.now, idleSince]);
  if (it.replaces !== undefined) await endSession(tx, it.replaces);
  await tx.query(
    `insert into sessions (hash, principal, role, created_at, last_seen_at, expires_at, token, via, address, agent,
       fleet_roles, fleets_only, account)
     values ($1, $2, $3, $4, $4, $5, $6, $7, $8, $9, $10, $11, $12)`,
    [
      hashSecret(secret),
      it.principal,
      it.role,
      it.now,
      expiresAt,
      it.token ?? null,
      it.via,
      it.address,
      it.agent.slice(0, AGENT_CHARS),
      jsonb(it.fleetRoles ?? []),
      it.fleetsOnly === true,
      it.account ?? null,
    ],
  );
  return { principal: it.principal, ...rightsOf(it), expiresAt, secret };
}

/**
 * SQL condition for a live session: it is not expired or idle, and its API token, if any, is still valid. $1 is the
 * current time, and $2 the idle cutoff.
 */
const LIVE = `s.expires_at > $1 and s.last_seen_at > $2
  and (s.token is null or (t.revoked_at is null and (t.expires_at is null or t.expires_at > $1)))`;
const liveAt = (now: Date): [Date, Date] => [now, new Date(now.getTime() - SESSION_IDLE_MS)];

type LiveSession = SessionRow & { id: string; via: SessionWay | null };
export type FoundSession = LiveSession & { openedWith: ActingToken | null; account: string | null };

/** Finds the live session with this secret, and resets its idle timeout. */
export async function findSession(db: Db, secret: string, now: Date): Promise<FoundSession | undefined> {
  const { rows } = await db.query<FoundSession & { lastSeenAt: Date }>(
    `select s.id, s.principal, s.role, s.fleet_roles as "fleetRoles", s.fleets_only as "fleetsOnly",
        s.via, s.account, s.expires_at as "expiresAt", s.last_seen_at as "lastSeenAt",
        case when t.id is not null then jsonb_build_object('id', t.id, 'name', t.name) end as "openedWith"
       from sessions s left join api_tokens t on t.id = s.token where ${LIVE} and s.hash in ($3, limited_hash($3))`,
    [...liveAt(now), hashSecret(secret)],
  );
  const found = rows[0];
  // A user must be able to read and to stop while the database cannot write.
  if (found !== undefined && now.getTime() - found.lastSeenAt.getTime() > SEEN_EVERY_MS)
    await db
      .query("update sessions set last_seen_at = greatest(last_seen_at, $2) where id = $1", [found.id, now])
      .catch(() => undefined);
  return found;
}

export type ListedSession = LiveSession & {
  createdAt: Date;
  lastSeenAt: Date;
  token: string | null;
  address: string | null;
  agent: string | null;
};

/** The live sessions, the newest first. */
export async function listSessions(db: Db, now: Date): Promise<ListedSession[]> {
  const { rows } = await db.query<ListedSession>(
    `select s.id, s.principal, s.role, s.fleet_roles as "fleetRoles", s.fleets_only as "fleetsOnly",
        s.via, s.created_at as "createdAt", s.last_seen_at as "lastSeenAt",
        s.expires_at as "expiresAt", t.name as token, s.address, s.agent
       from sessions s left join api_tokens t on t.id = s.token where ${LIVE} order by s.created_at desc, s.id`,
    liveAt(now),
  );
  return rows;
}

export async function keepIdToken(tx: Db, secret: string, encrypted: Buffer): Promise<void> {
  await tx.query("update sessions set id_token = $2 where hash in ($1, limited_hash($1))", [
    hashSecret(secret),
    encrypted,
  ]);
}

/** Returns the session's encrypted ID token, if it has one. */
export async function endSession(db: Db, secret: string): Promise<Buffer | undefined> {
  const { rows } = await db.query<{ idToken: Buffer | null }>(
    `delete from sessions where hash in ($1, limited_hash($1)) returning id_token as "idToken"`,
    [hashSecret(secret)],
  );
  return rows[0]?.idToken ?? undefined;
}

/** Returns undefined if there is no such session. */
export async function endSessionById(db: Db, id: string): Promise<{ principal: string } | undefined> {
  return (await db.query<{ principal: string }>("delete from sessions where id = $1 returning principal", [id]))
    .rows[0];
}
