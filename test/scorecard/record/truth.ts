/** Compares what a host should have delivered with what its backend received. Times are epoch milliseconds. */
import { valueAt } from "../../../src/domain/value-at.ts";
import type { Delivery, Recording } from "../recording.ts";
import type { Item } from "./decode.ts";
import { MINUTE, type Config } from "./scenario.ts";

/** The names of all host metrics begin with this word. */
const SCRAPED = "system";
const FIRST_SCRAPE_DELAY_MS = 1_000;
const SCRAPE_TAKES_MS = 3_000;

export class Ledger {
  readonly #changeTime: number;
  readonly #streams = new Map<string, Recording["truth"][number]>();
  readonly #totals = new Map<string, number>();
  #firstScrape: { time: number; points: number } | undefined;

  constructor(changeTime: number) {
    this.#changeTime = changeTime;
  }

  offer(stream: string, time: number, count: number): void {
    this.#entry(stream, time).offered += count;
  }

  /** Each scrape that the configured interval asks for should deliver as many points as the host's first one. */
  offerScrapes(config: Config, from: number, to: number): void {
    const scraper = Object.entries(config["receivers"] as Config).find(([id]) => id.startsWith("host_metrics"))?.[1];
    const interval = (valueAt(scraper, ["collection_interval"]) ?? "1m") as string;
    const intervalMs = parseInt(interval) * (interval.endsWith("m") ? MINUTE : 1_000);
    const scrapes = Math.ceil((to - from - FIRST_SCRAPE_DELAY_MS) / intervalMs);
    this.offer(SCRAPED, from, scrapes * (this.#firstScrape?.points ?? 0));
  }

  deliver(items: readonly Item[]): void {
    for (const { stream, time, key, total = 1 } of items) {
      const id = key === undefined ? undefined : `${stream} ${time < this.#changeTime} ${key}`;
      const counted = id === undefined ? 0 : (this.#totals.get(id) ?? 0);
      if (total <= counted) continue;
      if (id !== undefined) this.#totals.set(id, total);
      this.#entry(stream, time).delivered += total - counted;
      if (stream !== SCRAPED) continue;
      this.#firstScrape ??= { time, points: 0 };
      if (time < this.#firstScrape.time + SCRAPE_TAKES_MS) this.#firstScrape.points++;
    }
  }

  truth(): Recording["truth"] {
    return [...this.#streams.values()].filter(({ before, after }) => before.offered + after.offered > 0);
  }

  #entry(stream: string, time: number): Delivery {
    const entry = this.#streams.get(stream) ?? {
      stream,
      before: { offered: 0, delivered: 0 },
      after: { offered: 0, delivered: 0 },
    };
    this.#streams.set(stream, entry);
    return time < this.#changeTime ? entry.before : entry.after;
  }
}

export const shareOf = ({ offered, delivered }: Delivery): number => (offered === 0 ? 1 : delivered / offered);

/** The worst stream decides. A restart alone can cost one minute of a stream, such as the first point of each delta. */
export function harmOf(truth: Recording["truth"]): Recording["harm"] {
  const share = Math.min(...truth.map(({ after }) => shareOf(after)));
  return share >= 0.92 ? "none" : share > 0.02 ? "partial" : "total";
}
