/**
 * Each collector's desired state with its reason, and the collector facts that the planner reads. Offers are stored
 * elsewhere.
 */
import { parseRendered } from "../../domain/fleet/parse-rendered.ts";
import { needsOf } from "../../domain/agents/config-needs.ts";
import { referencesOf } from "../../domain/diagnostics/references.ts";
import { BRAND } from "../../domain/brand.ts";
import type { BeforeCounting } from "../../domain/data-flow/services/support.ts";
import type { FleetAgent } from "../../domain/fleet/agent.ts";
import type { Snapshot } from "../../domain/gitops/snapshot.ts";
import { ACTUAL_ATTRIBUTES } from "../agent/collector-identity.ts";
import { CLAIM_COLUMNS, withNamesakes } from "../agent/namesakes.ts";
import { withTokens } from "../auth/agent-tokens.ts";
import { credentialFleets } from "../auth/fleet-limit.ts";
import type { Db } from "../database.ts";
import { jsonb } from "../jsonb.ts";
import { LISTENER_CREDENTIAL, readCountingFacts, type CountingRow } from "../agent/counting-facts.ts";

export type PlanAgent = FleetAgent & {
  /** Hexadecimal hash of the Myriarch configuration that it reports as applied. */
  appliedConfig: string | null;
  hasConfig: boolean;
  /** Whether the collector's effective configuration has a receiver. */
  receivesData?: boolean;
  /** Whether the container image sets the collector's version. The server then assigns none. */
  hasImageVersion?: boolean;
  unhealthy: string[];
  /** The hash of the available components, in hexadecimal. */
  componentsHash: string | null;
  firstSeenAt: Date;
  lastSeenAt: Date;
};

/** Reads all collectors, or only those that report `hostName`, ignoring case. */
export const readPlanAgents = (db: Db, hostName?: string): Promise<PlanAgent[]> =>
  hostName === undefined ? readAgents(db, "true", []) : readAgents(db, "lower(a.host_name) = lower($1)", [hostName]);

type AgentScope = { hosts?: readonly string[]; names?: readonly string[]; fleets?: readonly string[] };

/** Reads the collectors that match by UID, host name or fleet, plus any others that share a host name with them. */
export async function readAgentsOf(db: Db, { hosts = [], names = [], fleets = [] }: AgentScope): Promise<PlanAgent[]> {
  if (hosts.length + names.length + fleets.length === 0) return [];
  return readAgents(
    db,
    `a.uid = any(array(
       with asked as (select unnest($1::uuid[]) as uid union select host from wanted where fleet = any($3::text[])),
         names as (select (select lower(host_name) from agents where uid = asked.uid) as name from asked
           union select lower(unnest($2::text[])))
       select uid from asked union
       select unnest(array(select uid from agents where lower(host_name) = name)) from names where name <> ''))`,
    [hosts, names, fleets],
  );
}

/** SQL: see `PlanAgent.hasImageVersion`. */
const hasImageVersion = (collector: string): string => `${collector} in (select collector_uid from agents
  where attributes->>'${BRAND.attributes.versionSource}' = 'image' and link = 'linked')`;

export const readHasImageVersion = async (db: Db, collector: string): Promise<boolean> =>
  (await db.query(`select where ${hasImageVersion("$1::uuid")}`, [collector])).rowCount === 1;

