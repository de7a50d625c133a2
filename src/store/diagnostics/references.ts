/** The references of stored configurations, and what updaters have reported about them. */
import { parseRendered } from "../../domain/fleet/parse-rendered.ts";
import { BRAND } from "../../domain/brand.ts";
import { asWritten, referencesOf, unresolvedOf } from "../../domain/diagnostics/references.ts";
import type { ReferenceReport } from "../../domain/diagnostics/wire.ts";
import type { UnresolvedReference } from "../../domain/api-schemas/diagnostics.ts";
import { hasDeparted } from "../agent/departures.ts";
import type { Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";

/** SQL: whether the updater `u` reports references. */
export const HAS_DIAGNOSTICS = `'${BRAND.features.diagnostics}' = any(string_to_array(u.attributes->>'${BRAND.attributes.features}', ','))`;

export async function storeReports(db: Db, byUpdater: ReadonlyMap<string, ReferenceReport>): Promise<void> {
  if (byUpdater.size === 0) return;
  await db.query(
    `insert into reference_reports (updater, report)
     select key::uuid, value from jsonb_each($1)
      where (select true from agents where uid = key::uuid)
        and (select report from reference_reports where updater = key::uuid) is distinct from value
      order by 1 on conflict (updater) do update set report = excluded.report`,
    [jsonb(Object.fromEntries(byUpdater))],
  );
}

/** Both fields are configuration hashes in hexadecimal. */
export type ConfigChange = { fromConfig: string | null; toConfig: string | null };
type Bodies = ReadonlyMap<string, Uint8Array>;

/** Returns a function that gives the references that one of `changes` adds. `unstored`: the configurations of a preview. */
export async function readAdded(
  db: Db,
  changes: readonly ConfigChange[],
  unstored?: Bodies,
): Promise<(change: ConfigChange) => string[]> {
  const hashes = new Set(
    changes.flatMap(({ fromConfig, toConfig }) => (toConfig === null ? [] : [toConfig, fromConfig ?? toConfig])),
  );
  if (hashes.size === 0) return () => [];
  const { rows } = await db.query<{ hash: string; references: string[] | null; body: Buffer | null }>(
    `select h.hash, c.host_references as "references", case when c.host_references is null then c.body end as body
       from unnest((select $1::text[])) as h(hash) left join configs c on c.hash = decode(h.hash, 'hex')`,
    [[...hashes]],
  );
  const known = new Map<string | null, string[]>(
    rows.map(({ hash, references, body }) => [hash, references ?? referencesIn(body ?? unstored?.get(hash))]),
  );
  return ({ fromConfig, toConfig }) =>
    (known.get(toConfig) ?? []).filter((reference) => known.get(fromConfig)?.includes(reference) !== true);
}

function referencesIn(body: Uint8Array | undefined): string[] {
  const text = new TextDecoder().decode(body);
  return text.includes("${") ? referencesOf(parseRendered(text)) : [];
}

type SharedReport = { report: ReferenceReport; hosts: UnresolvedReference["hosts"] };

/** Groups the hosts by their updater's report. Hosts whose updaters report no references are left out. */
export async function readReferenceReports(db: Db, hosts: readonly string[]): Promise<SharedReport[]> {
  const { rows } = await db.query<SharedReport>(
    `select r.report, jsonb_agg(jsonb_build_object('host', h.host, 'hostName', u.host_name)) as hosts
       from unnest($1::uuid[]) as h(host)
         cross join lateral (select uid, host_name, attributes from agents where collector_uid = h.host and link = 'linked'
           order by connected desc, last_seen_at desc limit 1) u
         join reference_reports r on r.updater = u.uid
      where ${HAS_DIAGNOSTICS} group by r.report`,
    [hosts],
  );
  return rows;
}

export type PlannedChange = ConfigChange & { host: string; toVersion: string | null };
const MAX_HOSTS = 100;

/** The hosts that are known to lack a reference that their change adds. */
export async function readUnresolved(
  db: Db,
  changes: readonly PlannedChange[],
  unstored?: Bodies,
): Promise<UnresolvedReference[]> {
  const addedBy = await readAdded(db, changes, unstored);
  const adding = new Map(changes.filter((it) => addedBy(it).length > 0).map((it) => [it.host, it]));
  if (adding.size === 0) return [];
  const rows = await readReferenceReports(db, [...adding.keys()]);
  const lacking = rows.flatMap(({ report, hosts }) =>
    hosts.flatMap((host) => {
      const change = adding.get(host.host);
      const references =
        change && unresolvedOf({ added: addedBy(change), restarts: change.toVersion !== null }, report);
      return (references ?? []).map((reference) => ({ reference, host }));
    }),
  );
  return Array.from(
    Map.groupBy(lacking, ({ reference }) => asWritten(reference)),
    ([reference, same]) => ({
      reference,
      count: same.length,
      hosts: same
        .map(({ host }) => host)
        .toSorted((a, b) => (a.hostName < b.hostName ? -1 : 1))
        .slice(0, MAX_HOSTS),
    }),
  )
    .toSorted((a, b) => b.count - a.count || (a.reference < b.reference ? -1 : 1))
    .slice(0, MAX_REFERENCES);
}
const MAX_REFERENCES = 20;

/** The configuration changes that a rollout has not offered yet, and that may add a reference. */
export async function readPendingChanges(db: Db, fleet: string, n: number): Promise<PlannedChange[]> {
  const { rows } = await db.query<PlannedChange>(
    `select t.host, encode(t.from_config_hash, 'hex') as "fromConfig", encode(t.to_config_hash, 'hex') as "toConfig",
        t.to_version as "toVersion"
       from targets t join configs c on c.hash = t.to_config_hash left join configs f on f.hash = t.from_config_hash
      where t.fleet = $1 and t.n = $2 and not (select is_revert from rollouts where fleet = $1 and n = $2) and not ${hasDeparted("t.host")}
        and case when c.host_references <@ coalesce(f.host_references, '{}') then false
          else (select bool_or(a.phase = 'pending' and a.direction = 'forward' and a.intent is distinct from 'rollback')
            from attempts a where (a.fleet, a.n, a.host) = (t.fleet, t.n, t.host)) end`,
    [fleet, n],
  );
  return rows;
}
