/** Whether hosts get other traffic than before, so that a service's lower rate may not be the change's effect. */
import { sumOf } from "../ledger.ts";

const TOLERANCE = 0.15;

/** `intake`: the rate of accepted items, as a share of the earlier one. `rates`: of each service of one signal. */
export const hasShifted = (intake: number, rates: readonly Record<"before" | "after", number>[]): boolean =>
  Math.abs(intake - 1) > TOLERANCE ||
  sumOf(rates, (it) => Math.max(0, it.after - it.before)) > TOLERANCE * sumOf(rates, (it) => it.before);
