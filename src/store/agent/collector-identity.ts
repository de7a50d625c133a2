/**
 * Keeps a collector's actual `service_name` and `version` in its row when its configuration overrides the reported
 * values.
 */
import {
  identityOf,
  identitySetBy,
  resolveIdentity,
  type BuildIdentity,
  type IdentityFacts,
} from "../../domain/agents/build-identity.ts";
import { BRAND } from "../../domain/brand.ts";
import type { Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";

const STORED = "jsonb_build_object('service.name', a.service_name, 'service.version', a.version)";

/**
 * SQL for the attributes of agent `a` as selectors and templates see them. Identity overrides are undone, so that a
 * blueprint cannot move a host between fleets.
 */
export const ACTUAL_ATTRIBUTES = `case when a.configured_identity is null then a.attributes else a.attributes ||
  (select jsonb_object_agg(key, value->'actual') from jsonb_each(a.configured_identity)) end`;

export async function readIdentities(tx: Db, uids: readonly string[]): Promise<Map<string, BuildIdentity>> {
  if (uids.length === 0) return new Map();
  const { rows } = await tx.query<{ uid: string; stored: BuildIdentity }>(
    `select a.uid, ${STORED} as stored from agents a where a.uid = any($1::uuid[]) and a.kind = 'collector'`,
    [uids],
  );
  return new Map(rows.map(({ uid, stored }) => [uid, stored]));
}

type Row = Pick<IdentityFacts, "configured" | "startup" | "updater" | "fleetDistribution"> & {
  uid: string;
  stored: BuildIdentity;
  name: string;
  version: string;
  configs: Buffer[];
};

/**
 * Call in the transaction that wrote the reports. `previous` is the result of `readIdentities` before that write, for
 * the agents that sent a new description.
 */
export async function correctIdentities(
  tx: Db,
  uids: readonly string[],
  previous: ReadonlyMap<string, BuildIdentity>,
): Promise<void> {
  const changes = (await readAffected(tx, uids)).map(({ uid, stored, name, version, configs, ...facts }) => {
    const { actual, configured } = resolveIdentity({
      ...facts,
      reported: identityOf(name, version),
      previous: previous.get(uid) ?? stored,
      settings: configs.map((body) => identitySetBy(body.toString("utf8"))),
    });
    const isConfigured = Object.keys(configured).length > 0;
    return {
      uid,
      name: actual["service.name"],
      version: actual["service.version"],
      ...(isConfigured && { configured }),
    };
  });
  if (changes.length === 0) return;
  await tx.query(
    `update agents a set service_name = x.name, version = x.version, configured_identity = x.configured
       from jsonb_to_recordset($1) as x(uid uuid, name text, version text, configured jsonb)
      where a.uid = x.uid
        and (a.service_name, a.version, a.configured_identity) is distinct from (x.name, x.version, x.configured)`,
    [jsonb(changes)],
  );
}

async function readAffected(tx: Db, uids: readonly string[]): Promise<Row[]> {
  if (uids.length === 0) return [];
  const { rows } = await tx.query<Row>(
    `select a.uid, ${STORED} as stored, coalesce(a.attributes->>'service.name', '') as name,
        coalesce(a.attributes->>'service.version', '') as version, coalesce(a.configured_identity, '{}') as configured,
        a.startup_identity as startup, coalesce(c.bodies, '{}') as configs,
        (select w.distribution from wanted w where w.host = a.uid) as "fleetDistribution",
        (select jsonb_build_object('distribution', nullif(u.attributes->>$2, ''),
            'version', nullif(u.package_status->>'version', ''))
          from agents u where u.collector_uid = a.uid and u.kind = 'updater' and u.link = 'linked'
          order by u.last_seen_at desc limit 1) as updater
       from agents a cross join lateral (select array_agg(body) as bodies from configs where may_set_identity
         and hash in (a.sent_config_hash, a.remote_config_hash, a.applied_config_hash, a.failed_config_hash)) c
      where a.uid = any($1::uuid[]) and a.kind = 'collector'
        and (a.configured_identity is not null or c.bodies is not null)`,
    [uids, BRAND.attributes.distribution],
  );
  return rows;
}
