/** What was offered to a collector in one window. Its own counters begin only after a receiver has accepted an item. */

/**
 * Files that a restart of the collector has `added` to those it reads, or `dropped` from them. `lines` is their total
 * since then, and `path` is the busiest of them.
 */
export type MovedFiles = { files: number; lines: number; path: string; addedAgoMs?: number; droppedAgoMs?: number };
/**
 * `lines` were appended to files that the collector had open. `unsure` lines came while it started, or before a new file
 * was found, so it may or may not read them. `forMs`: how long the count has been complete.
 */
export type FileLines = { lines: number; unsure: number; forMs: number; moved: readonly MovedFiles[] };
/** A TCP port of the collector, with the connections that use a loopback address (`local`) or another one. */
export type PortUse = { port: number; isLoopback: boolean; local: number; remote: number };
/** The traces that reached a tail sampler, and those that it evicted before its decision. */
export type TraceCounts = { received: number; evicted: number };

/** Each part is absent if the host cannot measure it. */
export type Offered = {
  files?: FileLines | undefined;
  ports?: readonly PortUse[] | undefined;
  /** The requests to all receivers, by HTTP or gRPC status. */
  requests?: Readonly<Record<string, number>> | undefined;
  traces?: TraceCounts | undefined;
};

export const OFFERED_LIMITS = { moved: 4, pathChars: 200, ports: 32, statuses: 16 } as const;

/** How long a host reports moved files: longer than a canary's bake and a usual `returnAfter` together. */
export const MOVED_FOR_MS = 2 * 3_600_000;

export const isStatus = (value: unknown): value is string =>
  typeof value === "string" && /^(?:\d{3}|[A-Z_]{2,20})$/.test(value);

/** A file's name is untrusted text. Its end says most, so a long one loses its start. */
export const shownPath = (path: string): string =>
  path.slice(-OFFERED_LIMITS.pathChars).replaceAll(/[\p{C}\p{Zl}\p{Zp}]/gu, "_");

/** The counts between two readings of one run. `before` is undefined if the window begins at the collector's start. */
export function offeredSince(now: Offered, before: Offered | undefined): Offered {
  const counts = combine(now, before ?? {}, -1);
  return before === undefined || before.files !== undefined ? counts : { ...counts, files: undefined };
}

/** The sum of consecutive windows, with the gauges of the last one. */
export const addOffered = (windows: readonly Offered[]): Offered =>
  windows.reduce<Offered>((sum, it) => {
    const files = it.files ?? (sum.files && { lines: 0, unsure: 0, forMs: 0, moved: [] });
    const traces = it.traces ?? (sum.traces && { received: 0, evicted: 0 });
    const zeros = Object.fromEntries(Object.keys(sum.requests ?? {}).map((status) => [status, 0]));
    return combine(
      { ...it, files, traces, requests: (it.requests ?? sum.requests) && { ...zeros, ...it.requests } },
      sum,
      1,
    );
  }, {});

function combine({ files, ports, requests, traces }: Offered, other: Offered, sign: 1 | -1): Offered {
  const add = (own: number, more = 0): number => Math.max(0, own + sign * more);
  const statuses = Object.entries(requests ?? {}).slice(0, OFFERED_LIMITS.statuses);
  return {
    files: files && {
      ...files,
      lines: add(files.lines, other.files?.lines),
      unsure: add(files.unsure, other.files?.unsure),
    },
    ports,
    requests: requests && Object.fromEntries(statuses.map(([key, count]) => [key, add(count, other.requests?.[key])])),
    traces: traces && {
      received: add(traces.received, other.traces?.received),
      evicted: add(traces.evicted, other.traces?.evicted),
    },
  };
}
