/** Adds up a host's recorded counts by service for each of its reports. */
import type { ServiceCounts } from "../../src/domain/data-flow/services/counts.ts";
import { ServiceWindows, type Window } from "../../src/domain/data-flow/services/windows.ts";
import type { RecordedCounts } from "./recording.ts";

export class ReplayedCounts {
  readonly #keys: RecordedCounts["keys"];
  readonly #requests: RecordedCounts["requests"];
  readonly #windows = new ServiceWindows();

  constructor({ keys, requests }: RecordedCounts) {
    this.#keys = keys;
    this.#requests = [...requests];
  }

  take(nowMs: number, window: Window): ServiceCounts {
    const due = this.#requests.splice(0, this.#requests.findLastIndex(({ atMs }) => atMs <= nowMs) + 1);
    for (const { atMs, counts } of due) {
      const arrivals = this.#keys.flatMap((key, at) => (counts[at] ? { ...key, count: counts[at] } : []));
      this.#windows.add(atMs, arrivals);
    }
    return { attributes: [], groups: this.#windows.take(window, nowMs) };
  }
}
