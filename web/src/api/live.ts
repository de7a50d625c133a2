/** Whether what is on screen is live, and of when it is: fed by the stream, shown in the frame, asked by each control. */
import { QueryCache, QueryClient } from "@tanstack/react-query";
import { get, Problem } from "./api.ts";
import type { Me } from "./api-types.ts";
import { learnServerTime } from "../app/clock.ts";
import { createStore } from "../app/store.ts";
import type { StreamMessage } from "./stream/follow-events.ts";
import { shareStream, type SharedStream } from "./stream/share-stream.ts";
import { atMostOncePer, readsOf, type Key } from "./stream/topics.ts";

/** Times are of the browser's clock. */
export type Live =
  | { is: "connecting" }
  | { is: "live"; heardAt: number }
  | { is: "lost"; heardAt: number; retryAt: number };
export const live = createStore<Live>({ is: "connecting" });
/** Pages read only when the stream is open, or known not to be: what changes while they read is then told, never missed. */
export const isListening = createStore(false);
/** A proxy that holds the stream back must not hold the pages back. */
const PATIENCE_MS = 1_500;

/** Nothing is read again by time or focus: the stream says what changed. A server that answers slowly is asked once. */
export const queries = new QueryClient({
  queryCache: new QueryCache({
    onError: (error) => {
      // once: the sign-in asks again who it is, and is answered the same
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

const BIG = 1_000;
/** A second between two reads of the same thing; lists of thousands of targets are read less often, and say of when. */
const gapOf = (key: Key): number => {
  if (key[0] === "agents") return 1_000 * Math.max(1, longestList());
  if (key[0] !== "rows") return 1_000;
  const reads = queries.getQueriesData<{ rows: unknown[] }>({ queryKey: key });
  const rows = Math.max(0, ...reads.map(([, data]) => data?.rows.length ?? 0));
  return rows <= BIG ? 1_000 : 1_000 * Math.ceil(rows / BIG);
};
/** Calls that reading a list of agents again takes: a list of thousands must end before it is read once more. */
const longestList = (): number =>
  Math.max(
    0,
    ...queries
      .getQueriesData<{ pages: unknown[] }>({ queryKey: ["agents", "list"] })
      .map(([, data]) => data?.pages.length ?? 0),
  );
const readAgain = atMostOncePer(gapOf, (key) => void queries.invalidateQueries({ queryKey: key }));

let stream: SharedStream | undefined;

/** Begins to follow the server's events; a second call changes nothing. */
export function startLive(): void {
  if (stream !== undefined) return;
  live.set({ is: "connecting" });
  setTimeout(() => isListening.set(true), PATIENCE_MS);
  stream = shareStream({ open: (url) => new EventSource(url), stillIn, now: () => Date.now() }, hear);
}

export function stopLive(): void {
  stream?.stop();
  stream = undefined;
  isListening.set(false);
  live.set({ is: "connecting" });
}
/** Tries to connect at once. */
export const connectNow = (): void => stream?.now();

/** `me` answers even where the stream does not: it tells an ended session from an outage. */
async function stillIn(): Promise<"in" | "out" | "away"> {
  try {
    learnServerTime((await get<Me>("/me")).now);
    return "in";
  } catch (error) {
    return error instanceof Problem && error.status === 401 ? "out" : "away";
  }
}

function hear(message: StreamMessage): void {
  // Read before anybody listened: read once more.
  if (live.get().is === "connecting" && isListening.get()) void queries.invalidateQueries();
  isListening.set(true);
  switch (message.kind) {
    case "ping":
      learnServerTime(message.serverAt);
      live.set({ is: "live", heardAt: message.heardAt });
      // Nobody tells when Temporal goes away or comes back; the stream's own beat is often enough to ask.
      readAgain(["system"]);
      return;
    case "change":
      live.set({ is: "live", heardAt: message.heardAt });
      for (const key of readsOf(message.change.topic)) readAgain(key);
      return;
    case "reset":
      live.set({ is: "live", heardAt: message.heardAt });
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

/** The session has ended: who asks is asked again, and the sign-in stands where the page stood. */
export function signedOut(): void {
  stopLive();
  void queries.resetQueries({ queryKey: ["me"] });
}
