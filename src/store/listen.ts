/**
 * Waits for row changes without polling: one connection LISTENs and wakes waiters by channel. A lost connection is
 * reopened, and all waiters are woken then because a notification may have been missed.
 */
import { randomUUID } from "node:crypto";
import pg, { escapeIdentifier } from "pg";
import { connectionConfig, createWatchdog, WATCH_TIMINGS, type WatchTimings } from "./connections.ts";
import type { Db } from "./database.ts";

export type Listener = {
  /** Identifies this process in database rows. Other processes use `isListening` to check whether it is alive. */
  id: string;
  /** Calls `wake` for each notification on `channel`, and once after each reconnect (payload undefined). */
  on(channel: string, wake: (payload: string | undefined) => void): () => void;
  /** Resolves at the next notification on `channel` that `fits`, after `atMostMs`, or when `signal` aborts. */
  next(channel: string, atMostMs: number, fits?: (payload: string) => boolean, signal?: AbortSignal): Promise<void>;
  close(): Promise<void>;
};

type Options = { url: string; channels: readonly string[]; onError: (error: Error) => void; timings?: WatchTimings };

const RECONNECT_MS = 500;
const NAME = "myriarch-listen";

/**
 * SQL: whether the process with this ID has a listening connection. PostgreSQL ends the connection as soon as the
 * process dies, which distinguishes a killed process from one whose rows are only slightly stale.
 */
export const isListening = (id: string): string =>
  `exists (select from pg_stat_activity where datname = current_database() and application_name = '${NAME} ' || ${id})`;

/** Identifies the listening connection of this process. It changes when the database restarts or fails over. */
export async function readListenerSession(db: Db, id: string): Promise<string | undefined> {
  const { rows } = await db.query<{ session: string | null }>(
    "select max(backend_start)::text as session from pg_stat_activity where application_name = $1",
    [`${NAME} ${id}`],
  );
  return rows[0]?.session ?? undefined;
}

/** Counts the processes other than `id` that listen to this database. */
export async function countOtherListeners(db: Db, id: string): Promise<number> {
  const { rowCount } = await db.query(
    "select from pg_stat_activity where datname = current_database() and application_name like $1 and application_name <> $2",
    [`${NAME} %`, `${NAME} ${id}`],
  );
  return rowCount ?? 0;
}

/** Resolves once every channel is listened to. */
export const createListener = (options: Options): Promise<Listener> => listenAs(randomUUID(), options);

async function listenAs(id: string, options: Options): Promise<Listener> {
  const wakers = new Map<string, Set<(payload: string | undefined) => void>>();
  let client: pg.Client | undefined;
  let closed = false;

  const wakeAll = (): void => {
    for (const set of wakers.values()) for (const wake of Array.from(set)) wake(undefined);
  };
  const connect = async (): Promise<void> => {
    client = await openClient(id, options, {
      heard: (channel, payload) => {
        for (const wake of Array.from(wakers.get(channel) ?? [])) wake(payload);
      },
      lost: () => {
        if (!closed) retry();
      },
    });
    if (closed) await client.end();
  };
  const retry = (): void => {
    client = undefined;
    setTimeout(() => {
      if (closed) return;
      connect().then(wakeAll, (error: Error) => {
        if (closed) return;
        options.onError(error);
        retry();
      });
    }, RECONNECT_MS).unref();
  };
  await connect();

  const on: Listener["on"] = (channel, wake) => {
    const set = wakers.get(channel) ?? new Set();
    wakers.set(channel, set.add(wake));
    return () => set.delete(wake);
  };
  return {
    id,
    on,
    next: nextBy(on),
    close: async () => {
      closed = true;
      await client?.end();
    },
  };
}

type Hearing = { heard: (channel: string, payload: string) => void; lost: () => void };

/**
 * Resolves once the client is listening. `lost` is called only if the connection ends after that. A client that fails
 * to connect also emits `end`, and two retries per failure would grow exponentially.
 */
async function openClient(id: string, options: Options, { heard, lost }: Hearing) {
  const { url, channels, onError, timings = WATCH_TIMINGS } = options;
  const name = `${NAME} ${id}`;
  const client = new pg.Client(connectionConfig(url, name));
  let state: "opening" | "listening" | "ended" = "opening";
  client.on("notification", ({ channel, payload }) => heard(channel, payload ?? ""));
  client.on("error", onError);
  client.on("end", () => {
    const wasListening = state === "listening";
    state = "ended";
    if (wasListening) lost();
  });
  const hasEnded = (): boolean => state === "ended";
  try {
    await client.connect();
    createWatchdog(url, timings).add(client, name, () => true);
    for (const channel of channels) await client.query(`listen ${escapeIdentifier(channel)}`);
    if (hasEnded()) throw new Error("the database connection closed before LISTEN completed");
  } catch (error) {
    client.end().catch(onError);
    throw error;
  }
  state = "listening";
  keepPinging(client, timings.everyMs / 2);
  return client;
}

/** Keeps a healthy connection from being silent, so that the watchdog can distinguish it from a dead one. */
function keepPinging(client: pg.Client, everyMs: number): void {
  const ping = (): void =>
    void client.query("").then(
      () => timer.refresh(),
      () => client.end(),
    );
  const timer = setTimeout(ping, everyMs).unref();
  client.once("end", () => clearTimeout(timer));
}

const nextBy =
  (on: Listener["on"]): Listener["next"] =>
  (channel, atMostMs, fits = () => true, signal) =>
    new Promise((resolve) => {
      const done = (): void => {
        clearTimeout(timer);
        off();
        signal?.removeEventListener("abort", done);
        resolve();
      };
      const timer = setTimeout(done, atMostMs);
      const off = on(channel, (payload) => {
        if (payload === undefined || fits(payload)) done();
      });
      signal?.addEventListener("abort", done, { once: true });
      if (signal?.aborted === true) done();
    });
