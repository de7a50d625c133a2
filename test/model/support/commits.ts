/** The commits of a sequence: changes to one fleet, and every way in which Git moves hosts between fleets. */
import type { State } from "../oracle/state.ts";
import { LOSSY_BATCH, VERSIONS, withChange, type Fleet, type Git } from "./repository.ts";

/**
 * `unrelated` changes the second setting, and `settings` both. `again` repeats the change before the last revert. `copy`
 * takes the state of the next fleet. `lossy` is a configuration that delivers nothing.
 */
export type Change =
  | "version"
  | "configuration"
  | "both"
  | "lossy"
  | "unrelated"
  | "settings"
  | "revert"
  | "again"
  | "copy"
  | "rename"
  | "policy";
/**
 * The fleet gains a site (`selector`, `priority`), loses it to a new fleet (`split`) or to no fleet (`unassign`), or is
 * deleted (`delete`, or `merge` if another fleet takes its sites). `undo` reverts the selectors and labels of the last
 * move.
 */
export type Move = "selector" | "priority" | "split" | "unassign" | "merge" | "delete" | "undo";

export const SITES = ["a", "b", "c"];

const valuesOf = ({ version, batch, sampling }: Fleet) => ({ version, batch, sampling });
const nextOf = ({ fleets }: Git, fleet: Fleet): Fleet => fleets[fleets.indexOf(fleet) + 1] ?? fleets[0] ?? fleet;
const without = (fleet: Fleet, site: string): Fleet => ({
  ...fleet,
  sites: (fleet.sites ?? SITES).filter((one) => one !== site),
});
const withSites = ({ sites = SITES }: Fleet, more: readonly string[]) => ({ sites: [...new Set([...sites, ...more])] });

export class Author {
  #serial = 0;
  #reverted: Partial<Fleet> = {};
  #beforeMove: Git | undefined;

  /** Returns the fields that `change` sets. A new version or setting never repeats a value of an earlier commit. */
  change(git: Git, fleet: Fleet, change: Change, good: State | undefined): Partial<Fleet> {
    const i = (this.#serial += 1);
    const version = VERSIONS[i];
    if (version === undefined) throw new Error("the sequence needs more releases than the test has");
    if (change === "revert") this.#reverted = valuesOf(fleet);
    // Without `allowDowngrade` an older version is not rolled out.
    const upward = (to: Partial<Fleet>) =>
      (to.version ?? "") >= fleet.version ? to : { ...to, version: fleet.version };
    const changes: Record<Change, Partial<Fleet>> = {
      version: { version },
      configuration: { batch: 100 + i },
      both: { version, batch: 100 + i },
      lossy: { batch: LOSSY_BATCH + i },
      unrelated: { sampling: 1 + i },
      settings: { batch: 100 + i, sampling: 1 + i },
      revert: good ? { version: good.version, ...good.config } : {},
      again: upward(this.#reverted),
      copy: upward(valuesOf(nextOf(git, fleet))),
      rename: { fleet: `${fleet.fleet.split("-")[0]}-${i}` },
      policy: {},
    };
    return changes[change];
  }

  label(git: Git, host: string, site: string): Partial<Git> {
    this.#beforeMove = git;
    return { inventory: { ...git.inventory, [host]: site } };
  }

  move(git: Git, fleet: Fleet, move: Move, site: string): Partial<Git> {
    const i = (this.#serial += 1);
    const before = this.#beforeMove ?? git;
    const heir = nextOf(git, fleet);
    const cleared = git.fleets.map((one) => without(one, site));
    const others = git.fleets
      .filter((one) => one !== fleet || heir === fleet)
      .map((one) => (one.follows === fleet.fleet ? { ...one, follows: undefined } : one));
    const restored = (one: Fleet): Fleet => {
      const { sites = SITES, priority = 0 } = before.fleets.find((old) => old.fleet === one.fleet) ?? { sites: [] };
      return { ...one, sites, priority };
    };
    this.#beforeMove = git;
    const fleets: Record<Move, Fleet[]> = {
      selector: withChange(cleared, fleet.fleet, withSites(fleet, [site])),
      priority: withChange(git.fleets, fleet.fleet, { ...withSites(fleet, [site]), priority: i }),
      split: [...cleared, { ...fleet, fleet: `part-${i}`, sites: [site] }],
      unassign: cleared,
      merge: withChange(others, heir.fleet, withSites(heir, fleet.sites ?? SITES)),
      delete: others,
      undo: git.fleets.map(restored),
    };
    return { fleets: fleets[move], ...(move === "undo" && { inventory: before.inventory }) };
  }
}
