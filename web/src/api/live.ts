/** The connection state and the query cache, both driven by the event stream. */
import { QueryCache, QueryClient } from "@tanstack/react-query";
import { get, Problem } from "./api.ts";
import type { Me } from "./api-types.ts";
import { learnServerTime } from "../app/clock.ts";
import { createStore } from "../app/store.ts";
import type { StreamMessage } from "./stream/follow-events.ts";
import { createInvalidator } from "./stream/invalidate.ts";
import { shareStream, type SharedStream } from "./stream/share-stream.ts";
import { atMostOncePer, readsOf, type Key } from "./stream/topics.ts";

/** Times are by the browser's clock. */
export type StreamState =
  | { is: "connecting" }
  | { is: "live"; heardAt: number }
  | { is: "lost"; heardAt: number; retryAt: number };
export const live = createStore<StreamState>({ is: "connecting" });
/** Pages load only after the stream has opened or failed, so that they miss no change. */
export const isListening = createStore(false);
/** A proxy that buffers the stream must not block the pages. */
const STREAM_WAIT_MS = 1_500;

/** Queries are refetched on events, not on a timer or on focus. Failed requests are not retried. */
export const queries = new QueryClient({
  queryCache: new QueryCache({
    onError: (error) => {
      // Only once: signing out refetches `me`, which fails in the same way.
      if (error instanceof Problem && error.status === 401 && queries.getQueryData(["me"]) !== undefined) signedOut();
    },
  }),
  defaultOptions: {
    queries: {
      staleTime: Number.POSITIVE_INFINITY,
      refetchOnWindowFocus: false,
      refetchOnReconnect: false,
      retry: false,
      networkMode: "always",
    },
  },
});

const ROWS_PER_SECOND = 1_000;
/** The minimum time between two refetches of a query: one second, and longer for large lists and reports. */
const gapOf = (key: Key): number => {
  if (key[0] === "agents") return 1_000 * Math.max(1, longestList());
  if (key[0] === "watched") return 3_000;
  if (key[0] !== "rows") return 1_000;
  const reads = queries.getQueriesData<{ rows: unknown[] }>({ queryKey: key });
  const rows = Math.max(0, ...reads.map(([, data]) => data?.rows.length ?? 0));
  return rows <= ROWS_PER_SECOND ? 1_000 : 1_000 * Math.ceil(rows / ROWS_PER_SECOND);
};
/** The number of requests that it takes to refetch the longest host list. */
const longestList = (): number =>
  Math.max(
    0,
    ...queries
      .getQueriesData<{ pages: unknown[] }>({ queryKey: ["agents", "list"] })
      .map(([, data]) => data?.pages.length ?? 0),
  );
const invalidate = createInvalidator(queries);
const refetch = atMostOncePer(gapOf, invalidate);

let stream: SharedStream | undefined;

/** Starts following the event stream. Further calls do nothing. */
export function startLive(): void {
  if (stream !== undefined) return;
  live.set({ is: "connecting" });
  setTimeout(() => isListening.set(true), STREAM_WAIT_MS);
  stream = shareStream({ open: (url) => new EventSource(url), checkSession, now: () => Date.now() }, onMessage);
}

export function stopLive(): void {
  stream?.stop();
  stream = undefined;
  isListening.set(false);
  live.set({ is: "connecting" });
}
/** Reconnects without waiting for the backoff. */
export const connectNow = (): void => stream?.now();

/** EventSource reports no status code, so `/me` distinguishes an expired session from an outage. */
async function checkSession(): Promise<"in" | "out" | "away"> {
  try {
    learnServerTime((await get<Me>("/me")).now);
    return "in";
  } catch (error) {
    return error instanceof Problem && error.status === 401 ? "out" : "away";
  }
}

function onMessage(message: StreamMessage): void {
  // Data that was loaded before the stream opened may have missed a change.
  if (live.get().is === "connecting" && isListening.get()) invalidate([]);
  isListening.set(true);
  switch (message.kind) {
    case "ping":
      learnServerTime(message.serverAt);
      live.set({ is: "live", heardAt: message.heardAt });
      // No event announces Temporal's availability, so each ping refetches it.
      refetch(["system"]);
      return;
    case "change":
      live.set({ is: "live", heardAt: message.heardAt });
      for (const key of readsOf(message.change.topic)) refetch(key);
      return;
    case "reset":
      live.set({ is: "live", heardAt: message.heardAt });
      // A request from before the gap may hang, so it is canceled.
      void queries.invalidateQueries();
      return;
    case "lost":
      live.set({ is: "lost", heardAt: message.heardAt, retryAt: message.retryAt });
      return;
    case "signed_out":
      signedOut();
      return;
    default:
      message satisfies never;
  }
}

/** Refetches the user, which brings up the sign-in form. */
export function signedOut(): void {
  stopLive();
  void queries.resetQueries({ queryKey: ["me"] });
}
