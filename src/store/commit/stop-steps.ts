/** Reads what the control of a commit has to do in each fleet. */
import type { CommitControl } from "../../domain/commit/commit-state.ts";
import { countHosts, nameOf } from "../../domain/commit/fleet-progress.ts";
import { planStop, planUnrelated, type Carrier, type Step, type StopFacts } from "../../domain/commit/plan-stop.ts";
import { plural } from "../../domain/plural.ts";
import { checkControl } from "../../domain/rollout/check-control.ts";
import { indexTransaction, type Db, type Pool } from "../database.ts";
import { readReturns } from "../rollback/read-returns.ts";
import { readRollbackScope } from "../rollback/rollback-scope.ts";
import { readControlView, readRollout } from "../rollout/rollouts.ts";
import type { Traced } from "./commit-status.ts";

export type FleetStep = Step & Pick<StopFacts, "fleet" | "nextN">;

export async function readSteps(db: Db, { status, effect }: Traced, control: CommitControl): Promise<FleetStep[]> {
  const changed = effect?.fleets ?? [];
  const steps: FleetStep[] = [];
  const namesakes = await readNamesakes(db, status.commit, changed);
  // A commit that changes nothing can only stand for these rollouts. Without hosts, its effect on a fleet is unknown.
  const unrelated = namesakes.filter(({ hasHosts }) => hasHosts && changed.length > 0);
  for (const facts of [...changed, ...namesakes.filter((one) => !unrelated.includes(one)).map(factsOf)]) {
    const refusals = await readRefusals(db, control === "rollback" ? facts.carriers : []);
    steps.push({ fleet: facts.fleet, nextN: facts.nextN, ...planStop(control, facts, refusals) });
  }
  return [...steps, ...unrelated.map((one) => ({ fleet: one.fleet, nextN: 0, ...planUnrelated(control, one) }))];
}

type Namesake = Carrier & { hasHosts: boolean };

/** A rollout shows the head at which it was planned, even if an earlier commit caused it. Users stop what they see. */
async function readNamesakes(db: Db, commit: string, changed: readonly StopFacts[]): Promise<Namesake[]> {
  const { rows } = await db.query<Namesake>(
    `select distinct on (fleet) fleet, n, state, ending, holds, undone_by is not null as "isUndone",
        exists (select from wanted w where w.fleet = r.fleet) as "hasHosts" from rollouts r
      where commit = $1 and n > 0 and chosen_by is null and not is_revert and state <> 'superseded' and fleet <> all($2)
      order by fleet, n desc`,
    [commit, changed.flatMap(({ fleet, carriers }) => [fleet, ...carriers.map((one) => one.fleet)])],
  );
  return rows;
}

const factsOf = (row: Carrier): StopFacts => ({
  fleet: row.fleet,
  fate: "kept",
  hosts: countHosts([]),
  plan: "planned",
  nextN: 0,
  carriers: [row],
});

/** For a dry run only: a real stop does not wait for this. */
export const describeRollback = (pool: Pool, { fleet, n }: Carrier): Promise<string> =>
  indexTransaction(pool, async (tx) => {
    const row = await readRollout(tx, fleet, n);
    if (row === undefined) return "the rollout no longer exists";
    const scope = await readRollbackScope(tx, row);
    const { returns } = await readReturns(tx, row, scope);
    const stuck = returns.filter(({ obstacle }) => obstacle !== null).length;
    const later = scope.later.filter(({ isUndone, state }) => !isUndone && state !== "rolled_back");
    return [
      `returns ${plural(returns.length - stuck, "host")}`,
      ...(stuck > 0 ? [`${stuck} cannot return`] : []),
      ...(later.length > 0 ? [`also undoes ${later.map(nameOf).join(", ")}`] : []),
    ].join("; ");
  });

async function readRefusals(db: Db, carriers: readonly Carrier[]): Promise<Map<Carrier, string>> {
  const refusals = new Map<Carrier, string>();
  for (const carrier of carriers) {
    const row = await readRollout(db, carrier.fleet, carrier.n);
    if (row === undefined) continue;
    const verdict = checkControl(await readControlView(db, row), { control: "rollback", principal: "", via: "api" });
    if (verdict.do !== "apply") refusals.set(carrier, verdict.do === "refuse" ? verdict.because : verdict.message);
  }
  return refusals;
}
