/** Reads the audit log and verifies its hash chain. */
import { createHash } from "node:crypto";
import { explainsGap, type AuditRetention } from "../../domain/access/audit-retention.ts";
import type { FleetLimit } from "../../domain/fleet/fleet-patterns.ts";
import { canonicalRow, PRUNED, type ActingToken, type AuditEntry } from "./audit.ts";
import { fleetsIn, withinLimit } from "./fleet-limit.ts";
import { readConsistently, type Db, type Pool } from "../database.ts";

export type AuditRow = {
  seq: bigint;
  at: Date;
  principal: string;
  claimed: string | null;
  action: string;
  object: string;
  outcome: "accepted" | "refused";
  code: string | null;
  detail: Record<string, unknown> & { apiToken?: ActingToken };
};
type ChainRow = AuditRow & { prevHash: Buffer; hash: Buffer };

const COLUMNS = "seq, at, principal, claimed, action, object, outcome, code, detail";

type AuditFilter = {
  visible?: FleetLimit;
  before?: bigint | undefined;
  action?: string | undefined;
  object?: string | undefined;
  principal?: string | undefined;
  /** The name or ID of an API token. */
  token?: string | undefined;
  outcome?: string | undefined;
  /** The time range includes its start and excludes its end. */
  from?: Date | undefined;
  to?: Date | undefined;
  limit: number;
};

const MATCHES = `($1::bigint is null or seq < $1) and ($2::text is null or action = $2) and ($3::text is null or object = $3)
  and ($4::text is null or principal = $4) and ($5::text is null or outcome = $5)
  and ($7::timestamptz is null or at >= $7) and ($8::timestamptz is null or at < $8)
  and ($9::text is null or $9 in (detail #>> '{apiToken,name}', detail #>> '{apiToken,id}'))`;

/** Lists matching rows, newest first. `before` is an exclusive upper bound on `seq`. */
export async function listAudit(db: Db, { visible = null, ...filter }: AuditFilter): Promise<AuditRow[]> {
  const values = [
    filter.before ?? null,
    filter.action ?? null,
    filter.object ?? null,
    filter.principal ?? null,
    filter.outcome ?? null,
    filter.limit,
    filter.from ?? null,
    filter.to ?? null,
    filter.token ?? null,
  ];
  const { rows } =
    visible === null
      ? await db.query<AuditRow>(`select ${COLUMNS} from audit where ${MATCHES} order by seq desc limit $6`, values)
      : await db.query<AuditRow>(
          `select e.* from ${fleetsIn("audit_fleets")}, lateral (
              select ${COLUMNS} from audit_fleets x join audit using (seq)
               where x.fleet = f.fleet and ${MATCHES} order by seq desc limit $6) e
            where ${withinLimit("$10", "f.fleet")} order by seq desc limit $6`,
          [...values, visible],
        );
  return rows;
}

const EXPORT_PAGE = 1_000;

/** Yields matching rows, oldest first, with the hashes needed to verify the chain offline. */
export async function* exportAudit(
  db: Db,
  { from, to, visible = null }: Pick<AuditFilter, "from" | "to" | "visible">,
): AsyncGenerator<AuditRow & { prevHash: string; hash: string }> {
  let after = 0n;
  for (;;) {
    const { rows } = await db.query<ChainRow>(
      `select ${COLUMNS}, prev_hash as "prevHash", hash
         from audit left join (select seq, fleet from audit_fleets where seq > $1) x using (seq)
        where seq > $1 and ($2::timestamptz is null or at >= $2) and ($3::timestamptz is null or at < $3)
          and ${withinLimit("$4", "fleet")} order by seq limit ${EXPORT_PAGE}`,
      [after, from ?? null, to ?? null, visible],
    );
    for (const { prevHash, hash, ...row } of rows)
      yield { ...row, prevHash: prevHash.toString("hex"), hash: hash.toString("hex") };
    if (rows.length < EXPORT_PAGE) return;
    after = rows.at(-1)?.seq ?? after;
  }
}

