/** Who or what brought a rollout into its state, and what it waits for. */
import { heldBy, isHeld, type Attribution, type Holds } from "../rollout/holds.ts";
import { isFinalState, type RolloutState } from "../rollout/phases.ts";

/** `time`: a window or a bake, which needs no action. */
export const WAITS_FOR = ["person", "host", "server", "time", "nobody"] as const;
export type WaitsFor = (typeof WAITS_FOR)[number];

const WAITS: Record<RolloutState, WaitsFor> = {
  preparing: "server",
  waiting_window: "time",
  waiting_approval: "person",
  running: "host",
  baking: "time",
  paused: "person",
  rolling_back: "host",
  succeeded: "nobody",
  failed: "nobody",
  aborted: "nobody",
  rolled_back: "nobody",
  superseded: "nobody",
};
export const waitsForOf = (state: RolloutState): WaitsFor => WAITS[state];

type Standing = { state: RolloutState; holds: Holds; endedBy: Attribution | null };

/** Who set the earliest hold or, without a hold, who ended the rollout. Null if neither applies. */
export function broughtBy({ state, holds, endedBy }: Standing): string | null {
  if (state === "paused" || (isHeld(holds) && !isFinalState(state) && state !== "rolling_back")) {
    const set = heldBy(holds)
      .flatMap((hold) => holds[hold] ?? [])
      .toSorted((a, b) => (a.at < b.at ? -1 : a.at > b.at ? 1 : 0));
    return set[0]?.by ?? null;
  }
  return endedBy?.by ?? null;
}
