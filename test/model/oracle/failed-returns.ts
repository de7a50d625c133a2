/** The rules of docs/guides/rollback.md for hosts on which the rollback target fails. */
import { nameOf, type ShownRollout, type ShownTarget } from "../support/screen.ts";
import type { HostRecord } from "./records.ts";

const hasFailed = ({ phase }: ShownTarget): boolean => phase === "failed" || phase === "rolled_back";
const keyOf = (rollout: ShownRollout, { host, attempt }: ShownTarget): string =>
  `${nameOf(rollout)}/${host}/${attempt}`;

/** A rollback or a revert pauses only when at least three hosts have failed, and more have failed than succeeded. */
export function looksBroken({ targets, ending }: ShownRollout): boolean {
  const returns = targets.filter(({ direction }) => ending !== "rollback" || direction === "back");
  const failures = returns.filter((one) => hasFailed(one) || one.isRegressed).length;
  return failures >= 3 && failures > returns.filter(({ phase }) => phase === "succeeded").length;
}

/** Tracks hosts whose rollback failed. While a rollback has such a host, `retry` repeats the rollback. */
export class FailedReturns {
  /**
   * Keys of the failed rollback attempts of catch-ups, and of the same hosts' cancelled attempts that they replaced.
   */
  readonly #failed = new Set<string>();

  note(rollouts: readonly ShownRollout[]): void {
    for (const catchUp of rollouts)
      for (const late of catchUp.targets.filter((one) => one.intent === "rollback" && hasFailed(one))) {
        if (this.#failed.has(keyOf(catchUp, late))) continue;
        this.#failed.add(keyOf(catchUp, late));
        for (const rollout of rollouts)
          for (const one of rollout.targets)
            if (one.host === late.host && one.phase === "cancelled") this.#failed.add(keyOf(rollout, one));
      }
  }

  hasFailedIn(rollout: ShownRollout, hosts: readonly HostRecord[]): boolean {
    return rollout.targets.some(
      (one) =>
        rollout.ending !== null &&
        one.direction === "back" &&
        (hasFailed(one) || this.#failed.has(keyOf(rollout, one))) &&
        hosts.some(({ host }) => host.name === one.host),
    );
  }
}