async function readAgents(db: Db, condition: string, values: unknown[]): Promise<PlanAgent[]> {
  const { rows } = await db.query<Omit<PlanAgent, "counting"> & CountingRow>(
    `select a.uid, a.host_name as "hostName", a.os, a.arch, a.service_name as "serviceName", a.version, a.credential,
        ${credentialFleets("a.credential")} as "credentialFleets",
        a.credential_labels as "credentialLabels", ${ACTUAL_ATTRIBUTES} as attributes, ${CLAIM_COLUMNS},
        a.first_seen_at as "firstSeenAt", a.unhealthy_components as unhealthy, encode(a.components_hash, 'hex') as "componentsHash", c.hash is not null as "hasConfig",
        ${hasImageVersion("a.uid")} as "hasImageVersion", a.receives_data as "receivesData", ${LISTENER_CREDENTIAL} as listener,
        a.previous_version as "previousVersion", encode(a.previous_components_hash, 'hex') as "previousHash",
        case when a.remote_config_status = 1 then encode(c.hash, 'hex') end as "appliedConfig"
       from agents a left join configs c on c.hash = a.remote_config_hash
      where a.kind = 'collector' and ${condition} order by a.uid`,
    values,
  );
  const countingOf = await readCountingFacts(db, rows);
  const agents = (await withTokens(db, rows)).map((row) => {
    const { listener: _listener, previousVersion: _version, previousHash: _hash, ...agent } = row;
    return Object.assign(agent, { counting: countingOf(row) });
  });
  return withNamesakes(agents);
}

/** The hosts of these fleets, according to the last plan. */
export async function fleetMembers(db: Db, fleets: readonly string[]): Promise<{ host: string; fleet: string }[]> {
  const { rows } = await db.query<{ host: string; fleet: string }>(
    "select host, fleet from wanted where fleet = any($1) order by host",
    [fleets],
  );
  return rows;
}

/** The snapshot of any applied commit, current or past, or a replaced one by its ID. Undefined if it is not retained. */
export async function readSnapshotOf(db: Db, commit: string): Promise<Snapshot | undefined> {
  const { rows } = await db.query<Omit<Snapshot, "generation"> & { generation: bigint }>(
    `select commit, generation, author, subject, objects from snapshots where commit = $1
     union all select commit, r.generation, author, subject, r.objects
       from replaced_snapshots r join snapshots using (commit) where r.id = $1`,
    [commit],
  );
  const row = rows[0];
  return row === undefined ? undefined : { ...row, generation: Number(row.generation) };
}

const CONFIGS_LOCK = 7_319_062;

/**
 * Blocks `putConfigs` until the transaction ends, so that unused configurations can be deleted safely. False if a plan
 * is storing configurations now.
 */
export async function tryLockConfigs(tx: Db): Promise<boolean> {
  const { rows } = await tx.query<{ ours: boolean }>("select pg_try_advisory_xact_lock($1) as ours", [CONFIGS_LOCK]);
  return rows[0]?.ours === true;
}

/**
 * Stores rendered configurations by hash, with the components and references that they need. Retention cannot delete
 * them until the transaction ends.
 */
export async function putConfigs(db: Db, configs: ReadonlyMap<string, Uint8Array>): Promise<void> {
  if (configs.size === 0) return;
  await db.query("select pg_advisory_xact_lock_shared($1)", [CONFIGS_LOCK]);
  const { rows: known } = await db.query<{ hash: string }>(
    `select encode(c.hash, 'hex') as hash from unnest($1::text[]) as h(hash) join configs c on c.hash = decode(h.hash, 'hex')
      where c.host_references is not null`,
    [[...configs.keys()]],
  );
  const kept = new Set(known.map((row) => row.hash));
  const rows = [...configs].flatMap(([hash, bytes]) => (kept.has(hash) ? [] : [configRow(hash, bytes)]));
  for (let at = 0; at < rows.length; at += PUT_ROWS)
    await db.query(
      `insert into configs (hash, body, components, pipelines, host_references)
       select decode(c.hash, 'hex'), decode(c.body, 'hex'), c.components, c.pipelines, c.refs
         from jsonb_to_recordset($1) as c(hash text, body text, components text[], pipelines text[], refs text[])
       on conflict (hash) do update set components = excluded.components, pipelines = excluded.pipelines,
         host_references = excluded.host_references`,
      [jsonb(rows.slice(at, at + PUT_ROWS))],
    );
}
const PUT_ROWS = 500;

const configRow = (hash: string, bytes: Uint8Array) => {
  const body = Buffer.from(bytes);
  const config: unknown = parseRendered(body.toString("utf8"));
  return { hash, body: body.toString("hex"), ...needsOf(config), refs: referencesOf(config) };
};

