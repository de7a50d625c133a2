/** An exporter or a signal that a commit or a rollback removed is no loss. */
import type { Topology } from "../data-flow/topology.ts";
import type { StreamName } from "./minute-sums.ts";
import { lossOf, type Stream } from "./watch-streams.ts";

const RECHECK_MINUTES = 5;

/** Whether to look the stream up in the configurations. One that has data is still running on some host. */
export function mayBeRemoved(stream: Stream, before: readonly Stream[]): boolean {
  if (stream.quietMinutes === 0 || lossOf(stream) === undefined) return false;
  const isNew = !before.some((it) => it.series === stream.series && lossOf(it) !== undefined);
  return isNew || stream.quietMinutes % RECHECK_MINUTES === 1;
}

export const isConfigured = ({ signal, exporter }: StreamName, { inputs, outputs }: Topology): boolean =>
  exporter === null
    ? inputs.some((it) => it.signal === signal)
    : outputs.some((it) => it.signal === signal && it.id === exporter);
