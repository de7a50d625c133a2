/**
 * Finds the commit that last changed a fleet's configuration. Desired states and rollouts record only the commit that
 * was the head when they were created.
 */
import { inputsOf } from "../../domain/commit/fleet-inputs.ts";
import { shareBlueprints, type Objects } from "../../domain/gitops/snapshot.ts";
import type { Db, Pool } from "../database.ts";
import { readChoices } from "../fleet/choices.ts";
import { readAgentsOf } from "../fleet/desired-state.ts";
import { readKnown, readObjects, readParent, type KnownCommit } from "./find-commit.ts";
import { readHistoryState } from "./git-history.ts";
import { eachInTurn, rendererOf } from "./host-states.ts";
import { createRecent } from "./recent.ts";

const recent = createRecent<KnownCommit | undefined>();
const MAX_CANDIDATES = 100;

/**
 * The oldest commit since which the fleet's configurations have been the same as at `head`. Undefined if `head` is not
 * retained.
 */
export async function findChangingCommit(pool: Pool, fleet: string, head: string): Promise<KnownCommit | undefined> {
  const known = await readKnown(pool, head);
  if (known?.content !== "valid") return undefined;
  const version = JSON.stringify([known.arrival, await readHistoryState(pool)]);
  return recent(pool, { key: `${fleet} ${head}`, version, keep: 1_000 }, async () => {
    const objects = await readObjects(pool, head);
    const isSame = await comparerOf(pool, fleet, objects);
    let found = known;
    for (const commit of await readCandidates(pool, fleet, objects, known)) {
      found = (await readKnown(pool, commit)) ?? found;
      if (found.previous === null || !(await isSame(found.previous))) break;
    }
    // The sync may have skipped the commit that made the change.
    for (;;) {
      const parent = await readParent(pool, found);
      if (parent?.content !== "valid" || parent.appliedAs !== found.appliedAs || !(await isSame(parent.commit)))
        return found;
      found = parent;
    }
  });
}

/** Snapshots that touched an input of the fleet, or whose predecessor is gone. Newest first. */
async function readCandidates(db: Db, fleet: string, objects: Objects, head: KnownCommit): Promise<string[]> {
  const { rows } = await db.query<{ commit: string }>(
    `select commit from snapshots s where generation <= $1 and (change is null
        or ((change->'added') || (change->'changed')) ?| $2 or change::text like '%"Inventory/%'
        or not exists (select from snapshots p where p.generation = s.generation - 1))
      order by generation desc limit ${MAX_CANDIDATES}`,
    [head.arrival, inputsOf(objects, fleet)],
  );
  return rows.map(({ commit }) => commit);
}

async function comparerOf(db: Db, fleet: string, objects: Objects): Promise<(commit: string) => Promise<boolean>> {
  const [agents, choices] = [await readAgentsOf(db, { fleets: [fleet] }), await readChoices(db)];
  const render = rendererOf(objects, agents, choices);
  return async (commit) => {
    const other = rendererOf(shareBlueprints(await readObjects(db, commit), [objects]), agents, choices);
    // Without any configuration to compare, nothing points to an older commit.
    let isSame = agents.some((agent) => render(agent).config !== null);
    await eachInTurn(agents, (agent) => {
      isSame &&= other(agent).config === render(agent).config;
    });
    return isSame;
  };
}
