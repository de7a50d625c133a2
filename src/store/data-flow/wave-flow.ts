/** The data flow checks of a wave taken together: for its gate, and for users. */
import { FLOW_STATES, type FlowState, type NoReturn } from "../../domain/data-flow/gate/flow-check.ts";
import {
  untestedIn,
  withoutError,
  decideOnDoubts,
  type Doubts,
  type GateFacts,
  type GroupFlow,
  type WaveFlow,
} from "../../domain/data-flow/gate/wave-flow.ts";
import type { FrozenPolicy } from "../../domain/rollout/policy.ts";
import { isPresent } from "../agent/departures.ts";
import { asksToConfirm } from "../../domain/rollout/holds.ts";
import type { Db } from "../database.ts";
import { ITS_TARGET, WAVE_SIZE } from "../rollout/counts.ts";
import { readWaves, type RolloutRow } from "../rollout/rollouts.ts";
import type { RolloutName } from "../rollout/rollout-name.ts";
import { combined, fromArray } from "./figure-arrays.ts";
import { CURRENT_ATTEMPT } from "./flow-checks.ts";
import type { WaveName } from "./comparison-hosts.ts";
import { readKept, readStreams, releaseKept } from "./flow-streams.ts";
import { SHOWN_STATE } from "./target-flow.ts";
import { type UnconfirmedHost, describeAbandoned, describeNoReturn } from "../../domain/data-flow/gate/unanswered.ts";
import { printableName } from "../../domain/explain/describe-headline.ts";
import { headlineIn } from "./headline.ts";

const NOTHING: GateFacts = { updated: 0, passed: 0, undecided: 0, whyNoEvidence: null };

/**
 * Counts the hosts in doubt in each wave. Waves without such hosts are omitted, so the usual case costs one index
 * lookup.
 */
export async function readDoubts(
  db: Db,
  { fleet, n, holds }: RolloutName & Pick<RolloutRow, "holds">,
): Promise<Doubts[]> {
  const { rows } = await db.query<Doubts>(
    `select v.k, x.outage, x.unconfirmed, x."byRate", x.lost, x.example, x.suspect, x."hasVanished", x.reverting, ${WAVE_SIZE} as size,
        'data_flow' = any(v.waived_gates) as "isWaived",
        x.unconfirmed > 0 and exists (select from flow_checks where (fleet, n, wave) = ($1, $2, v.k) and state = 'passed') as "hasPassed"
       from (select f.wave, (array_agg(${headlineIn("f")} order by f.offered_at, f.host) filter (where f.state = 'backend'))[1] as outage,
                 (array_agg(jsonb_build_object('hostName', t.host_name, 'says', ${headlineIn("f")}, 'cause', f.status->'cause')
                   order by f.status->>'cause' is distinct from 'lost', f.offered_at, f.host)
                   filter (where f.state = 'unconfirmed'))[1] as example,
                 count(*) filter (where f.state = 'unconfirmed')::int as unconfirmed,
                 count(*) filter (where f.state = 'unconfirmed' and f.status->>'cause' = 'rate')::int as "byRate",
                 count(*) filter (where f.state = 'unconfirmed' and f.status->>'cause' in ('lost', 'next_fleet'))::int as lost,
                 count(*) filter (where f.state = 'suspect')::int as suspect,
                 bool_or(f.state = 'suspect' and f.status ? 'vanished') as "hasVanished",
                 count(*) filter (where f.state = 'regressed' and a.phase not in ('pending', 'failed', 'rolled_back', 'cancelled'))::int as reverting
               from flow_checks f ${CURRENT_ATTEMPT} ${ITS_TARGET}
              where f.fleet = $1 and f.n = $2 and f.state in ('backend', 'unconfirmed', 'suspect', 'regressed') and f.due_at is not null
                -- A host that has left is replaced. An offline one has a gate of its own, but lifts no hold.
                and ${isPresent("f.host")}
                and ($3 or not exists (select from host_watches h where (h.fleet, h.n, h.host) = ($1, $2, f.host) and h.condition = 'offline'))
              group by 1) x
         join waves v on (v.fleet, v.n, v.k) = ($1, $2, x.wave) where v.state in ('running', 'baking', 'ended') order by v.k`,
    [fleet, n, holds.data_flow !== undefined],
  );
  return rows;
}

