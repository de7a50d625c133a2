/** All attempts of one host, across rollouts and catch-ups. */
import type { FleetAgent } from "../../domain/fleet/agent.ts";
import type { HostAttempt } from "../../domain/explain/explain-walk.ts";
import { ACTUAL_ATTRIBUTES } from "../agent/collector-identity.ts";
import { withTokens } from "../auth/agent-tokens.ts";
import { CLAIM_COLUMNS } from "../agent/namesakes.ts";
import { credentialFleets } from "../auth/fleet-limit.ts";
import type { Db } from "../database.ts";
import { SHOWN_STATE } from "../rollout/rollouts.ts";

export type ShownAttempt = HostAttempt & { shownState: HostAttempt["state"] };
type Row = Omit<ShownAttempt, "sinceMs" | "offeredMs" | "finishedMs"> & {
  since: Date;
  offeredAt: Date | null;
  finishedAt: Date | null;
};
const MAX_ATTEMPTS = 200;

/** Returns at most 200 attempts: open ones first, then the newest. */
export async function readHostAttempts(db: Db, host: string): Promise<ShownAttempt[]> {
  const { rows } = await db.query<Row>(
    `select r.fleet, r.n, r.kind, r.commit, r.state, ${SHOWN_STATE} as "shownState", a.attempt, a.direction, a.wave, a.phase, t.from_version as "fromVersion",
        t.to_version as "toVersion", encode(t.from_config_hash, 'hex') as "fromConfig",
        encode(t.to_config_hash, 'hex') as "toConfig", a.since, a.offered_at as "offeredAt", a.finished_at as "finishedAt",
        a.failure_class as "failureClass", exists (select from executor_jobs j join executor_targets e on e.job = j.id
          where (j.fleet, j.n, e.host, e.attempt) = (a.fleet, a.n, a.host, a.attempt)) as "hasExecutor"
       from attempts a join targets t on t.fleet = a.fleet and t.n = a.n and t.host = a.host
         join rollouts r on r.fleet = a.fleet and r.n = a.n
      where a.host = $1 order by a.finished_at desc nulls first, a.since desc limit $2`,
    [host, MAX_ATTEMPTS],
  );
  return rows.map(({ since, offeredAt, finishedAt, ...row }) => ({
    ...row,
    sinceMs: since.getTime(),
    offeredMs: offeredAt?.getTime() ?? null,
    finishedMs: finishedAt?.getTime() ?? null,
  }));
}

/**
 * Bounds the result, since all agents without a host name match each other. One duplicate is enough to detect a name
 * conflict.
 */
const MAX_NAMESAKES = 100;

/** The collector first, then others that claim its host name, as assignment sees them. */
export async function readNamesakes(db: Db, uid: string): Promise<FleetAgent[]> {
  const { rows } = await db.query<FleetAgent>(
    `select a.uid, a.host_name as "hostName", a.os, a.arch, a.service_name as "serviceName", a.version, a.credential,
        ${credentialFleets("a.credential")} as "credentialFleets",
        a.credential_labels as "credentialLabels", ${ACTUAL_ATTRIBUTES} as attributes, ${CLAIM_COLUMNS}
       from agents a
      where a.kind = 'collector' and lower(a.host_name) = (select lower(b.host_name) from agents b where b.uid = $1)
      order by (a.uid = $1) desc, a.named_at nulls first limit $2`,
    [uid, MAX_NAMESAKES],
  );
  return withTokens(db, rows);
}
