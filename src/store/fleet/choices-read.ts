/** The known versions that a fleet allows, with their stored archives and revocations. */
import type { Frame } from "../../domain/version-choice/choice.ts";
import { isAllowedChoice } from "../../domain/gitops/kinds/fleet.ts";
import { compareVersions, normalizeVersion } from "../../domain/updater/version.ts";
import type { Db } from "../database.ts";

export type ChoosableVersion = {
  version: string;
  /** The platforms with a verified, stored archive, such as `linux_amd64`. Others are fetched on demand. */
  platforms: string[];
  /** The number of the fleet's collectors that report this version. */
  hosts: number;
  revoked: { at: string; by: string; reason: string } | null;
};

type Brought = { fleet: string; n: number; toVersion: string | null };

/**
 * Who chose the version of an attempt. A catch-up (n = 0) uses the latest rollout of that version. Null if the version
 * was not a version choice.
 */
export async function readChosen(
  db: Db,
  { fleet, n, toVersion }: Brought,
): Promise<{ by: string; at: string; reason: string } | null> {
  const { rows } = await db.query<{ by: string | null; at: Date | null; reason: string | null }>(
    `select chosen_by as by, chosen_at as at, chosen_reason as reason from rollouts
      where fleet = $1 and version = $3 and (n = $2 or $2 = 0) order by n desc limit 1`,
    [fleet, n, toVersion],
  );
  const { by = null, at = null, reason = null } = rows[0] ?? {};
  return by === null ? null : { by, at: at?.toISOString() ?? "", reason: reason ?? "" };
}

/**
 * The known versions that the fleet allows, newest first. A range also allows unknown versions, which are not listed.
 */
export async function choosableVersions(
  db: Db,
  { fleet, distribution, frame }: { fleet: string; distribution: string; frame: Frame },
): Promise<ChoosableVersion[]> {
  const { rows } = await db.query<ChoosableVersion>(
    `with known as (
       select version from releases where distribution = $1
       union select version from artifacts where distribution = $1
       union select version from agents where kind = 'collector' and service_name = $1
       union select jsonb_array_elements_text(d.versions) from (select versions from release_discovery
         where distributions is null or $1 = any(distributions) order by checked_at desc limit 1) d
       union select unnest($3::text[]))
     select k.version, revoked_hold($1, k.version)->'revoked' as revoked,
       coalesce((select array_agg(distinct a.os || '_' || a.arch) from artifacts a
         where a.distribution = $1 and a.version = k.version and a.state = 'verified'), '{}') as platforms,
       (select count(*)::int from agents c join wanted w on w.host = c.uid where w.fleet = $2 and c.kind = 'collector'
         and c.service_name = $1 and c.version = k.version) as hosts
      from known k`,
    [distribution, fleet, [...(frame.list ?? []), frame.default]],
  );
  return rows
    .filter(({ version }) => normalizeVersion(version) === version && isAllowedChoice(frame, version))
    .toSorted((a, b) => compareVersions(b.version, a.version));
}
