/** Which hosts of a fleet are read for the sum of a shared source. */
import { streamKey } from "../streams.ts";
import { BASELINE_MS } from "./baseline.ts";
import type { UnchangedHost } from "./carriers.ts";
import type { FlowChange } from "./flow-change.ts";
import { LINK_LIMITS } from "./next-hosts.ts";

/**
 * A host without traffic at the source adds nothing, so a leader among thousands is still summed. A part of the sum
 * would mislead, so none is chosen if too many have traffic.
 */
export function chooseSharers<T extends { host: string }>(
  hosts: readonly T[],
  traffic: readonly UnchangedHost[],
  changes: readonly FlowChange[],
  nowMs: number,
): T[] {
  const inputs = changes.flatMap((it) => it.inputs);
  const keys = [
    ...new Set(inputs.flatMap(({ signal, before }) => (before?.isShared ? streamKey("in", signal, before.id) : []))),
  ];
  const reading = new Set(
    traffic.flatMap(({ host, active }) =>
      keys.some((key) => nowMs - (active[key] ?? 0) * 1000 <= BASELINE_MS) ? host : [],
    ),
  );
  if (reading.size > LINK_LIMITS.perFleet) return [];
  return hosts
    .toSorted((a, b) => Number(reading.has(b.host)) - Number(reading.has(a.host)))
    .slice(0, LINK_LIMITS.perFleet);
}
