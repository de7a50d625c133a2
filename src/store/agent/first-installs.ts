/** Reads and writes the first-install state of hosts that have an updater but no collector yet. */
import { BRAND } from "../../domain/brand.ts";
import { CHANNELS } from "../../domain/channels.ts";
import type { FleetFacts } from "../../domain/first-install/choose-release.ts";
import type { HostFacts } from "../../domain/first-install/decide.ts";
import type { UpdaterAgent } from "../../domain/first-install/match.ts";
import type { InstallFailure, Status } from "../../domain/first-install/state.ts";
import { withTokens } from "../auth/agent-tokens.ts";
import { credentialFleets } from "../auth/fleet-limit.ts";
import { notify, type Db } from "../database.ts";
import { msOf } from "../epoch-ms.ts";
import { jsonb } from "../jsonb.ts";
import { openFirstInstalls, type FirstOffer } from "../offer/offers.ts";

export type FirstInstallRow = Status & {
  updater: string;
  fleet: string | null;
  fleetReason: string;
  distribution: string | null;
  version: string | null;
  failure: InstallFailure | null;
};
export type NewHost = UpdaterAgent &
  Omit<HostFacts, "offer"> & {
    acceptsPackages: boolean;
    /** `tokenMs`: when the offer was last sent. */
    offer: (NonNullable<HostFacts["offer"]> & { fleet: string; distribution: string; tokenMs: number | null }) | null;
    row: FirstInstallRow | null;
  };

/** The key of the advisory lock for first-install decisions. */
const LOCK = 7_319_048;

/** Returns false if another transaction is already deciding first installs. */
export async function tryLockFirstInstalls(tx: Db): Promise<boolean> {
  const { rows } = await tx.query<{ locked: boolean }>("select pg_try_advisory_xact_lock($1) as locked", [LOCK]);
  return rows[0]?.locked === true;
}

/** A bit of OpAMP's AgentCapabilities. */
const ACCEPTS_PACKAGES = 0x8;
const INSTALLED = `u.attributes->>'${BRAND.attributes.collectorInstalled}'`;
const agentColumns = (a: string): string =>
  `${a}.uid, ${a}.host_name as "hostName", ${a}.os, ${a}.arch, ${a}.service_name as "serviceName", ${a}.version,
   ${a}.credential, ${a}.credential_labels as "credentialLabels", ${a}.attributes, ${a}.connected as live,
   ${credentialFleets(`${a}.credential`)} as "credentialFleets"`;

const NEW_HOSTS = `select updater as uid from first_installs union
       select u.uid from agents u left join agents c on c.uid = u.collector_uid
        where u.kind = 'updater' and (u.link <> 'linked' or ${INSTALLED} = 'false')
          and (c.uid is null and ${INSTALLED} in ('true', 'false')
            or ${INSTALLED} = 'false' and not c.connected and c.last_seen_at < u.last_seen_at - interval '5 minutes')`;

export const hasNewHosts = async (db: Db): Promise<boolean> =>
  (await db.query(`select from (${NEW_HOSTS}) due limit 1`)).rowCount === 1;

/**
 * Updaters whose first install is in progress or due, in order of their first connection. A collector that the updater
 * did not install is left to rollouts, unless it has been offline for five minutes while its updater was connected.
 */
export async function readNewHosts(db: Db): Promise<NewHost[]> {
  const { rows } = await db.query<NewHost>(
    `with due as (${NEW_HOSTS})
     select ${agentColumns("u")}, u.connected, ${msOf("u.last_seen_at")} as "lastSeenMs",
         u.capabilities & ${ACCEPTS_PACKAGES} <> 0 as "acceptsPackages",
         case when u.link <> 'mismatch' then u.collector_uid end as "collectorUid",
         ${INSTALLED} is distinct from 'false' as "isInstalled", u.package_status as report, f.failure,
         case when c.connected then 'connected' when c.uid is not null then 'offline' else 'none' end as collector,
         case when o.id is not null then jsonb_build_object('fleet', o.fleet, 'version', o.version,
           'distribution', (select distribution from artifacts where id = o.artifact),
           'packagesHash', encode(o.packages_hash, 'hex'), 'openedMs', ${msOf("o.opened_at")},
           'sentMs', ${msOf("o.sent_at")}, 'tokenMs', ${msOf("o.token_at")}) end as offer,
         case when f.updater is not null then
           to_jsonb(f) - 'since' - 'fleet_reason' || jsonb_build_object('fleetReason', f.fleet_reason) end as row
       from due join agents u using (uid) left join agents c on c.uid = u.collector_uid
         left join first_installs f on f.updater = u.uid
         left join offers o on o.host = u.uid and o.n is null and o.closed_at is null
      order by u.first_seen_at, u.uid`,
  );
  return withTokens(db, rows);
}

export type FleetRows = Omit<FleetFacts, "desired" | "executor" | "isCompared"> & {
  seenCommit: string | null;
  seenChoice: string | null;
};

/**
 * Reads the planner and rollout state of these fleets in one consistent query. Fleets that were never planned are
 * absent.
 */
