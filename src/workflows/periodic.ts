/** The loop of the periodic workflows: run a check, wait for the interval or a wake signal, and continue as new. */
import { condition, continueAsNew, setHandler } from "@temporalio/workflow";
import { poke } from "../temporal/messages.ts";

/** `poked`: set by continue-as-new when a wake signal arrived while the previous run was ending. */
export type PeriodicInput = { poked?: boolean };

/**
 * `check` returns the milliseconds until the next check, or 0 to wait only for a wake signal. The workflow continues as
 * new after `checks` checks.
 */
export async function runPeriodically(
  input: PeriodicInput,
  checks: number,
  check: () => Promise<number>,
): Promise<void> {
  let isPoked = input.poked ?? false;
  setHandler(poke, () => void (isPoked = true));
  for (let done = 0; done < checks; done += 1) {
    isPoked = false;
    const againMs = await check();
    if (againMs === 0) await condition(() => isPoked);
    else await condition(() => isPoked, againMs);
  }
  await continueAsNew<(next: PeriodicInput) => Promise<void>>({ ...input, poked: isPoked });
}
