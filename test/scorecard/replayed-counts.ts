/** Adds up a host's recorded counts by service for each of its reports. */
import type { ServiceCounts } from "../../src/domain/data-flow/services/counts.ts";
import { ServiceTally } from "../../src/domain/data-flow/services/tally.ts";
import type { FlowSummary } from "../../src/domain/data-flow/summary.ts";
import type { RecordedCounts } from "./recording.ts";

export class ReplayedCounts {
  readonly #keys: RecordedCounts["keys"];
  readonly #requests: RecordedCounts["requests"];
  #tally = new ServiceTally();
  #run: string | undefined;

  constructor({ keys, requests }: RecordedCounts) {
    this.#keys = keys;
    this.#requests = [...requests];
  }

  /** Each run has its own tally, without the counts from before its first window. */
  take(nowMs: number, { run, windowMs }: Pick<FlowSummary, "run" | "windowMs">): ServiceCounts {
    if (run !== this.#run) {
      [this.#run, this.#tally] = [run, new ServiceTally()];
      this.#takeUntil(nowMs - windowMs);
    }
    for (const { atMs, counts } of this.#takeUntil(nowMs))
      for (const [at, key] of this.#keys.entries()) this.#tally.add(atMs, { ...key, count: counts[at] ?? 0 });
    return { attributes: [], groups: this.#tally.take(nowMs) };
  }

  #takeUntil(toMs: number): RecordedCounts["requests"] {
    return this.#requests.splice(0, this.#requests.findLastIndex(({ atMs }) => atMs <= toMs) + 1);
  }
}
