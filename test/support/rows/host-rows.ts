/** Rows for the host page: flow reports, and hosts that are not a plain pair of collector and updater. */
import type { Pool } from "../../../src/store/database.ts";
import { storeFlowReports } from "../../../src/store/data-flow/flow-reports.ts";
import { HOSTS } from "./api-rows.ts";

export const ODD_HOSTS = {
  /** The updater of new-1, which has no collector yet. */
  installing: "0190a000-0000-7000-8000-0000000000b1",
  /** An offline collector with the name of edge-1. */
  duplicate: "0190a000-0000-7000-8000-0000000000b2",
  /** An offline updater of edge-1's collector, from before a reinstall. */
  replacedUpdater: "0190a000-0000-7000-8000-0000000000b3",
  /** An updater on rogue-1 that claims the collector of core-1. */
  mismatched: "0190a000-0000-7000-8000-0000000000b4",
} as const;

/** Call this after `insertHosts`. */
export async function insertOddHosts(pool: Pool): Promise<void> {
  await pool.query(
    `insert into agents (uid, kind, kind_reason, credential, host_name, service_name, version, os, arch, connected, healthy,
       last_seen_at, collector_uid, link, link_reason, attributes)
     select uid, kind, 'reported', 'token:t', name, service, version, 'linux', 'amd64', connected, true,
         now() - case when connected then interval '0' else interval '2 days' end, collector, link, reason, '{}'
       from (values
         ($1::uuid, 'updater', 'new-1', 'myriarch-updater', '0.1.0', true, null::uuid, 'none', 'no collector reported'),
         ($2, 'collector', 'edge-1', 'otelcol-contrib', '0.160.0', false, null, 'none', ''),
         ($3, 'updater', 'edge-1', 'myriarch-updater', '0.0.9', false, $5, 'linked', 'same credential and host'),
         ($4, 'updater', 'rogue-1', 'myriarch-updater', '0.1.0', true, $6, 'mismatch',
           'the updater runs on rogue-1, the collector on core-1')
       ) as v (uid, kind, name, service, version, connected, collector, link, reason)`,
    [
      ODD_HOSTS.installing,
      ODD_HOSTS.duplicate,
      ODD_HOSTS.replacedUpdater,
      ODD_HOSTS.mismatched,
      HOSTS.edge,
      HOSTS.core,
    ],
  );
  await pool.query(
    `insert into first_installs (updater, fleet, fleet_reason, version, state, message, since)
     values ($1, 'demo', 'selector matches', '0.162.0', 'installing', 'The host is installing 0.162.0.', now())`,
    [ODD_HOSTS.installing],
  );
  await pool.query("insert into agent_connections (uid, event) values ($1, 'connected'), ($2, 'connected')", [
    HOSTS.edge,
    HOSTS.edgeUpdater,
  ]);
}

/** Half an hour of reports from edge-1 with a gap. The last report is current, and has 100 spans per second. */
export async function insertHostFlow(pool: Pool): Promise<void> {
  const minutesAgo = Array.from({ length: 30 }, (_, index) => 29 - index).filter((ago) => ago < 10 || ago > 14);
  const reports = minutesAgo.map((ago) => {
    const count = 6_000 + 300 * (ago % 7);
    const failed = ago === 20 ? 2_000 : 0;
    const report = {
      run: "run-1",
      uptimeMs: (60 - ago) * 60_000,
      windowMs: 60_000,
      receivers: [{ id: "otlp", signal: "traces", accepted: count, refused: 0 }],
      processors: [],
      exporters: [
        { id: "otlphttp", signal: "traces", sent: count - failed, failed, queueSize: 10, queueCapacity: 1_000 },
      ],
      memoryBytes: 90e6,
      restarts: 0,
    } as const;
    return { host: HOSTS.edge, atMs: Date.now() - ago * 60_000, report };
  });
  await storeFlowReports(pool, reports);
}
