/** Search by name. Prefix matches use an index. Substring matches are tried only if there are too few. */
import { agentKind } from "../agent/agent-kind.ts";
import type { Db } from "../database.ts";
import type { FleetLimit } from "../../domain/fleet/fleet-patterns.ts";
import { AGENT_FLEET, withinLimit } from "../auth/fleet-limit.ts";

export type Found = { id: string; title: string; detail: string };
export type Search = (db: Db, text: string, limit: number, visible: FleetLimit) => Promise<Found[]>;

/** Escapes the wildcards of `like`. */
const escaped = (text: string): string => text.replaceAll(/[\\%_]/g, "\\$&");
const isUuid = (text: string): boolean => /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i.test(text);

const hostsWithin = (visible: string): string => `select a.uid::text as id, a.host_name as title,
  ${agentKind("a")} || ' ' || a.version || coalesce(' in ' || w.fleet, '') || case when a.connected then '' else ', not connected' end as detail
  from agents a left join wanted w on w.host = a.uid where ${withinLimit(visible, AGENT_FLEET)}`;

/** Agents by host name or UID; collectors come first. */
export const findHosts: Search = async (db, text, limit, visible) => {
  const order =
    "order by (lower(a.host_name) = $2) desc, a.kind = 'collector' desc, lower(a.host_name), a.uid limit $3";
  if (isUuid(text)) return (await db.query<Found>(`${hostsWithin("$2")} and a.uid = $1::uuid`, [text, visible])).rows;
  const low = text.toLowerCase();
  const starts = await db.query<Found>(`${hostsWithin("$4")} and lower(a.host_name) like $1 ${order}`, [
    `${escaped(low)}%`,
    low,
    limit,
    visible,
  ]);
  if (starts.rows.length >= limit) return starts.rows;
  const holds = await db.query<Found>(
    `${hostsWithin("$5")} and lower(a.host_name) like $1 and lower(a.host_name) not like $4 ${order}`,
    [`%${escaped(low)}%`, low, limit - starts.rows.length, `${escaped(low)}%`, visible],
  );
  return [...starts.rows, ...holds.rows];
};

/** Accepts `edge`, `edge/9`, `edge #9` or `#9`. */
export const findRollouts: Search = async (db, text, limit, visible) => {
  const [, fleet = "", n] = /^([a-z0-9-]*)\s*(?:[/#]\s*(\d{1,9}))?$/i.exec(text) ?? [];
  if (fleet === "" && n === undefined) return [];
  const { rows } = await db.query<Found>(
    `select fleet || '/' || n as id, fleet || ' #' || n as title,
        state || coalesce(', to ' || version, ', configuration') || ', ' || left(commit, 7) as detail
       from rollouts where kind = 'change' and fleet like $1 and ($2::int is null or n = $2) and ${withinLimit("$5", "fleet")}
      order by (fleet = $3) desc, created_at desc, fleet, n desc limit $4`,
    [`${escaped(fleet.toLowerCase())}%`, n ?? null, fleet.toLowerCase(), limit, visible],
  );
  return rows;
};

/** Applied commits, by ID prefix or a substring of the subject. */
export const findCommits: Search = async (db, text, limit) => {
  const low = escaped(text.toLowerCase());
  const { rows } = await db.query<Found>(
    `select s.commit as id, left(s.commit, 12) as title, s.author || ': ' || left(s.subject, 200) as detail from snapshots s
      where s.commit like $1 or lower(s.subject) like $2 or lower(s.author) like $1
      order by (s.commit like $1) desc, s.applied_at desc limit $3`,
    [`${low}%`, `%${low}%`, limit],
  );
  return rows;
};

/** Accepts `0.162`, `otelcol-contrib 0.162.0` or `otelcol-contrib/0.162.0`. */
export const findReleases: Search = async (db, text, limit) => {
  const low = escaped(text.toLowerCase().replace(/\bv(?=\d)/, "")).replaceAll(/[\s/]+/g, "/");
  const { rows } = await db.query<Found>(
    `select x.distribution || '/' || x.version as id, x.distribution || ' ' || x.version as title,
        case when r.revoked_at is not null then 'revoked' else x.archives || ' archives' end as detail
       from (select distribution, version, count(*) as archives from artifacts group by 1, 2
         union select distribution, version, 0 from releases r where not exists (select from artifacts a
           where (a.distribution, a.version) = (r.distribution, r.version))) x
         left join releases r on (r.distribution, r.version) = (x.distribution, x.version)
      where lower(x.version) like $1 or lower(x.distribution || '/' || x.version) like $1
      order by (lower(x.version) = $2) desc, x.distribution, string_to_array(regexp_replace(x.version, '[^0-9.].*$', ''), '.') desc
      limit $3`,
    [`${low}%`, low, limit],
  );
  return rows;
};

export const findDepots: Search = async (db, text, limit) => {
  const { rows } = await db.query<Found>(
    `select node_id as id, node_id as title, state || case when zone = '' then '' else ', zone ' || zone end as detail
       from depots where state <> 'removed' and (lower(node_id) like $1 or lower(zone) like $2)
      order by (lower(node_id) = $3) desc, node_id limit $4`,
    [`%${escaped(text.toLowerCase())}%`, `${escaped(text.toLowerCase())}%`, text.toLowerCase(), limit],
  );
  return rows;
};

/** Fleets that were ever planned or have hosts. The caller must add those that exist only in Git. */
export async function knownFleets(db: Db): Promise<string[]> {
  const { rows } = await db.query<{ name: string }>(
    "select name from fleets union select distinct fleet from wanted where fleet is not null order by 1",
  );
  return rows.map(({ name }) => name);
}
