/** The loop of the periodic workflows: run a check, wait for the interval or a wake signal, and continue as new. */
import { condition, continueAsNew, setHandler } from "@temporalio/workflow";
import { poke } from "../temporal/messages.ts";

/** `poked`: set by continue-as-new, for a poke that came while the last run ended. */
export type PeriodicInput = { poked?: boolean };

/** `look` returns the longest wait until the next check; 0 waits for a wake signal. A new run begins after `looks`. */
export async function runPeriodically(input: PeriodicInput, looks: number, look: () => Promise<number>): Promise<void> {
  let isPoked = input.poked ?? false;
  setHandler(poke, () => void (isPoked = true));
  for (let done = 0; done < looks; done += 1) {
    isPoked = false;
    const againMs = await look();
    if (againMs === 0) await condition(() => isPoked);
    else await condition(() => isPoked, againMs);
  }
  await continueAsNew<(next: PeriodicInput) => Promise<void>>({ ...input, poked: isPoked });
}