export async function readFleetFacts(db: Db, names: readonly string[]): Promise<Map<string, FleetRows>> {
  const { rows } = await db.query<FleetRows>(
    `select f.name, f.seen_commit as "seenCommit", f.seen_choice::text as "seenChoice", f.change_key as "changeKey",
         f.planned_key as "plannedKey", f.held, (select restore_hold is not null from installation) as "isRestoring",
         (f.baseline ? 'hasUnprovenChange') is true as "hasUnprovenChange",
         (select jsonb_build_object('holds', r.holds, 'ending', r.ending) from rollouts r
           where r.fleet = f.name and r.n = 0 and r.finished_at is null) as "catchUp",
         (select jsonb_build_object('distribution', o#>>'{spec,version,distribution}', 'version', f.baseline->>'version')
            from snapshots s, jsonb_array_elements(s.objects) o
           where s.commit = f.baseline->>'commit' and o->>'kind' = 'Fleet' and o->>'name' = f.baseline->>'fleet'
             and f.baseline->>'version' is not null) as "lastGood",
         (select jsonb_build_object('n', r.n, 'wantedKey', r.wanted_key, 'version', r.version, 'state', r.state,
             'holds', r.holds, 'ending', r.ending,
             'ranBefore', (select mode() within group (order by a.version) from targets t join artifacts a
                on (a.distribution, a.version, a.state) = (r.distribution, coalesce(t.back_version, t.from_version), 'verified')
               where (t.fleet, t.n) = (r.fleet, r.n) and f.baseline->>'version' is null and r.state <> 'succeeded'),
             'movesVersion', r.version is distinct from f.baseline->>'version' and exists (select from targets t where t.fleet = r.fleet and t.n = r.n and t.to_version is not null),
             'needsApproval', exists (select from waves w where w.fleet = r.fleet and w.n = r.n and w.approval <> 'none'
               and w.state in ('pending', 'waiting_approval')))
           from rollouts r where r.fleet = f.name and r.n >= f.first_n order by r.n desc limit 1) as newest
       from fleets f where f.name = any($1)`,
    [names],
  );
  return new Map(rows.map((row) => [row.name, row]));
}

export type FirstInstallChanges = {
  rows: FirstInstallRow[];
  /** Updaters whose collector has connected. */
  ended: string[];
  opened: FirstOffer[];
  closed: { updater: string; reason: string; tokenMs: number | null }[];
};

/**
 * Returns the updaters whose offer stays open, because it was sent after the pass had read it. Closing it would refuse
 * a download that has just begun. The next pass decides again.
 */
async function closeUnlessSent(tx: Db, closed: FirstInstallChanges["closed"], now: Date): Promise<Set<string>> {
  const { rows } = await tx.query<{ host: string }>(
    `update offers o set closed_at = $2, close_reason = c.reason
       from jsonb_to_recordset($1) as c(updater uuid, reason text, "tokenMs" float8)
      where o.host = c.updater and o.n is null and o.closed_at is null
        and ${msOf("o.token_at")} is not distinct from c."tokenMs" returning o.host`,
    [jsonb(closed), now],
  );
  const open = new Set(closed.map(({ updater }) => updater));
  for (const { host } of rows) open.delete(host);
  return open;
}

/** Writes what was decided and wakes the updaters that have a new offer. */
export async function writeFirstInstalls(tx: Db, changes: FirstInstallChanges, now: Date): Promise<void> {
  const { opened, closed } = changes;
  if (changes.rows.length + changes.ended.length + opened.length + closed.length === 0) return;
  const sent = await closeUnlessSent(tx, closed, now);
  const rows = changes.rows.filter(({ updater }) => !sent.has(updater));
  const ended = changes.ended.filter((updater) => !sent.has(updater));
  await tx.query(
    `insert into first_installs (updater, fleet, fleet_reason, distribution, version, state, message, failure, since)
     select r.updater, r.fleet, r."fleetReason", r.distribution, r.version, r.state, r.message, r.failure, $2
       from jsonb_to_recordset($1) as r(updater uuid, fleet text, "fleetReason" text, distribution text, version text,
         state text, message text, failure jsonb) join agents a on a.uid = r.updater order by r.updater
     on conflict (updater) do update set fleet = excluded.fleet, fleet_reason = excluded.fleet_reason,
       distribution = excluded.distribution, version = excluded.version, state = excluded.state,
       message = excluded.message, failure = excluded.failure,
       since = case when first_installs.state = excluded.state then first_installs.since else excluded.since end`,
    [jsonb(rows), now],
  );
  await tx.query("delete from first_installs where updater = any($1::uuid[])", [ended]);
  await openFirstInstalls(tx, opened, now);
  await notify(tx, CHANNELS.agents);
}

/** The first install that put this version on the collector's host, or null if there was none. */
export async function readFirstInstalled(
  db: Db,
  collector: string,
  version: string,
): Promise<{ fleet: string; atMs: number } | null> {
  const { rows } = await db.query<{ fleet: string; atMs: number }>(
    `select o.fleet, ${msOf("o.closed_at")} as "atMs" from agents u join offers o on o.host = u.uid and o.n is null
      where u.collector_uid = $1 and u.link = 'linked' and o.version = $2 and o.close_reason = 'installed'
      order by o.closed_at desc limit 1`,
    [collector, version],
  );
  return rows[0] ?? null;
}
