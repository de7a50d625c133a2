/** The services of a rollout's hosts: which are lost, which a changed host has delivered, and their rates. */
import type { GateFinding } from "../../domain/data-flow/gate/flow-check.ts";
import { isAccepted, type Allowance } from "../../domain/data-flow/gate/flow-policy.ts";
import type { HostResult } from "../../domain/data-flow/services/impact.ts";
import { allowanceOf, lostOf, type ServiceResult } from "../../domain/data-flow/services/result.ts";
import type { Db } from "../database.ts";
import { ITS_ATTEMPT } from "../rollout/counts.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";
import type { RolloutRow } from "../rollout/rollouts.ts";
import { arrivedRates } from "../../domain/data-flow/rules/services/elsewhere.ts";
import { readEnds } from "./flow-reports.ts";
import { headlineIn } from "./headline.ts";

/** `isReverting`: the host's revert has not ended. */
export type LosingHost = Record<"host" | "hostName" | "says", string> &
  Record<"isRegressed" | "isReverting", boolean> & { allowances: Allowance[] };

/**
 * The hosts that have lost a service without a user's consent, also those that have left since. A retry clears a host. A
 * catch-up never ends, so only its running checks count.
 */
export async function readLosingHosts(db: Db, { fleet, n, policy: { dataFlow } }: RolloutRow): Promise<LosingHost[]> {
  if (dataFlow === undefined) return [];
  const { rows } = await db.query<Omit<LosingHost, "allowances"> & { services: ServiceResult[]; drops: Allowance[] }>(
    `select c.host, t.host_name as "hostName", ${headlineIn("c")} as says, c.state = 'regressed' as "isRegressed",
        c.state = 'regressed' and (a.finished_at is null or a.phase = 'succeeded') as "isReverting",
        jsonb_path_query_array(c.status, '$.services[*] ? (exists(@.basis))') as services,
        (select accepted_drops from rollouts where fleet = $1 and n = $2) as drops
       from flow_checks c join targets t using (fleet, n, host) ${ITS_ATTEMPT}
      where c.fleet = $1 and c.n = $2 and c.state in ('regressed', 'unconfirmed') and c.status ? 'services'
        and a.phase <> 'pending' and ($2 > 0 or c.due_at is not null) order by c.offered_at, c.host`,
    [fleet, n],
  );
  return rows.flatMap(({ services, drops, ...host }) => {
    const policy = { ...dataFlow, allowances: [...dataFlow.allowances, ...drops] };
    const allowances = lostOf(services)
      .map(allowanceOf)
      .filter((it) => !isAccepted(policy, [it]));
    return allowances.length === 0 ? [] : { ...host, allowances };
  });
}

/** For each of these keys that a changed host has delivered, the first such host. */
export async function readDeliveredServices(
  db: Db,
  { fleet, n }: RolloutName,
  keys: readonly string[],
): Promise<Map<string, string>> {
  if (keys.length === 0 || n === 0) return new Map();
  const { rows } = await db.query<{ key: string; host: string }>(
    "select key, host from flow_services where fleet = $1 and n = $2 and key = any($3::text[])",
    [fleet, n, keys],
  );
  return new Map(rows.map(({ key, host }) => [key, host]));
}

/** Beyond this many keys of a rollout, each host is checked as if it were the first with its service. */
const MAX_KEYS = 5_000;

export type Delivery = { key: string; host: string };

/** `withdrawn`: the host has lost the service after all. */
export async function writeDeliveredServices(
  db: Db,
  { fleet, n }: RolloutName,
  added: readonly Delivery[],
  withdrawn: readonly Delivery[],
): Promise<void> {
  if (added.length + withdrawn.length === 0 || n === 0) return;
  const columns = (all: readonly Delivery[]): string[][] => [all.map((it) => it.key), all.map((it) => it.host)];
  await db.query(
    `with withdrawn as (delete from flow_services where fleet = $1 and n = $2 and (key, host) in (select * from unnest($5::text[], $6::uuid[])))
     insert into flow_services (fleet, n, key, host) select $1, $2, * from unnest($3::text[], $4::uuid[])
      where (select count(*) from flow_services where fleet = $1 and n = $2) < ${MAX_KEYS} limit ${MAX_KEYS} on conflict do nothing`,
    [fleet, n, ...columns([...new Map(added.map((it) => [it.key, it])).values()]), ...columns(withdrawn)],
  );
}

/** A pool of gateways is seldom larger. */
const MAX_POOL = 100;

/** The rates of the services that the rollout's first hosts have gained since `offeredMs`. */
export async function readArrivals(db: Db, { fleet, n }: RolloutName, offeredMs: number): Promise<Map<string, number>> {
  const { rows } = await db.query<{ host: string }>(
    `select host from targets where fleet = $1 and n = $2 order by ord limit ${MAX_POOL}`,
    [fleet, n],
  );
  const hosts = rows.map(({ host }) => host);
  return arrivedRates((await readEnds(db, hosts, offeredMs)).values());
}

const MAX_SHOWN_HOSTS = 100;

/** The results of the hosts with trouble, and then of the first others. `checked`: the number of all checked hosts. */
export async function readServiceResults(
  db: Db,
  { fleet, n }: RolloutName,
): Promise<{ hosts: HostResult[][]; findings: GateFinding[]; checked: number; isReverted: boolean }> {
  const { rows } = await db.query<{
    services: ServiceResult[] | null;
    findings: GateFinding[] | null;
    checked: number;
    at: Date;
    state: string;
  }>(
    `select (select status->'services' from flow_checks where (fleet, n, host) = ($1, $2, c.host)) as services, checked, at, state,
        (select status->'findings' from flow_checks where (fleet, n, host) = ($1, $2, c.host)) as findings
       from (select host, offered_at as at, state, (count(*) over ())::int as checked from flow_checks where fleet = $1 and n = $2
              order by state not in ('regressed', 'unconfirmed'), offered_at, host limit ${MAX_SHOWN_HOSTS}) c`,
    [fleet, n],
  );
  return {
    hosts: rows.flatMap(({ services, at }) =>
      services === null ? [] : [services.map((it) => ({ ...it, offeredMs: at.getTime() }))],
    ),
    isReverted: rows.some(({ state }) => state === "regressed"),
    findings: rows.flatMap(({ findings }) => findings ?? []),
    checked: rows[0]?.checked ?? 0,
  };
}

/** Only a host's latest check needs more than its results. Call it before these hosts get their new checks. */
export async function forgetServicePasts(db: Db, { fleet, n }: RolloutName, hosts: readonly string[]): Promise<void> {
  if (hosts.length === 0) return;
  await db.query(
    `update flow_checks f set baseline = f.baseline - 'services',
        status = f.status #- '{accounts,sum,services}' #- '{accounts,excused,services}' #- '{verdictWindow,services}'
       from (select h.host, (select n from flow_checks where host = h.host and fleet = $1 and n between 1 and $2 - 1
                order by offered_at desc limit 1) as n from unnest($3::uuid[]) h(host)) x
      where (f.fleet, f.n, f.host) = ($1, x.n, x.host) and f.baseline ? 'services'`,
    [fleet, n, hosts],
  );
}
