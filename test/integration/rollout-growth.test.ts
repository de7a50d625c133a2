/**
 * No rollout statement may be quadratic in the number of hosts, even if statistics from an idle period make PostgreSQL
 * expect no rows. Work is measured by PostgreSQL's row counts, not by time.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { offerBatch } from "../../src/activities/rollout/open-offers.ts";
import { planAll } from "../../src/activities/plan/plan-fleets.ts";
import { advanceAttempts } from "../../src/activities/rollout/advance-attempts.ts";
import { blocker } from "../../src/domain/rollout/blockers.ts";
import { openPool, transaction, type Pool } from "../../src/store/database.ts";
import { readSnapshot } from "../../src/store/gitops/gitops.ts";
import { lockOpenOffers, markAllSent } from "../../src/store/offer/offers-delivery.ts";
import { applyControl } from "../../src/store/rollout/controls.ts";
import { findOutdatedWatches, readUnwellHosts } from "../../src/store/rollout/host-watches.ts";
import { openRollouts, unwatchedRollouts } from "../../src/store/rollout/open-rollouts.ts";
import { endRolloutRow } from "../../src/store/rollout/rollout-end.ts";
import { changeRollout } from "../../src/store/rollout/rollout-state.ts";
import { getRollout, listTargets } from "../../src/store/rollout/rollouts.ts";
import { readEvidence } from "../../src/store/rollout/evidence.ts";
import { openBackAttempts } from "../../src/store/rollback/rollback-targets.ts";
import { assignWave, countReady, countWave, readCandidates, readUnassigned } from "../../src/store/rollout/targets.ts";
import { readMembers } from "../../src/store/rollout/wave-hosts.ts";
import { withdrawUnsentOffers } from "../../src/store/offer/withdraw-offers.ts";
import { readWaveFacts } from "../../src/store/views/rollout-facts.ts";
import { createTestDatabase, type TestDatabase } from "../support/database.ts";
import { applySnapshot, objectsFor } from "../support/worlds/rollout-world.ts";
import { createRowHosts } from "../support/fakes/row-hosts.ts";

const HOSTS = 500;
/** After the catch-up; the last ones are too small a part of the tables to have them counted again. */
const ROLLOUTS = 6;
/** Several times all that any table has in the end, and a tenth of each host with every other. */
const MOST_ROWS = 50 * HOSTS;
const fleet = "large";
const VERSION = "0.160.0";
const EXPLAINED = [
  "session_preload_libraries=auto_explain",
  ...["min_duration=0", "level=notice", "format=json", "analyze=on", "timing=off", "parameter_max_length=0"].map(
    (setting) => `auto_explain.log_${setting}`,
  ),
];

type PlanNode = {
  "Actual Rows": number;
  "Actual Loops": number;
  "Rows Removed by Filter"?: number;
  "Rows Removed by Join Filter"?: number;
  Plans?: PlanNode[];
};

let database: TestDatabase;
let pool: Pool;
let uids: string[];
const statements: { text: string; rows: number }[] = [];

beforeAll(async () => {
  database = await createTestDatabase();
  for (const table of ["targets", "attempts", "offers", "agents", "wanted"])
    await database.pool.query(`alter table ${table} set (autovacuum_enabled = false)`);
  const hosts = await createRowHosts(database.url, database.pool);
  await hosts.reset(fleet);
  uids = (await hosts.addMany("h", HOSTS, { version: VERSION })).map(({ uid }) => uid);
  await hosts.close();
  const url = new URL(database.url);
  url.searchParams.set("options", EXPLAINED.map((setting) => `-c ${setting}`).join(" "));
  pool = openPool(url.href, () => undefined);
  pool.on("connect", (client) => client.on("notice", ({ message = "" }) => note(message)));
});
afterAll(async () => {
  await pool.end();
  await database.drop();
});

function note(message: string): void {
  if (!message.startsWith("duration:")) return;
  const told = JSON.parse(message.slice(message.indexOf("{"))) as { "Query Text": string; Plan: PlanNode };
  statements.push({ text: told["Query Text"].replaceAll(/\s+/g, " ").slice(0, 100), rows: mostRows(told.Plan) });
}

/** That any one step of a plan has looked at. */
function mostRows(node: PlanNode): number {
  const each = node["Actual Rows"] + (node["Rows Removed by Filter"] ?? 0) + (node["Rows Removed by Join Filter"] ?? 0);
  return Math.max(each * node["Actual Loops"], ...(node.Plans ?? []).map(mostRows));
}

async function plan(): Promise<void> {
  const snapshot = await readSnapshot(pool);
  if (snapshot === undefined) throw new Error("no commit is applied");
  await planAll({ pool, now: () => new Date() }, snapshot, () => undefined);
}