/**
 * For `resume`: overrides the gate for the waves whose doubts hold the rollout. If there are no such waves, it releases
 * the hosts that are kept on the old state, or else overrides the gate for the current wave. `hasAccepted`: this resume
 * has already cleared the hold by accepting drops.
 */
export async function waiveFlowGate(tx: Db, row: RolloutRow, hasAccepted: boolean): Promise<void> {
  const holding = (await readDoubts(tx, row)).filter((it) => decideOnDoubts(it, row.policy.threshold).is === "hold");
  // A queue may have drained just before the resume, which then has nothing to confirm.
  if (holding.length === 0 && (hasAccepted || asksToConfirm(row.holds.data_flow?.flow))) return;
  if (holding.length === 0 && (await readKept(tx, row)).length > 0) return releaseKept(tx, row);
  await tx.query(
    `update waves set waived_gates = waived_gates || '{data_flow}'
      where fleet = $1 and n = $2 and (k = any($3::int[]) or $3 = '{}' and state in ('running', 'baking'))`,
    [row.fleet, row.n, holding.map(({ k }) => k)],
  );
}

/** Whether a host of wave `k` or an earlier one is being checked, such as one to which senders have just moved. */
export async function hasOpenCheck(db: Db, { fleet, n, k }: WaveName): Promise<boolean> {
  const { rowCount } = await db.query(
    `select from flow_checks f where fleet = $1 and n = $2 and wave <= $3 and state = 'checking' and due_at is not null
        and (select connected from agents where uid = f.host) limit 1`,
    [fleet, n, k],
  );
  return rowCount === 1;
}

export async function readGateFacts(
  db: Db,
  { fleet, n, k, bakeUntil }: WaveName & { bakeUntil: Date | null },
): Promise<GateFacts> {
  const { rows } = await db.query<GateFacts>(
    `with updated as (
       select f.state, f.status, f.due_at, greatest($4, max(a.finished_at) over ()) as cutoff from flow_checks f ${CURRENT_ATTEMPT}
        where f.fleet = $1 and f.n = $2 and f.wave = $3 and a.direction = 'forward' and a.phase = 'succeeded'
          and (f.state = 'passed' or ${isPresent("f.host")}))
     select count(*)::int as updated, count(*) filter (where state in ('passed', 'suspect'))::int as passed,
        count(*) filter (where due_at is not null and (state in ('checking', 'regressed')
          or state = 'suspect' and (status->>'sustainedMs' is not null
            or to_timestamp((status->>'waitsFromMs')::float8 / 1000) <= cutoff)))::int as undecided,
        mode() within group (order by status->>'says') filter (where state = 'no_evidence') as "whyNoEvidence"
       from updated`,
    [fleet, n, k, bakeUntil],
  );
  return { ...NOTHING, ...rows[0] };
}

type Checked = RolloutName & { policy: Pick<FrozenPolicy, "dataFlow"> } & Partial<Pick<RolloutRow, "holds" | "ending">>;
/** The states whose finding is shown, most important first. */
const NOTABLE: readonly FlowState[] = [
  "regressed",
  "backend",
  "unconfirmed",
  "suspect",
  "no_evidence",
  "checking",
  "passed",
];

