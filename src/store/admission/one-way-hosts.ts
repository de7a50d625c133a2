/** Finds the hosts that could not be rolled back from a new version, and stores a user's acceptance of that. */
import { carrierOf } from "../../domain/executor/executors.ts";
import type { OneWayHosts } from "../../domain/rollout/no-rollback.ts";
import type { Db } from "../database.ts";
import { msOf } from "../epoch-ms.ts";
import { readExecutor } from "../offer/executor-jobs.ts";
import { ITS_ATTEMPT } from "../rollout/counts.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";

/**
 * SQL: target `t` of rollout `$1`/`$2` moves collector `c` off a version that has no archive, and no user has accepted
 * that. The acceptance of a rollout that succeeded also covers the hosts that it missed. Whoever revokes a release has
 * decided that no host returns to it.
 */
export const isOneWay = (t: string): string => `(${t}.way_back <> 'yes' and ${t}.from_version is not null
  and ${t}.to_version is not null and ${t}.to_version <> c.version
  and c.service_name = (select distribution from rollouts where fleet = $1 and n = $2)
  and ${t}.to_version <> all(array(select unnest(one_way_versions) from rollouts
    where fleet = $1 and (n = $2 or state = 'succeeded') and one_way_versions <> '{}'))
  and revoked_hold(c.service_name, ${t}.from_version) is null
  and (select true from artifacts where state = 'verified'
    and (distribution, version, os, arch) = (c.service_name, ${t}.from_version, c.os, c.arch)) is null)`;

export const HAS_UPDATER = `((select bool_or(link = 'linked') from agents where collector_uid = c.uid) is true)`;

/** The pending hosts by the build that they run. `k` is the open wave, or null in a catch-up. */
export async function readOneWayHosts(db: Db, { fleet, n }: RolloutName, k: number | null): Promise<OneWayHosts[]> {
  const { rows } = await db.query<OneWayHosts & { hasUpdater: boolean }>(
    `select jsonb_build_object('distribution', distribution, 'version', version, 'os', os, 'arch', arch) as build,
        x.count, x."hasUpdater", ${msOf("x.due_since")} as "dueSinceMs", b.asked_at as "askedAt", b.progress_at as "progressAt"
       from (select c.service_name as distribution, t.from_version as version, c.os, c.arch, ${HAS_UPDATER} as "hasUpdater",
             count(*)::int as count, min(a.since) filter (where c.connected and ($3::int is null or a.wave = $3)) as due_since
           from targets t ${ITS_ATTEMPT}
             cross join lateral (select uid, service_name, version, os, arch, connected from agents where uid = t.host offset 0) c
          where t.fleet = $1 and t.n = $2 and ${isOneWay("t")}
            and a.phase = 'pending' and a.direction = 'forward' and coalesce(a.intent, 'catch_up') = 'catch_up'
          group by 1, 2, 3, 4, 5) x
         left join rollback_fetches b using (distribution, version, os, arch)
      order by version, os, arch`,
    [fleet, n, k],
  );
  // A host that needs an updater and has none is refused anyway.
  const needsUpdater =
    rows.some(({ hasUpdater }) => !hasUpdater) && carrierOf(await readExecutor(db, fleet, n)).kind !== "job";
  return rows.filter(({ hasUpdater }) => hasUpdater || !needsUpdater);
}

/** Lets the rollout offer its version, or a catch-up those of its pending hosts, to every host from now on. */
export async function acceptOneWay(tx: Db, { fleet, n }: RolloutName): Promise<void> {
  await tx.query(
    `update rollouts set one_way_versions = array(select unnest(one_way_versions) union
        select t.to_version from targets t ${ITS_ATTEMPT}
         where t.fleet = $1 and t.n = $2 and t.way_back <> 'yes' and t.to_version is not null and a.phase = 'pending')
      where fleet = $1 and n = $2`,
    [fleet, n],
  );
}
