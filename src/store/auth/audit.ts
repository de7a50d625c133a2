/** The audit log: a hash chain of every change by a user, a token or the system, whether accepted or rejected. */
import { AsyncLocalStorage } from "node:async_hooks";
import { createHash } from "node:crypto";
import type { Db, Pool } from "../database.ts";
import { transaction } from "../database.ts";
import { jsonb } from "../jsonb.ts";

export type ActingToken = { id: string; name: string };
export type AuditEntry = {
  principal: string;
  /** The API token that acted. By default, that of the request in progress. */
  token?: ActingToken | undefined;
  claimed?: string | undefined;
  action: string;
  object: string;
  outcome: "accepted" | "refused";
  code?: string | undefined;
  /** Must not contain secrets: it is shown in the web UI and exported. */
  detail?: Record<string, unknown>;
};

/** One request: its caller, and the number of its audited refusals, so that the handler does not log one twice. */
export type AuditScope = { refused: number; caller?: { name: string; token?: ActingToken } };
const scopes = new AsyncLocalStorage<AuditScope>();

/** Runs `work` with everything that it appends attributed to `scope`. */
export const inAuditScope = <T>(scope: AuditScope, work: () => T): T => scopes.run(scope, work);

/**
 * The token with which `principal` made the request in progress. Undefined for any other principal, such as the system.
 */
export function actingToken(principal: string): ActingToken | undefined {
  const caller = scopes.getStore()?.caller;
  return caller?.name === principal ? caller.token : undefined;
}

/** Stores the token in `detail`, so that the hash covers it and earlier releases still compute the same hash. */
function stored({ token, ...entry }: AuditEntry): AuditEntry {
  const apiToken = token ?? actingToken(entry.principal);
  return { ...entry, detail: { ...entry.detail, ...(apiToken && { apiToken }) } };
}

/** The entry with which retention records a deletion. */
export const PRUNED = { action: "audit.prune", object: "audit" } as const;

const LOCK = 7_319_043;
const GENESIS = Buffer.alloc(32);

/** The text that a row's hash covers. Key order is fixed, so that any reader computes the same bytes. */
export const canonicalRow = (at: Date, entry: AuditEntry): string =>
  jsonb([
    at.toISOString(),
    entry.principal,
    entry.claimed ?? null,
    entry.action,
    entry.object,
    entry.outcome,
    entry.code ?? null,
    // Normalize as the database will: a Date becomes text, and undefined is dropped.
    sortKeys(JSON.parse(jsonb(entry.detail ?? {})) as unknown),
  ]);

const sortKeys = (value: unknown): unknown => {
  if (Array.isArray(value)) return value.map(sortKeys);
  if (value === null || typeof value !== "object") return value;
  return Object.fromEntries(
    Object.entries(value)
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
      .map(([k, v]) => [k, sortKeys(v)]),
  );
};

/** Appends one entry inside the caller's transaction: the change and its audit row are one commit. */
export const appendAudit = (tx: Db, entry: AuditEntry, at: Date): Promise<void> => appendAudits(tx, [entry], at);

/**
 * Appends entries in order. This blocks other audit writers until the transaction ends, so call it last and lock no row
 * afterward.
 */
export async function appendAudits(tx: Db, entries: readonly AuditEntry[], at: Date): Promise<void> {
  if (entries.length === 0) return;
  const scope = scopes.getStore();
  if (scope !== undefined) scope.refused += entries.filter(({ outcome }) => outcome === "refused").length;
  await tx.query("select pg_advisory_xact_lock($1)", [LOCK]);
  const last = await tx.query<{ hash: Buffer }>("select hash from audit order by seq desc limit 1");
  let prev = last.rows[0]?.hash ?? GENESIS;
  const rows = entries.map(stored).map((entry) => {
    const hash = createHash("sha256").update(prev).update(canonicalRow(at, entry)).digest();
    const row = { ...entry, prev: prev.toString("hex"), hash: hash.toString("hex") };
    prev = hash;
    return row;
  });
  await tx.query(
    `insert into audit (at, principal, claimed, action, object, outcome, code, detail, prev_hash, hash)
     select $1, e.principal, e.claimed, e.action, e.object, e.outcome, e.code, e.detail, decode(e.prev, 'hex'), decode(e.hash, 'hex')
       from rows from (jsonb_to_recordset($2) as (principal text, claimed text, action text, object text, outcome text,
         code text, detail jsonb, prev text, hash text)) with ordinality as e order by e.ordinality`,
    [at, jsonb(rows)],
  );
}

/** Appends one entry in a transaction of its own: for refusals, which change nothing else. */
export const audit = (pool: Pool, entry: AuditEntry, at: Date): Promise<void> =>
  transaction(pool, (tx) => appendAudit(tx, entry, at));
