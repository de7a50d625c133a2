/** A second fleet next to `demo`. Its names and texts all contain `zebra`, so a test can search responses for them. */
import { createEnrollmentToken } from "../../../src/store/auth/tokens.ts";
import type { Pool } from "../../../src/store/database.ts";
import { HOSTS } from "./api-rows.ts";
import { insertTeamLogs } from "./team-logs.ts";

export const OTHER = {
  fleet: "zebra",
  host: "0190eb7a-0000-7000-8000-000000000001",
  updater: "0190eb7a-0000-7000-8000-000000000002",
  installing: "0190eb7a-0000-7000-8000-000000000003",
  /** Has the name of a host in `demo`. */
  namesake: "0190eb7a-0000-7000-8000-000000000004",
  unassigned: "0190eb7a-0000-7000-8000-000000000005",
  credential: "0190eb7a-0000-7000-8000-000000000006",
} as const;
export const OTHER_MARK = /zebra|0190eb7a/;

/** Copies rows of `demo`. Call it after `insertFleetPages` and `insertRollout`. */
export async function insertOtherFleet(pool: Pool): Promise<void> {
  const { fleet, host, updater, installing, namesake, unassigned, credential } = OTHER;
  const copy = (table: string, where: string, changes: object) =>
    pool.query(`insert into ${table} select (jsonb_populate_record(t, $1)).* from ${table} t where ${where}`, [
      changes,
    ]);
  const [ofCollector, ofUpdater, ofHost] = [
    `uid = '${HOSTS.edge}'`,
    `uid = '${HOSTS.edgeUpdater}'`,
    `host = '${HOSTS.edge}'`,
  ];
  const own = { host_name: "zebra-1", host_credential: credential };
  await copy("agents", ofCollector, { ...own, uid: host });
  await copy("agents", ofUpdater, { ...own, uid: updater, collector_uid: host });
  await copy("agents", ofUpdater, { uid: installing, host_name: "zebra-2", collector_uid: null, link: "none" });
  await copy("agents", ofCollector, { uid: namesake });
  await copy("agents", ofCollector, { uid: unassigned, host_name: "zebra-3" });
  await copy("wanted", ofHost, { host, fleet });
  await copy("wanted", ofHost, { host: namesake, fleet });
  await copy("fleets", "name = 'demo'", { name: fleet, held: { n: 1, because: "zebra failed", at: new Date() } });
  await copy("rollouts", "fleet = 'demo'", { fleet });
  await copy("waves", "fleet = 'demo'", { fleet });
  await copy("targets", ofHost, { fleet, host, host_name: "zebra-1" });
  await copy("attempts", ofHost, { fleet, host });
  const token = await createEnrollmentToken(pool, {
    name: fleet,
    labels: {},
    createdBy: "kim",
    expiresAt: null,
    at: new Date(),
  });
  await pool.query(`
    insert into host_credentials (host, token_id, hash, host_name, claims) values ('${credential}', '${token?.id}', 'h', 'zebra-1', '{}');
    insert into first_installs (updater, fleet, fleet_reason, version, state, message, since)
      values ('${installing}', 'zebra', 'selector matches', '0.162.0', 'failed', 'zebra failed', now());
    insert into freezes (fleet, set_by, reason, starts_at) values ('zebra', 'kim', 'zebra incident', '2020-01-01');
    update snapshots set objects = objects || (select jsonb_agg(replace(o::text, 'demo', 'zebra')::jsonb)
      from jsonb_array_elements(objects) o where o->>'name' = 'demo')`);
  await insertTeamLogs(pool, fleet, host, updater);
  await insertViolation(pool, fleet, 2);
}

/** Inserts failures that every user can see, with details that name the other fleet. */
export async function insertSharedFailures(pool: Pool): Promise<void> {
  await pool.query(
    "update gitops_state set state = 'error', error_code = 'invalid_revision', error_message = 'fleets/zebra.yaml: 1 error'",
  );
  const failing = [{ workflowId: "rollout/zebra/1", type: "rollout", what: "task", failures: 3, error: "zebra" }];
  await pool.query("update temporal_status set failing = $1", [JSON.stringify(failing)]);
}

/** A withheld change of the team that has this fleet, with its issue. */
export async function insertViolation(pool: Pool, fleet: string, n: number): Promise<void> {
  const place = { kind: "Fleet", name: fleet, file: `fleets/${fleet}.yaml`, line: 1, column: 1, path: "" };
  const issue = { code: "host_of_other_team", severity: "error", team: fleet, ...place, message: fleet };
  const withheld = [{ team: fleet, fleets: [fleet], changedFleets: [], digest: "", isChanged: false, cause: fleet }];
  await pool.query("insert into gitops_issues (commit, n, issue, excerpt) values ('c1', $1, $2, $3)", [
    n,
    issue,
    { first: 1, lines: [fleet] },
  ]);
  await pool.query("update snapshots set withheld = coalesce(withheld, '[]') || $1::jsonb where commit = 'c1'", [
    JSON.stringify(withheld),
  ]);
}
