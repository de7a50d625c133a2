/** Reads what decides whether collectors can count by service. */
import { BRAND } from "../../domain/brand.ts";
import { COUNTING_NEEDS, type CountingFacts } from "../../domain/data-flow/services/support.ts";
import type { Db } from "../database.ts";

const LISTENS = `u.kind = 'updater' and u.credential = a.credential
  and '${BRAND.features.serviceCounts}' = any(string_to_array(u.attributes->>'${BRAND.attributes.features}', ','))`;

/**
 * SQL, for the collector `a`. A new host's updater names its collector only some seconds after that has connected. Until
 * then the host name stands in, so that the first configuration already counts.
 */
export const HAS_LISTENER = `coalesce(
  (select true from agents u where u.collector_uid = a.uid and u.link <> 'mismatch' and ${LISTENS} limit 1),
  (select true from (select * from agents where lower(host_name) = lower(a.host_name) offset 0) u
    where a.host_name <> '' and u.collector_uid is null and ${LISTENS} limit 1), false)`;

type BuildKey = { credential: string; componentsHash: string | null };
export type CountingRow = BuildKey & {
  hasListener: boolean;
  previousVersion: string | null;
  previousHash: string | null;
};

const keyOf = (it: BuildKey): string => `${it.componentsHash} ${it.credential}`;
const previousOf = (it: CountingRow): BuildKey => ({ credential: it.credential, componentsHash: it.previousHash });

export async function readCountingFacts(
  db: Db,
  hosts: readonly CountingRow[],
): Promise<(host: CountingRow) => CountingFacts> {
  const keys = hosts.flatMap((it) => (it.hasListener ? [it, previousOf(it)] : []));
  const asked = new Map(keys.filter((it) => it.componentsHash !== null).map((it) => [keyOf(it), it]));
  const builds = new Map(
    (asked.size === 0 ? [] : await readBuilds(db, [...asked.values()])).map((it) => [keyOf(it), it]),
  );
  const buildOf = (it: BuildKey): CountingFacts["build"] =>
    it.componentsHash === null ? "unreported" : (builds.get(keyOf(it)) ?? "pending");
  return (host) => ({
    hasListener: host.hasListener,
    build: buildOf(host),
    ...(host.previousVersion !== null && {
      previous: { version: host.previousVersion, build: buildOf(previousOf(host)) },
    }),
  });
}

async function readBuilds(db: Db, hosts: readonly BuildKey[]) {
  const { rows } = await db.query<{
    credential: string;
    componentsHash: string;
    names: string[];
    hasOtlpHttp: boolean;
  }>(
    `select s.credential, b.hash as "componentsHash", array(select n from unnest($3::text[]) n where n = any(s.names)) as names,
        s.components->'exporters'->'otlp_http' is not null as "hasOtlpHttp"
       from unnest($1::text[], $2::text[]) as b(credential, hash)
         join component_sets s on s.credential = b.credential and s.hash = decode(b.hash, 'hex')`,
    [hosts.map((it) => it.credential), hosts.map((it) => it.componentsHash), COUNTING_NEEDS],
  );
  return rows;
}