/** What the watcher, the planner and a page read while a wave runs. */
async function look(n: number, now: Date): Promise<void> {
  await advanceAttempts(pool, fleet, n, now);
  await countWave(pool, { fleet, n, k: 0, direction: "forward" });
  await countReady(pool, { fleet, n, k: 0, direction: "forward", now, limit: HOSTS, intents: ["forward"] });
  await readWaveFacts(pool, { fleet, n, failuresFrom: null, ending: null }, now);
  await openRollouts(pool, now);
  await findOutdatedWatches(pool, now);
  await unwatchedRollouts(pool, now);
  await readUnwellHosts(pool, { fleet, n }, now);
  await readEvidence(pool, { fleet, n }, 0);
  await getRollout(pool, fleet, n);
}

/** Two batches, the first of them taken back once as by a pause. */
async function offerAll(n: number, now: Date): Promise<void> {
  const offerHalf = () =>
    transaction(pool, (tx) =>
      offerBatch(tx, { fleet, n, k: 0, direction: "forward" }, HOSTS / 2, now, async () => null),
    );
  await offerHalf();
  await changeRollout(pool, { fleet, n }, now, (row) =>
    withdrawUnsentOffers(pool, row, [blocker("operator", "rollout")], now),
  );
  await offerHalf();
  await look(n, now);
  await plan();
  await offerHalf();
  await transaction(pool, async (tx) => {
    const sendings = Array.from((await lockOpenOffers(tx, uids)).values(), ({ id }) => ({
      offer: id,
      withToken: false,
    }));
    await markAllSent(tx, sendings, now);
  });
}

/** Plans do not show the work of triggers. */
const countsWrittenBy = (n: number, wayBack: string): Promise<number> =>
  transaction(pool, async (tx) => {
    const written = async (): Promise<number> =>
      (await tx.query("select pg_stat_get_xact_tuples_inserted('attempt_counts'::regclass)::int as rows")).rows[0].rows;
    const before = await written();
    await tx.query("update targets set way_back = $2 where n = $1", [n, wayBack]);
    return (await written()) - before;
  });

/** Another configuration for every host: the first by catch-up, which has the number 0. */
async function rollOut(n: number): Promise<void> {
  await applySnapshot(pool, String(n).repeat(40), objectsFor(fleet, VERSION, {}, {}, { sampling_initial: n }));
  await plan();
  if (n === 0) {
    // As if one host had run the first configuration already.
    await database.pool.query(`update fleets set baseline = baseline || '{"hasRun": true}'`);
    await plan();
  }
  for (const wayBack of ["no_way_back", "yes"]) expect(await countsWrittenBy(n, wayBack)).toBeLessThan(5);
  await readUnassigned(pool, fleet, n);
  await readMembers(pool, { fleet, n, isEphemeral: false }, new Date());
  await assignWave(pool, fleet, n, 0, uids);
  const now = new Date();
  await offerAll(n, now);
  await database.pool.query(
    `update agents set remote_config_hash = w.config_hash, remote_config_status = 1, last_seen_at = now() + interval '1 minute'
       from wanted w where w.host = uid`,
  );
  for (const ms of [1_000, 2_000, 3_000]) await look(n, new Date(now.getTime() + ms));
  await listTargets(pool, fleet, n);
  expect((await getRollout(pool, fleet, n))?.counts).toMatchObject({ succeeded: HOSTS });
  if (n === ROLLOUTS) await goBackAndAbort(n, now);
  else if (n > 0)
    await transaction(pool, (tx) => endRolloutRow(tx, fleet, n, "succeeded", "all hosts were updated", now));
}

async function goBackAndAbort(n: number, now: Date): Promise<void> {
  await applyControl(pool, { fleet, n, control: "rollback", principal: "ada", via: "api", key: "1" }, now);
  await openBackAttempts(pool, fleet, n, now);
  await plan();
  const back = { fleet, n, k: null, direction: "back", now } as const;
  expect((await countWave(pool, back)).phases).toEqual({ pending: HOSTS });
  await readCandidates(pool, { ...back, limit: HOSTS, intents: ["rollback"] });
  await applyControl(pool, { fleet, n, control: "abort", principal: "ada", via: "api", key: "2" }, now);
  await transaction(pool, (tx) => endRolloutRow(tx, fleet, n, "aborted", null, now));
}

test("the work of a statement grows with the hosts, not with their square, in the first rollout and in later ones", async () => {
  const tooMuch = new Set<string>();
  for (let n = 0; n <= ROLLOUTS; n += 1) {
    await database.pool.query("vacuum analyze targets, attempts, offers, agents, wanted");
    await rollOut(n);
    expect(statements.some(({ rows }) => rows >= HOSTS)).toBe(true);
    for (const { text, rows } of statements.splice(0)) if (rows > MOST_ROWS) tooMuch.add(`${text} (rollout ${n})`);
  }
  expect([...tooMuch].toSorted()).toEqual([]);
}, 300_000);
