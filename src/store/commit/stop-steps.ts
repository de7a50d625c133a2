/** Reads what the control of a commit has to do in each fleet. */
import type { CommitControl } from "../../domain/commit/commit-state.ts";
import { countHosts, nameOf } from "../../domain/commit/fleet-progress.ts";
import { planInDoubt, planStop, type Carrier, type Step, type StopFacts } from "../../domain/commit/plan-stop.ts";
import { plural } from "../../domain/plural.ts";
import { checkControl } from "../../domain/rollout/check-control.ts";
import { indexTransaction, type Db, type Pool } from "../database.ts";
import { readReturns } from "../rollback/read-returns.ts";
import { readRollbackScope } from "../rollback/rollback-scope.ts";
import { readControlView, readRollout } from "../rollout/rollouts.ts";
import type { Traced } from "./commit-status.ts";

export type FleetStep = Step & Pick<StopFacts, "fleet" | "nextN">;

/** `unrelated`: the number of rollouts that show the commit's ID, but carry only the changes of other commits. */
export type Steps = { steps: FleetStep[]; unrelated: number };

export async function readSteps(db: Db, { status, effect }: Traced, control: CommitControl): Promise<Steps> {
  const changed = effect?.fleets ?? [];
  const others = await readOtherRollouts(db, status.appliedAs, changed);
  const hostless = others.filter(({ fleet, hasHosts }) => !hasHosts && effect?.impact.isTouched(fleet) === true);
  const all = [...changed, ...hostless.map(factsOf)];
  // With a single fleet, there is no other one to stop by mistake.
  const isInDoubt = effect?.doubt != null && all.length > 1;
  const steps: FleetStep[] = [];
  for (const facts of all) {
    const step = planStop(control, facts, await readRefusals(db, control === "rollback" ? facts.carriers : []));
    steps.push({ fleet: facts.fleet, nextN: facts.nextN, ...(isInDoubt ? planInDoubt(step) : step) });
  }
  return { steps, unrelated: status.commit === status.appliedAs ? others.length - hostless.length : 0 };
}

type OtherRollout = Carrier & { hasHosts: boolean };

/** The rollouts that were planned at `head`, in fleets where the commit changes no host. */
async function readOtherRollouts(db: Db, head: string | null, changed: readonly StopFacts[]): Promise<OtherRollout[]> {
  const { rows } = await db.query<OtherRollout>(
    `select distinct on (fleet) fleet, n, state, ending, holds, undone_by is not null as "isUndone",
        exists (select from wanted w where w.fleet = r.fleet) as "hasHosts" from rollouts r
      where commit = $1 and n > 0 and chosen_by is null and not is_revert and state <> 'superseded' and fleet <> all($2)
      order by fleet, n desc`,
    [head, changed.flatMap(({ fleet, carriers }) => [fleet, ...carriers.map((one) => one.fleet)])],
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
