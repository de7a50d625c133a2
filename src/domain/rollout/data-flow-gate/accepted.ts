/** A host that missed a rollout is checked as that rollout's hosts were in the end: what a user accepted there counts. */
import type { Allowance, Forecast } from "./flow-policy.ts";
import { allowancesOf } from "./forecasts.ts";

/** `isWaived`: a user has overridden the gate's doubts. */
export type Accepted = { allowances: readonly Allowance[]; isWaived: boolean };
export type AcceptingRollout = Accepted & { finishedMs: number; forecasts?: readonly Forecast[] };

/** `updatedMs`: when the host's last successful update, and its rollout, ended. Null: it has had none, so it missed none. */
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
