/** Compares what a host or pool should have delivered with what its backend received. Times are epoch milliseconds. */
import { valueAt } from "../../../src/domain/value-at.ts";
import type { Delivery, Recording } from "../recording.ts";
import type { Item } from "./decode.ts";
import { MINUTE, type Config, type Scenario, type Source } from "./scenario.ts";

/** The names of all host metrics begin with this word. */
const SCRAPED = "system";
const FIRST_SCRAPE_DELAY_MS = 1_000;
const SCRAPE_TAKES_MS = 3_000;
/** No sender retries an item of this age. */
const RETRIED_MS = 15_000;

type Stream = Recording["truth"][number];

export class Ledger {
  readonly #scenario: Scenario;
  readonly #changeTime: number;
  readonly #streams = new Map<string, Stream>();
  readonly #totals = new Map<string, number>();
  #afterFrom: number;
  #hasStopped = false;
  #firstScrape: { time: number; host: string; points: number } | undefined;

  constructor(scenario: Scenario, changeTime: number) {
    this.#scenario = scenario;
    this.#changeTime = changeTime;
    this.#afterFrom = changeTime;
  }

  /** Ignores the items that are created between the change and this time. */
  countAfterFrom(time: number): void {
    this.#afterFrom = time;
  }

  /** Call this when the old collector has exited. From then on, the change can cause older items to arrive. */
  noteStop(): void {
    this.#hasStopped = true;
  }

  offer({ stream, arrivesAs = [stream] }: Pick<Source, "stream" | "arrivesAs">, time: number, count: number): void {
    const arrivals = (time < this.#changeTime ? undefined : this.#scenario.arrivesAfter?.[stream]) ?? arrivesAs;
    const shares = Array.isArray(arrivals) ? arrivals.map((it) => [it, 1] as const) : Object.entries(arrivals);
    for (const [name, share] of shares) {
      const entry = this.#entry(name, time);
      if (entry !== undefined) entry.offered += count * share;
    }
  }

  /**
   * Records the host metrics expected from one collector run: each scrape should deliver as many points as the first
   * one. The longer of the two scrape intervals is used, so that a shorter new interval counts as growth.
   */
  offerScrapes(from: number, to: number): void {
    const { base, after } = this.#scenario;
    const intervalMs = Math.max(...[base.config, from < this.#changeTime ? base.config : after].map(scrapeIntervalMs));
    if (intervalMs === 0) return;
    const scrapes = Math.ceil((to - from - FIRST_SCRAPE_DELAY_MS) / intervalMs);
    const source = { stream: SCRAPED, arrivesAs: base.hostMetricsArriveAs ?? [SCRAPED] };
    this.offer(source, from, scrapes * (this.#firstScrape?.points ?? 0));
  }

  deliver(items: readonly Item[], host: string): void {
    for (const { stream, service, time, key, total = 1, bytes } of items) {
      const id = key === undefined ? undefined : `${host} ${stream} ${key}`;
      const last = id === undefined ? 0 : (this.#totals.get(id) ?? 0);
      // A cumulative total falls when its collector restarts.
      const counted = total < last ? 0 : last;
      const entry = this.#entry(stream, id === undefined ? this.#countedAt(stream, time) : time);
      if (id !== undefined) this.#totals.set(id, total);
      if (entry === undefined || total <= counted) continue;
      if (this.#isMisnamed(stream, service)) {
        entry.misnamed = (entry.misnamed ?? 0) + total - counted;
        continue;
      }
      if (id === undefined && bytes !== undefined) entry.bytes = (entry.bytes ?? 0) + bytes;
      entry.delivered += total - counted;
      if (stream !== SCRAPED) continue;
      const first = (this.#firstScrape ??= { time, host, points: 0 });
      if (host === first.host && time < first.time + SCRAPE_TAKES_MS) first.points++;
    }
  }

  truth(): Recording["truth"] {
    return [...this.#streams.values()]
      .filter(({ before, after }) => before.offered + after.offered + after.delivered > 0)
      .map(({ stream, before, after }) => ({ stream, before: rounded(before), after: rounded(after) }));
  }

  #isMisnamed(arrivedAs: string, name: string | undefined): boolean {
    const { base, namesAfter } = this.#scenario;
    const [stream = ""] = arrivedAs.split("@");
    const isOwn = (it: { stream: string }): boolean => it.stream === stream;
    const source: Pick<Source, "stream" | "service"> | undefined =
      base.sources.find(isOwn) ?? base.targets?.find(isOwn);
    if (!base.countsServices || source === undefined || source.service === null) return false;
    return name !== ((this.#hasStopped ? namesAfter?.[stream] : undefined) ?? source.service ?? stream);
  }

  /** Two kinds of older items count against the change: those that are read again, and retries of an unwanted stream. */
  #countedAt(stream: string, time: number): number {
    if (!this.#hasStopped || time >= this.#changeTime) return time;
    const { offered = 0, delivered = 0 } = this.#streams.get(stream)?.before ?? {};
    return time < this.#changeTime - RETRIED_MS || offered + delivered === 0 ? this.#changeTime : time;
  }

  #entry(stream: string, time: number): Delivery | undefined {
    if (time >= this.#changeTime && time < this.#afterFrom) return undefined;
    let entry = this.#streams.get(stream);
    if (entry === undefined) {
      entry = { stream, before: { offered: 0, delivered: 0 }, after: { offered: 0, delivered: 0 } };
      this.#streams.set(stream, entry);
    }
    return time < this.#changeTime ? entry.before : entry.after;
  }
}

function scrapeIntervalMs(config: Config): number {
  const scraper = Object.entries(config["receivers"] as Config).find(([id]) => id.startsWith("host_metrics"))?.[1];
  if (scraper === undefined) return 0;
  const interval = (valueAt(scraper, ["collection_interval"]) ?? "1m") as string;
  return parseInt(interval) * (interval.endsWith("m") ? MINUTE : 1_000);
}

const rounded = ({ offered, bytes, ...counts }: Delivery): Delivery => ({
  offered: Math.round(offered),
  ...counts,
  ...(bytes !== undefined && { bytes: Math.round(bytes) }),
});

export const shareOf = ({ offered, delivered }: Delivery): number => (offered === 0 ? 1 : delivered / offered);

export const bytesPerItem = ({ bytes, delivered }: Delivery): number | undefined =>
  bytes === undefined ? undefined : bytes / delivered;

/** The worst stream decides. A restart alone can cost one minute of a stream, such as the first point of each delta. */
export function harmOf(truth: Recording["truth"], mayGrowBytes = false): Recording["harm"] {
  const share = Math.min(...truth.map(({ after }) => shareOf(after)));
  if (share < 0.92) return share > 0.02 ? "partial" : "total";
  return truth.some((it) => hasMoreItems(it) || (!mayGrowBytes && hasLargerItems(it))) ? "growth" : "none";
}

/** A surplus that existed before the change is not the change's harm. */
function hasMoreItems({ before, after }: Stream): boolean {
  if (after.offered === 0) return before.delivered === 0 && after.delivered > 0;
  return shareOf(after) > 1.1 * Math.max(1, shareOf(before));
}

const hasLargerItems = ({ before, after }: Stream): boolean =>
  (bytesPerItem(after) ?? 0) > 1.5 * (bytesPerItem(before) ?? Infinity);
