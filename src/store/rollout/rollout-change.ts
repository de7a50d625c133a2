/**
 * What a rollout changes, as versions and settings. Stops store this change, and rollbacks use it to find the hosts
 * that have it.
 */
import { hash } from "node:crypto";
import { parseRendered } from "../../domain/fleet/parse-rendered.ts";
import {
  changesBetween,
  keptOf,
  lineSum,
  settingsOf,
  type Settings,
} from "../../domain/rollout/plan/config-changes.ts";
import {
  isChange,
  type ReadSettings,
  type RolloutChange,
  type Stop,
  type StopCause,
} from "../../domain/rollout/plan/stops.ts";
import type { Db } from "../database.ts";
import { countingIn, withoutCounting } from "../../domain/data-flow/services/render.ts";

type RolloutName = { fleet: string; n: number };

/**
 * SQL: target `t` changes this part. A host may already have the part from an unfinished earlier rollout, in which case
 * only its rollback target shows the difference.
 */
export const changesPart = (
  part: "version" | "config_hash",
): string => `(t.to_${part} is not null or t.back_${part} is not null)
   and coalesce(t.to_${part}, t.from_${part}) is distinct from coalesce(t.back_${part}, t.from_${part})`;

/** Parsing every host's configuration would take too long, so only this many are sampled for each rollout. */
const SAMPLE = 20;

/**
 * Returns up to two changes: one for the fleet's existing hosts, and one, with `hosts` set, for the hosts that move
 * into the fleet.
 */
export async function readChanges(db: Db, name: RolloutName): Promise<(RolloutChange & Pick<Stop, "hosts">)[]> {
  const { rows } = await db.query<{ version: string | null; hosts: string[] | null }>(
    `select array_agg(t.host::text order by t.ord) filter (where t.is_newcomer) as hosts,
        min(r.version) filter (where ${changesPart("version")} and (t.is_newcomer or r.version is distinct from r.baseline->>'version')) as version
       from rollouts r join targets t using (fleet, n) where r.fleet = $1 and r.n = $2 group by t.is_newcomer order by t.is_newcomer`,
    [name.fleet, name.n],
  );
  const changes = [];
  for (const { version, hosts } of rows)
    changes.push({ version, configs: await readConfigChanges(db, name, hosts !== null), ...(hosts && { hosts }) });
  return changes.filter(isChange);
}

export const readStops = async (db: Db, name: RolloutName, cause: StopCause): Promise<Stop[]> =>
  (await readChanges(db, name)).map((change) => ({ ...cause, ...change, rollout: `${name.fleet}/${name.n}` }));

/** The sample prefers configuration pairs with distinct size differences, because those must be distinct changes. */
async function readConfigChanges(
  db: Db,
  { fleet, n }: RolloutName,
  ofNewcomers: boolean,
): Promise<RolloutChange["configs"]> {
  const { rows } = await db.query<{ hosts: string[]; before: Buffer | null; after: Buffer }>(
    `select p.hosts, b.body as before, a.body as after
       from (select coalesce(t.back_config_hash, t.from_config_hash) as before, coalesce(t.to_config_hash, t.from_config_hash) as after,
               (array_agg(t.host::text order by t.ord))[:$3] as hosts, min(t.ord) as ord
             from targets t where t.fleet = $1 and t.n = $2 and t.is_newcomer = $4 and ${changesPart("config_hash")} group by 1, 2) p
         join configs a on a.hash = p.after left join configs b on b.hash = p.before
      order by row_number() over (partition by length(a.body) - length(b.body) order by p.ord), p.ord limit $3`,
    [fleet, n, SAMPLE, ofNewcomers],
  );
  // For a host without an earlier configuration, every setting would look changed.
  const pairs = rows.some(({ before }) => before !== null) ? rows.filter(({ before }) => before !== null) : rows;
  const all = pairs.map(({ hosts, before, after }) => ({
    hosts,
    changes: changesBetween(readSettings(before), readSettings(after)),
  }));
  return [...Map.groupBy(all, ({ changes }) => JSON.stringify(changes)).values()].map((same) => ({
    hosts: same.flatMap(({ hosts }) => hosts),
    changes: same[0]?.changes ?? [],
  }));
}

const digest = (text: string): string => hash("sha256", text, "hex").slice(0, 16);
export const readSettings = (bytes: Uint8Array | null | undefined): Settings =>
  settingsOf(bytes == null ? {} : asInGit(parseRendered(Buffer.from(bytes).toString("utf8"))), digest);

/**
 * The counting joins other changes by default, and would look like a part of a stopped change that a fix has kept.
 * Only its attributes are a setting.
 */
function asInGit(config: unknown): unknown {
  const countServices = countingIn(config)?.attributes.join();
  const own = withoutCounting(config);
  return countServices === undefined || countServices === "" ? own : { ...(own as object), countServices };
}

/** Parses each configuration once, when it is asked for. `stored`: hashes to read from the database. */
export async function createSettingsReader(
  db: Db,
  stored: readonly string[],
  rendered: (config: string) => Uint8Array | undefined = () => undefined,
): Promise<ReadSettings> {
  const sql =
    "select h.hash, c.body from unnest($1::text[]) as h(hash) join configs c on c.hash = decode(h.hash, 'hex')";
  const { rows } =
    stored.length === 0 ? { rows: [] } : await db.query<{ hash: string; body: Buffer }>(sql, [[...new Set(stored)]]);
  const bodies = new Map(rows.map((row) => [row.hash, row.body]));
  const once = <T>(compute: (bytes: Uint8Array) => T): ((config: string) => T | undefined) => {
    const results = new Map<string, T>();
    return (config) => {
      const bytes = rendered(config) ?? bodies.get(config);
      if (bytes !== undefined && !results.has(config)) results.set(config, compute(bytes));
      return results.get(config);
    };
  };
  const parsed = once(readSettings);
  return Object.assign((config: string): Settings => parsed(config) ?? new Map(), { sumOf: once(lineSum), digest });
}

/** Whether a host that the rollout was to change runs its version, or any of its settings, now. */
export async function isStillRun(db: Db, name: RolloutName): Promise<boolean> {
  for (const { version, configs } of await readChanges(db, name)) {
    const { rows } = await db.query<{ isExact: boolean; config: string | null }>(
      `select (c.version = $3 or c.remote_config_hash = t.to_config_hash) is true as "isExact", encode(c.remote_config_hash, 'hex') as config
         from agents c left join targets t on (t.fleet, t.n, t.host) = ($1, $2, c.uid)
        where c.uid in (select host from targets where fleet = $1 and n = $2 union select host from wanted where fleet = $1)
          and (t.host is not null or c.first_seen_at > (select created_at from rollouts where fleet = $1 and n = $2 and next_fleet_n is null))
        order by 1 desc, c.uid = any($4::uuid[]) desc, t.ord desc limit $5`,
      [name.fleet, name.n, version, configs.flatMap(({ hosts }) => hosts.slice(0, 1)), 2 * SAMPLE],
    );
    if (rows[0]?.isExact === true) return true;
    const running = rows.flatMap(({ config }) => config ?? []);
    const read = await createSettingsReader(db, running);
    if (running.some((config) => configs.some(({ changes }) => keptOf(changes, read(config)).length > 0))) return true;
  }
  return false;
}
