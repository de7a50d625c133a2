/**
 * The workflows of a next release, as far as an upgrade and the way back from it are concerned: one command more, behind a
 * patch, as docs/adr/0012 wants it.
 */
import { patched, sleep } from "@temporalio/workflow";
import { rollout as today, type RolloutInput, type RolloutResult } from "../../../src/workflows/rollout.ts";

export * from "../../../src/workflows/index.ts";

export async function rollout(input: RolloutInput): Promise<RolloutResult> {
  if (patched("next-release")) await sleep("1ms");
  return today(input);
}
