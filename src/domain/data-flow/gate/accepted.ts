/** When a host catches up, its data flow check allows the drops that users accepted in the rollouts that it missed. */
import type { Allowance, Forecast } from "./flow-policy.ts";
import { allowancesOf } from "./forecasts.ts";

/** `isWaived`: a user has overridden the data flow hold. */
export type Accepted = { allowances: readonly Allowance[]; isWaived: boolean };
export type AcceptingRollout = Accepted & { finishedMs: number; forecasts?: readonly Forecast[] };

/**
 * `updatedMs`: when the host's last successful update, and its rollout, ended. Null if the host was never updated, in
 * which case it missed no rollout.
 */
export function acceptedFor(
  updatedMs: number | null,
  succeeded: readonly AcceptingRollout[],
  byCatchUp: readonly Allowance[],
): Accepted {
  const missed = succeeded.filter(({ finishedMs }) => updatedMs !== null && finishedMs > updatedMs);
  return {
    allowances: [
      ...byCatchUp,
      ...missed.flatMap(({ allowances, forecasts = [] }) => [...allowances, ...forecasts.flatMap(allowancesOf)]),
    ],
    isWaived: missed.some(({ isWaived }) => isWaived),
  };
}

const AMOUNTS: readonly Allowance["of"][] = ["delivery", "growth", "rate", "surge", "service"];

/** Like an entry in Git, an amount that a user has accepted counts until a rollout ends, also if a commit supersedes it. */
export const carriedOver = (superseded: readonly Allowance[]): Allowance[] =>
  superseded.filter(({ of, by }) => by !== undefined && AMOUNTS.includes(of));