export type ChainHead = { seq: bigint; hash: string };
/** Taken from the oldest remaining row, because whoever can write to the database can forge a prune entry. */
type Pruned = { rows: number; until: Date };
export type ChainVerdict =
  | { ok: true; rows: number; head: ChainHead | null; pruned: Pruned | undefined }
  | {
      ok: false;
      rows: number;
      seq: bigint | null;
      because: "changed" | "missing_before" | "head_not_found";
      /** Set if the only fault is a gap at the start that the configuration does not explain. */
      pruned?: Pruned;
    };
export type ChainCheck = {
  /** An earlier head hash from the log or metrics. Rows removed from the end are detected only with it. */
  head?: string | undefined;
  retention?: AuditRetention | undefined;
  now: Date;
};

const PAGE = 2_000;
const GENESIS = Buffer.alloc(32);

/** Recomputes the whole chain in one snapshot. Detects changed rows, and removed ones that `retention` does not explain. */
export async function verifyAudit(
  pool: Pool,
  { head: expectHead, retention = {}, now }: ChainCheck,
): Promise<ChainVerdict> {
  return readConsistently(pool, async (tx) => {
    let prev = await readChainStart(tx);
    let head: ChainHead | null = null;
    let rows = 0;
    let found = expectHead === undefined;
    const pruned = prev.equals(GENESIS) ? undefined : await readPruned(tx);
    for (;;) {
      const page = await chainPage(tx, head?.seq ?? 0n);
      for (const row of page) {
        if (!row.prevHash.equals(prev)) return { ok: false, rows, seq: row.seq, because: "missing_before" };
        const hash = createHash("sha256")
          .update(prev)
          .update(canonicalRow(row.at, entryOf(row)))
          .digest();
        if (!hash.equals(row.hash)) return { ok: false, rows, seq: row.seq, because: "changed" };
        prev = row.hash;
        rows += 1;
        head = { seq: row.seq, hash: hash.toString("hex") };
        found ||= head.hash === expectHead;
      }
      if (page.length < PAGE) break;
    }
    if (!found) return { ok: false, rows, seq: null, because: "head_not_found" };
    if (pruned === undefined || explainsGap(retention, pruned.until, now)) return { ok: true, rows, head, pruned };
    return { ok: false, rows, seq: BigInt(pruned.rows + 1), because: "missing_before", pruned };
  });
}

/** The hash before the first row. The entry that names it is verified like any other. */
async function readChainStart(db: Db): Promise<Buffer> {
  const { rows } = await db.query<{ hash: string | null }>(
    "select detail->>'lastHash' as hash from audit where object = $1 and action = $2 order by seq desc limit 1",
    [PRUNED.object, PRUNED.action],
  );
  return rows[0] === undefined ? GENESIS : Buffer.from(rows[0].hash ?? "", "hex");
}

const readPruned = async (db: Db): Promise<Pruned | undefined> =>
  (await db.query<Pruned>("select (seq - 1)::float8 as rows, at as until from audit order by seq limit 1")).rows[0];

/** The newest row's number and hash, for log and metrics. */
export async function auditHead(db: Db): Promise<ChainHead | null> {
  const { rows } = await db.query<{ seq: bigint; hash: Buffer }>(
    "select seq, hash from audit order by seq desc limit 1",
  );
  return rows[0] === undefined ? null : { seq: rows[0].seq, hash: rows[0].hash.toString("hex") };
}

const chainPage = async (db: Db, after: bigint): Promise<ChainRow[]> =>
  (
    await db.query<ChainRow>(
      `select ${COLUMNS}, prev_hash as "prevHash", hash from audit where seq > $1 order by seq limit ${PAGE}`,
      [after],
    )
  ).rows;

const entryOf = (row: AuditRow): AuditEntry => ({
  principal: row.principal,
  action: row.action,
  object: row.object,
  outcome: row.outcome,
  detail: row.detail,
  ...(row.claimed !== null && { claimed: row.claimed }),
  ...(row.code !== null && { code: row.code }),
});
