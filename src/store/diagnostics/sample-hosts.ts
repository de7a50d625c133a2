/** The hosts of a fleet that consent to samples, with the facts that `admit` needs. */
import { BRAND } from "../../domain/brand.ts";
import { backlogOf } from "../../domain/data-flow/gate/await-queue.ts";
import { findInReport } from "../../domain/data-flow/rules/reports.ts";
import { FLOW_TIMING } from "../../domain/data-flow/summary.ts";
import type { SamplingFacts } from "../../domain/rollout/admission/admit.ts";
import { gateBlockers } from "../../domain/rollout/blockers.ts";
import type { Candidate } from "../../domain/sampling/choose-host.ts";
import type { Db } from "../database.ts";
import { readRollout } from "../rollout/rollouts.ts";
import { readWindowGate } from "../rollout/window-gate.ts";
import { msOf } from "../epoch-ms.ts";
import { decodeReport } from "../../domain/data-flow/wire.ts";
import { readHostBlockers } from "../agent/host-blockers.ts";
import type { RolloutState } from "../../domain/rollout/phases.ts";

const MAX_CANDIDATES = 200;

/** The busiest hosts whose updater is connected. `only` limits them to one host, by either of its UIDs. */
export async function readCandidates(db: Db, fleet: string, only: string | null, now: Date): Promise<Candidate[]> {
  const { rows } = await db.query<Omit<Candidate, "streams"> & { report: string | null }>(
    `select c.uid as host, c.host_name as "hostName", h.report, coalesce(h.received_rate, 0) as rate
       from wanted w join agents c on c.uid = w.host
       left join flow_hosts h on h.host = c.uid and h.at > $3::timestamptz - interval '${FLOW_TIMING.staleAfterMs} ms'
      where w.fleet = $1 and (select true from agents u where u.collector_uid = c.uid and u.link = 'linked' and u.connected
          and coalesce($2::uuid in (c.uid, u.uid), true)
          and '${BRAND.features.samples}' = any(string_to_array(u.attributes->>'${BRAND.attributes.features}', ',')) limit 1)
      order by rate desc, c.uid limit ${MAX_CANDIDATES}`,
    [fleet, only, now],
  );
  return rows.map(({ report: text, ...it }) => {
    const report = text === null ? undefined : decodeReport(text);
    if (report === undefined || "unavailable" in report) return { ...it, streams: null };
    const busy = findInReport(report).flatMap(({ site, measured }) =>
      site.kind === "receiver" && measured > 0 ? site : [],
    );
    return { ...it, streams: busy.map(({ signal, id }) => `${signal} from ${id}`) };
  });
}

type Row = {
  isConnected: boolean;
  isBusy: boolean;
  updatedBy: RolloutState[];
  stall: { atMs: number; sinceMs: number; report: string } | null;
  fullReport: string | null;
};

export async function readSamplingFacts(db: Db, fleet: string, host: string, now: Date): Promise<SamplingFacts> {
  const { rows } = await db.query<Row>(
    `select c.connected as "isConnected",
        (select true from offers where host = c.uid and closed_at is null) is true
          or exists (select from attempts where host = c.uid and offered_at is not null and finished_at is null)
          or exists (select from flow_checks where fleet = $1 and n = 0 and host = c.uid and due_at is not null
            and state not in ('passed', 'no_evidence')) as "isBusy",
        array(select r.state from attempts a join targets using (fleet, n, host, attempt) join rollouts r using (fleet, n)
          where a.host = c.uid and a.offered_at is not null and a.phase = 'succeeded' and a.n > 0 and r.finished_at is null) as "updatedBy",
        (select jsonb_build_object('atMs', ${msOf("at")}, 'sinceMs', ${msOf("stalled_since")}, 'report', report)
           from flow_hosts where host = c.uid and delivery = 'stalled') as stall,
        (select report from flow_hosts where host = c.uid and has_full_queue) as "fullReport"
       from agents c where c.uid = $2`,
    [fleet, host],
  );
  const { stall = null, fullReport = null, isConnected = false, isBusy = false, updatedBy = [] } = rows[0] ?? {};
  const report = stall && decodeReport(stall.report);
  const backlog = stall && report ? backlogOf({ ...report, atMs: stall.atMs }, stall.sinceMs) : null;
  const congestion = fullReport === null ? null : { report: fullReport, redirected: [], allowances: [] };
  const catchUp = await readRollout(db, fleet, 0);
  const windows = catchUp === undefined ? [] : gateBlockers(await readWindowGate(db, catchUp, now));
  const blockers = [...(await readHostBlockers(db, host, now)), ...windows.filter(({ kind }) => kind === "window")];
  return {
    stage: "sampling",
    intent: "sample",
    blockers,
    nowMs: now.getTime(),
    host: { isConnected, isBusy, backlog, congestion },
    updatedBy,
  };
}
