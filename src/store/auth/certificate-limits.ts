/** The fleets that client certificates are limited to, by subject. */
import type { Db } from "../database.ts";

/** SQL for the row that applies to a `cert:` credential: its subject, or else the pattern with the most fixed characters. */
export const certificateLimit = (column: "subject" | "fleets", credential: string): string => `coalesce(
  (select cl.${column} from certificate_limits cl where cl.subject = substr(${credential}, 6) and cl.pattern is null),
  (select cl.${column} from certificate_limits cl where cl.pattern is not null and substr(${credential}, 6) like cl.pattern
    order by length(replace(cl.subject, '*', '')) desc, cl.subject collate "C" limit 1))`;

export type CertificateLimit = { subject: string; fleets: string[]; setBy: string; setAt: Date };

/** `hosts`: the registered hosts to which the row applies. */
export async function listCertificateLimits(db: Db): Promise<(CertificateLimit & { hosts: number })[]> {
  const { rows } = await db.query<CertificateLimit & { hosts: number }>(
    `select subject, fleets, set_by as "setBy", set_at as "setAt", coalesce(hosts, 0) as hosts
       from certificate_limits left join (
         select ${certificateLimit("subject", "a.credential")} as subject, count(distinct lower(a.host_name))::int as hosts
           from agents a where a.credential like 'cert:%' and a.kind in ('collector', 'updater') group by 1) used using (subject)
      order by subject collate "C"`,
  );
  return rows;
}

/** False if the subject already had these fleets. */
export async function setCertificateLimit(db: Db, it: CertificateLimit): Promise<boolean> {
  const { rowCount } = await db.query(
    `insert into certificate_limits (subject, fleets, set_by, set_at) values ($1, $2, $3, $4)
     on conflict (subject) do update set fleets = $2, set_by = $3, set_at = $4 where certificate_limits.fleets <> $2`,
    [it.subject, it.fleets, it.setBy, it.setAt],
  );
  return rowCount === 1;
}

/** False if the subject had no limit. */
export async function removeCertificateLimit(db: Db, subject: string): Promise<boolean> {
  return (await db.query("delete from certificate_limits where subject = $1", [subject])).rowCount === 1;
}
