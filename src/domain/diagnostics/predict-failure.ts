/** What a plan predicts for a change that needs a variable or file which hosts are known to lack. */
import type { UnresolvedReference } from "../api-schemas/diagnostics.ts";
import { willStop } from "../data-flow/predict/predict-gate.ts";
import { plural, shortList } from "../plural.ts";
import { evaluateThreshold, type Threshold } from "../rollout/threshold.ts";
import type { PreviewedFleet } from "./previewed-fleet.ts";

type Planned = Pick<PreviewedFleet, "fleet" | "gate"> & { waves: readonly { hosts: readonly string[] }[] };

export function predictFailure(
  { fleet, gate, waves }: Planned,
  unresolved: readonly UnresolvedReference[],
  threshold: Threshold,
): Pick<PreviewedFleet, "gate" | "stoppedBy"> {
  const lacking = new Set(unresolved.flatMap(({ hosts }) => hosts.map(({ host }) => host)));
  const tallyOf = (hosts: readonly string[]) => ({
    size: hosts.length,
    failures: hosts.filter((it) => lacking.has(it)).length,
  });
  const tallies = waves.map(({ hosts }) => tallyOf(hosts)).filter(({ size }) => size > 0);
  // The gate comes first if a host of the first wave gets the change.
  if (gate?.isBeforeRestart === true || (willStop(gate) && tallies[0]?.failures !== tallies[0]?.size)) return {};
  const rollout = tallyOf(waves.flatMap(({ hosts }) => hosts));
  // Only the first hosts of a reference are listed.
  rollout.failures = Math.max(rollout.failures, ...unresolved.map(({ count }) => count));
  const stops = tallies.some(
    (wave) => wave.failures === wave.size || evaluateThreshold(threshold, { wave, rollout }).broken,
  );
  const causes = unresolved.map(({ reference, count }) => `${plural(count, "host")} cannot resolve ${reference}`);
  return { gate: { verdict: "fail", reason: shortList(causes), declarations: [] }, ...(stops && { stoppedBy: fleet }) };
}
