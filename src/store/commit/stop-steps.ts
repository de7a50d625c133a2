/** Plans what a control on a commit, such as pause or rollback, must do in each fleet. */
import type { Ownership } from "../../domain/teams/ownership.ts";
import { refusedReturns } from "../rollback/refused-returns.ts";
import type { CommitControl } from "../../domain/commit/commit-state.ts";
import { countHosts, nameOf } from "../../domain/commit/fleet-progress.ts";
import { planInDoubt, planStop, type Carrier, type Step, type StopFacts } from "../../domain/commit/plan-stop.ts";
import { plural } from "../../domain/plural.ts";
import { checkControl } from "../../domain/rollout/check-control.ts";
import { indexTransaction, type Db, type Pool } from "../database.ts";
import { readReturns } from "../rollback/read-returns.ts";
import { readRollbackScope } from "../rollback/rollback-scope.ts";
import { readControlView, readRollout } from "../rollout/rollouts.ts";
import type { Impact } from "./commit-impact.ts";
import type { Traced } from "./commit-status.ts";
import type { HostlessFacts } from "./fleet-facts.ts";

export type FleetStep = Step & Pick<StopFacts, "fleet" | "nextN"> & { impact: Impact };

/** `unrelated`: the number of rollouts that show the commit's ID, but carry only the changes of other commits. */
export type Steps = { steps: FleetStep[]; unrelated: number };

export async function readSteps(db: Db, { status, effect }: Traced, control: CommitControl): Promise<Steps> {
  const all = (effect?.parts ?? []).flatMap(({ impact, fleets, hostless }) =>
    [...fleets, ...hostless.map(withoutHosts)].map((it) => ({ ...it, impact })),
  );
  // With a single fleet, there is no other one to stop by mistake.
  const isInDoubt = effect?.doubt != null && all.length > 1;
  const steps: FleetStep[] = [];
  for (const facts of all) {
    const step = planStop(control, facts, await readRefusals(db, control === "rollback" ? facts.carriers : []));
    steps.push({
      fleet: facts.fleet,
      nextN: facts.nextN,
      impact: facts.impact,
      ...(isInDoubt ? planInDoubt(step) : step),
    });
  }
  return {
    steps,
    unrelated: status.commit === status.appliedAs ? await countOtherRollouts(db, status.commit, all) : 0,
  };
}

/** Counts the fleets that have a rollout planned at `head`, although the commit does not change them. */
async function countOtherRollouts(db: Db, head: string, changed: readonly StopFacts[]): Promise<number> {
  const { rowCount } = await db.query(
    `select distinct fleet from rollouts
      where commit = $1 and n > 0 and chosen_by is null and not is_revert and state <> 'superseded' and fleet <> all($2)`,
    [head, changed.flatMap(({ fleet, carriers }) => [fleet, ...carriers.map((one) => one.fleet)])],
  );
  return rowCount ?? 0;
}

/** A change that no host has run yet counts as queued, because it gets its rollout when a host returns. */
const withoutHosts = ({ isProven, ...facts }: HostlessFacts): StopFacts => ({
  ...facts,
  outcome: "kept",
  hosts: countHosts([]),
  plan: isProven ? "planned" : "queued",
});

/** Describes what a rollback would do. A real stop calls this only afterwards, so that it is not delayed. */
export const describeRollback = (
  pool: Pool,
  { fleet, n }: Carrier,
  ownership: Ownership | undefined,
): Promise<{ text: string; stuck: number; refusal?: string | undefined }> =>
  indexTransaction(pool, async (tx) => {
    const row = await readRollout(tx, fleet, n);
    if (row === undefined) return { text: "the rollout no longer exists", stuck: 0 };
    const scope = await readRollbackScope(tx, row);
    const found = await readReturns(tx, row, scope);
    const [{ returns }, refused] = [found, await refusedReturns(tx, { ownership }, fleet, found)];
    const stuck = returns.filter(({ uid, obstacle }) => obstacle !== null || refused.has(uid)).length;
    const [because] = refused.values();
    const later = scope.later.filter(({ isUndone, state }) => !isUndone && state !== "rolled_back");
    const refusal =
      because && `${because}; to overrule that, an admin runs myrctl rollback ${fleet}/${n} --reason TEXT`;
    const text = [
      `returns ${plural(returns.length - stuck, "host")}`,
      ...(stuck > 0 ? [`${stuck} cannot return`] : []),
      ...(refusal === undefined ? [] : [refusal]),
      ...(later.length > 0 ? [`also undoes ${later.map(nameOf).join(", ")}`] : []),
    ].join("; ");
    return { text, stuck, refusal };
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
