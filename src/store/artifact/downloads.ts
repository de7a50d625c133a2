/** The facts needed to authorize a download and locate its data. */
import type { Db } from "../database.ts";

export type Downloadable = {
  fileName: string;
  sha256: string;
  sizeBytes: number;
  /** The agent's offer that references the artifact is open. */
  offered: boolean;
  revoked: boolean;
};

export type DownloadRequest = { artifact: string; agent: string };

/** The artifact of each request, and whether the agent still has an open offer of it; undefined when it is not verified, or unknown. */
export async function readDownloadables(
  db: Db,
  requests: readonly DownloadRequest[],
): Promise<(Downloadable | undefined)[]> {
  const { rows } = await db.query<Downloadable & { at: number }>(
    `select q.at::int, a.file_name as "fileName", encode(a.sha256, 'hex') as sha256, a.size_bytes::float8 as "sizeBytes",
       (select bool_or(o.artifact = a.id) from offers o where o.recipient = q.agent and o.closed_at is null) is true as offered,
       r.revoked_at is not null as revoked
     from unnest($1::uuid[], $2::uuid[]) with ordinality as q(artifact, agent, at)
       join artifacts a on a.id = q.artifact and a.state = 'verified' left join releases r using (distribution, version)`,
    [requests.map(({ artifact }) => artifact), requests.map(({ agent }) => agent)],
  );
  const found = new Map(rows.map(({ at, ...downloadable }) => [at - 1, downloadable]));
  return requests.map((_, i) => found.get(i));
}

/** The depots that have a copy of the archive. Depots with a recorded error come last, as a last resort. */
export async function downloadSources(db: Db, sha256: string): Promise<{ node: string; readUrl: string }[]> {
  const { rows } = await db.query<{ node: string; readUrl: string }>(
    `select d.node_id as node, d.read_url as "readUrl" from copies c join depots d using (node_id)
     where c.sha256 = decode($1, 'hex') and c.disks > 0 and d.state <> 'removed'
     order by d.error is not null, d.node_id`,
    [sha256],
  );
  return rows;
}