export type DesiredState = {
  host: string;
  fleet: string | null;
  reason: string;
  distribution: string | null;
  version: string | null;
  config: string | null;
  renderError: string | null;
  commit: string;
  /** Null keeps the stored one, which a running rollout may still need. */
  failureDomain?: string | null;
  /** Set only to store it, which happens once. */
  beforeCounting?: BeforeCounting | undefined;
  /** Why the planner skips this host. Null if the host can be updated. */
  left: { code: string; message: string } | null;
};

/** Whether the stored row is up to date. */
export const isDesired = (row: DesiredState | null, it: DesiredState): boolean =>
  row !== null &&
  row.fleet === it.fleet &&
  row.reason === it.reason &&
  row.distribution === it.distribution &&
  row.version === it.version &&
  row.config === it.config &&
  row.renderError === it.renderError &&
  row.commit === it.commit &&
  (it.failureDomain ?? row.failureDomain) === row.failureDomain &&
  it.beforeCounting === undefined &&
  row.left?.code === it.left?.code &&
  row.left?.message === it.left?.message;

/**
 * Writes the desired state of these hosts, skipping deleted ones. `since` changes only with the version or
 * configuration.
 */
export async function writeDesired(tx: Db, rows: readonly DesiredState[], now: Date): Promise<void> {
  if (rows.length === 0) return;
  const json = jsonb(rows);
  // A plain update costs half of an upsert, and a commit rewrites every row.
  const { rowCount } = await tx.query(
    `update wanted o set (${DESIRED_COLUMNS}) = (${DESIRED_VALUES}),
       failure_domain = coalesce(w."failureDomain", o.failure_domain),
       before_counting = coalesce(o.before_counting, w."beforeCounting"),
       has_moved = o.has_moved or o.fleet is distinct from w.fleet,
       since = case when (o.version, o.config_hash) is not distinct from (w.version, decode(w.config, 'hex')) then o.since else $2 end
       from ${DESIRED_ROWS} where o.host = w.host`,
    [json, now],
  );
  if (rowCount === rows.length) return;
  await tx.query(
    `insert into wanted (host, ${DESIRED_COLUMNS}, failure_domain, before_counting, since)
     select w.host, ${DESIRED_VALUES}, w."failureDomain", w."beforeCounting", $2 from ${DESIRED_ROWS} join agents a on a.uid = w.host on conflict (host) do nothing`,
    [json, now],
  );
}

const DESIRED_COLUMNS =
  "fleet, fleet_reason, distribution, version, config_hash, render_error, commit, left_code, left_note";
const DESIRED_VALUES = `w.fleet, w.reason, w.distribution, w.version, decode(w.config, 'hex'), w."renderError", w.commit,
  w."left"->>'code', coalesce(w."left"->>'message', '')`;
const DESIRED_ROWS = `jsonb_to_recordset($1) as w(host uuid, fleet text, reason text, distribution text, version text, config text,
  "renderError" text, commit text, "left" jsonb, "failureDomain" text, "beforeCounting" jsonb)`;

/** Unassigned hosts keep version and configuration: only the fleet and its reason change. */
export async function writeUnassigned(
  db: Db,
  rows: readonly { host: string; reason: string }[],
  commit: string,
): Promise<void> {
  if (rows.length === 0) return;
  await db.query(
    `insert into wanted (host, fleet, fleet_reason, commit)
     select w.host, null, w.reason, $2 from jsonb_to_recordset($1) as w(host uuid, reason text) join agents a on a.uid = w.host
     on conflict (host) do update set former_fleet = coalesce(wanted.fleet, wanted.former_fleet), fleet = null, fleet_reason = excluded.fleet_reason, left_code = null, left_note = ''
      where (wanted.fleet, wanted.fleet_reason, wanted.left_code) is distinct from (null, excluded.fleet_reason, null)`,
    [jsonb(rows), commit],
  );
}
