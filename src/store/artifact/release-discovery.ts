/** The state of release discovery: one row for each list of releases. */
import type { Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";

export type DiscoveryRow = {
  source: string;
  distributions: string[];
  checkedAt: Date;
  error: { code: string; message: string } | null;
  /** When the source's rate limit ends. */
  notBefore: Date | null;
  answeredAt: Date | null;
  etag: string | null;
  lastModified: string | null;
  /** The versions seen so far, newest first. */
  versions: string[];
};

const COLUMNS = `source, coalesce(distributions, '{}') as distributions, checked_at as "checkedAt",
  case when error_code is not null then jsonb_build_object('code', error_code, 'message', coalesce(error_message, '')) end as error,
  not_before as "notBefore", answered_at as "answeredAt", etag, last_modified as "lastModified", versions`;

export async function readDiscovery(db: Db, source: string): Promise<DiscoveryRow | undefined> {
  const { rows } = await db.query<DiscoveryRow>(`select ${COLUMNS} from release_discovery where source = $1`, [source]);
  return rows[0];
}

/** The sources in use, failed ones first. */
export async function listDiscoveries(db: Db): Promise<DiscoveryRow[]> {
  const { rows } = await db.query<DiscoveryRow>(
    `select ${COLUMNS} from release_discovery
      where cardinality(distributions) > 0
         or (distributions is null and checked_at = (select max(checked_at) from release_discovery))
      order by error_code is null, source`,
  );
  return rows;
}

/** Records which distributions each source serves. Other sources keep their versions, in case they are used again. */
export async function assignSources(
  db: Db,
  sources: readonly { url: string; distributions: readonly string[] }[],
): Promise<void> {
  await db.query(
    `update release_discovery set distributions = array(select jsonb_array_elements_text($1::jsonb -> source))`,
    [jsonb(Object.fromEntries(sources.map(({ url, distributions }) => [url, distributions])))],
  );
}

/** Records a failed check, and keeps the versions that earlier checks found. */
export async function discoveryFailed(
  db: Db,
  it: Pick<DiscoveryRow, "source" | "distributions" | "notBefore"> & { code: string; message: string },
  at: Date,
): Promise<void> {
  await db.query(
    `insert into release_discovery (source, distributions, checked_at, error_code, error_message, not_before)
     values ($1, $2, $3, $4, $5, $6)
     on conflict (source) do update set distributions = excluded.distributions, checked_at = excluded.checked_at,
       error_code = excluded.error_code, error_message = excluded.error_message, not_before = excluded.not_before`,
    [it.source, it.distributions, at, it.code, it.message, it.notBefore],
  );
}

export async function discoveryAnswered(
  db: Db,
  it: Pick<DiscoveryRow, "source" | "distributions" | "etag" | "lastModified" | "versions">,
  at: Date,
): Promise<void> {
  await db.query(
    `insert into release_discovery (source, distributions, checked_at, answered_at, etag, last_modified, versions)
     values ($1, $2, $3, $3, $4, $5, $6)
     on conflict (source) do update set distributions = excluded.distributions, checked_at = excluded.checked_at,
       answered_at = excluded.answered_at, error_code = null, error_message = null, not_before = null,
       etag = excluded.etag, last_modified = excluded.last_modified, versions = excluded.versions`,
    [it.source, it.distributions, at, it.etag, it.lastModified, jsonb(it.versions)],
  );
}