/** The data flow results by wave number. Waves without checks are omitted. */
export async function readWaveFlows(
  db: Db,
  { fleet, n, policy, holds, ending }: Checked,
): Promise<Map<number, WaveFlow>> {
  if (policy.dataFlow === undefined) return new Map();
  const states = await db.query<{
    wave: number;
    state: FlowState;
    count: number;
    remarked: number;
    finding: string | null;
    error: string | null;
    returnsMs: number | null;
    kept: { hostName: string; why: NoReturn } | null;
  }>(
    `select x.wave, x.state, x.count, x.remarked, x."returnsMs", t.host_name || ': ' || (f.status->>'says') as finding, f.status->>'error' as error,
        (select jsonb_build_object('hostName', host_name, 'why', k.status->'noReturn') from flow_checks k join targets using (fleet, n, host)
          where (fleet, n, host) = ($1, $2, x.kept::uuid)) as kept
       from (select c.wave, ${SHOWN_STATE} as state, count(*)::int as count, count(*) filter (where c.status->>'says' <> '')::int as remarked,
                 min(c.host::text) filter (where c.status->>'says' <> '') as host,
                 min((c.status->>'returnsMs')::float8) filter (where c.due_at is not null and not c.status ? 'noReturn') as "returnsMs",
                 min(c.host::text) filter (where c.due_at is not null and c.status ? 'noReturn') as kept
               from flow_checks c join waves w on (w.fleet, w.n, w.k) = (c.fleet, c.n, c.wave)
              where c.fleet = $1 and c.n = $2 group by 1, 2) x
         left join flow_checks f on (f.fleet, f.n, f.host) = ($1, $2, x.host::uuid)
         left join targets t on (t.fleet, t.n, t.host) = ($1, $2, x.host::uuid)`,
    [fleet, n],
  );
  const [updated, others] = [
    await readGroups(db, "flow_checks", fleet, n),
    await readGroups(db, "flow_controls", fleet, n),
  ];
  const flows = new Map<number, WaveFlow>();
  const streams = await readStreams(db, { fleet, n, policy });
  for (const [k, rows] of Map.groupBy(states.rows, ({ wave }) => wave)) {
    const rowOf = (state: FlowState) => rows.find((row) => row.state === state);
    const notable = NOTABLE.map(rowOf).find((row) => row?.finding != null);
    const isHeld = holds?.data_flow !== undefined && ending == null;
    const returnsMs = isHeld ? rowOf("unconfirmed")?.returnsMs : null;
    const kept = isHeld ? (rowOf("unconfirmed")?.kept ?? rowOf("backend")?.kept) : null;
    const partlyUnknown = rowOf("passed")?.remarked ?? 0;
    flows.set(k, {
      ...(partlyUnknown > 0 && { partlyUnknown }),
      ...(returnsMs != null && { returnsAt: new Date(returnsMs).toISOString() }),
      ...(kept != null && {
        noReturn: `${printableName(kept.hostName)} keeps the change: ${describeNoReturn(kept.why)}`,
      }),
      counts: Object.fromEntries(FLOW_STATES.map((state) => [state, rowOf(state)?.count ?? 0])) as WaveFlow["counts"],
      updated: updated.get(k) ?? null,
      others: others.get(k) ?? null,
      finding: notable?.finding ?? "",
      ...(notable?.error != null && { error: notable.error }),
      ...(states.rows.every(({ wave }) => wave <= k) && untestedIn(streams, rows)),
    });
  }
  return flows;
}

/**
 * The name and result of the latest wave that has checks. It omits the host's error, which notifications must not
 * quote.
 */
export async function readLatestWaveFlow(db: Db, row: Checked): Promise<(WaveFlow & { wave: string }) | undefined> {
  const latest = [...(await readWaveFlows(db, row))].toSorted(([a], [b]) => a - b).at(-1);
  if (latest === undefined) return undefined;
  const wave = (await readWaves(db, row.fleet, row.n)).find(({ k }) => k === latest[0]);
  return { wave: wave?.name ?? "", ...withoutError(latest[1]) };
}

async function readGroups(
  db: Db,
  table: "flow_checks" | "flow_controls",
  fleet: string,
  n: number,
): Promise<Map<number, GroupFlow>> {
  const { rows } = await db.query<{ wave: number; hosts: number; before: number[]; after: number[]; at: Date | null }>(
    `select wave, count(*)::int as hosts, ${combined("before")} as before, ${combined("after")} as after, min(after_at) as at from ${table}
      where fleet = $1 and n = $2 and before is not null and after is not null group by wave`,
    [fleet, n],
  );
  return new Map(
    rows.map(({ wave, hosts, before, after, at }) => [
      wave,
      { hosts, before: fromArray(before), after: fromArray(after), ...(at && { measuredAt: at.toISOString() }) },
    ]),
  );
}

/** A warning about the hosts that keep an aborted change although their data flow was not confirmed. */
export async function readAbandoned(db: Db, { fleet, n }: RolloutName): Promise<string | undefined> {
  const { rows } = await db.query<UnconfirmedHost>(
    `select t.host_name as "hostName", f.status as check from flow_checks f ${CURRENT_ATTEMPT} ${ITS_TARGET}
      where f.fleet = $1 and f.n = $2 and f.state = 'unconfirmed' and a.direction = 'forward' order by f.offered_at, f.host`,
    [fleet, n],
  );
  return describeAbandoned(`${fleet}/${n}`, rows);
}
