/**
 * Named connections, and a watchdog that ends the dead ones. After a silent failover, a connection stays open and never
 * answers. A timeout cannot tell that from a long statement or a busy machine. So when a connection in use is silent, the
 * watchdog opens a new one and asks the primary whether it still has the session.
 */
import type { Socket } from "node:net";
import pg from "pg";

export type WatchTimings = {
  /** A connection is checked after one or two such intervals of silence. */
  everyMs: number;
  /** A session that has been idle for this long never received the statement that we wait for, or its answer was lost. */
  idleMs: number;
};
export const WATCH_TIMINGS: WatchTimings = { everyMs: 4_000, idleMs: 15_000 };

/** A server that silently drops packets must not let a request hang forever. */
const CONNECT_MS = 10_000;
/** Without a delay, the kernel's default applies: two hours. */
const KEEPALIVE_MS = 15_000;
/** A statement sent just now may still be on its way to a session that has been idle for long. */
const UNANSWERED_TICKS = 3;

/** Other sessions find this connection by `name`, so the URL must not override it. */
export const connectionConfig = (url: string, name: string): pg.ClientConfig => ({
  connectionString: url.replaceAll(/(?<=[?&])application_name=[^&#]*&?/g, ""),
  application_name: name,
  connectionTimeoutMillis: CONNECT_MS,
  keepAlive: true,
  keepAliveInitialDelayMillis: KEEPALIVE_MS,
});

/** Runs `work` on a new connection whose statements time out. */
export async function withConnection<T>(
  url: string,
  name: string,
  work: (client: pg.Client) => Promise<T>,
): Promise<T> {
  const client = new pg.Client({ ...connectionConfig(url, name), query_timeout: CONNECT_MS });
  client.on("error", () => undefined); // the statement fails too
  try {
    await client.connect();
    return await work(client);
  } finally {
    // `end` alone waits for the server to close its side.
    const ended = client.end().catch(() => undefined);
    socketOf(client).destroy();
    await ended;
  }
}

export type Watchdog = {
  /** Watches a connected client until it ends. `name` is its unique application name. */
  add(client: pg.Client, name: string, isInUse: () => boolean): void;
};
type Watched = {
  client: pg.Client;
  name: string;
  isInUse: () => boolean;
  /** The socket's byte count at the last tick. */
  bytesRead: number;
  wasInUse: boolean;
  /** The number of consecutive ticks for which a statement was pending and no data arrived. */
  unanswered: number;
};
type Session = { name: string; pid: number; isIdle: boolean };

const socketOf = (client: pg.Client): Socket => client.connection.stream as Socket;
/** Whether the client has finished sending a statement and still waits for the complete response. */
const awaitsAnswer = (client: pg.Client): boolean =>
  (client as { readyForQuery?: boolean }).readyForQuery === false && socketOf(client).writableLength === 0;

/**
 * The watchdog's timer runs only while there are connections to watch. A connection that the watchdog ends fails with
 * SQLSTATE 08006, as after a reset.
 */
export function createWatchdog(url: string, timings: WatchTimings = WATCH_TIMINGS): Watchdog {
  const { everyMs } = timings;
  const watched = new Set<Watched>();
  let isRunning = false;
  const tick = async (): Promise<void> => {
    const silent = [...watched].filter(noteSilence);
    // A failed probe proves nothing: the database may be busy or still failing over.
    if (silent.length > 0) await endDead(url, [...watched], timings.idleMs).catch(() => undefined);
    isRunning = watched.size > 0;
    if (isRunning) setTimeout(() => void tick(), everyMs).unref();
  };
  return {
    add(client, name, isInUse) {
      const it = { client, name, isInUse, bytesRead: -1, wasInUse: false, unanswered: 0 };
      watched.add(it);
      client.once("end", () => watched.delete(it));
      if (!isRunning) setTimeout(() => void tick(), everyMs).unref();
      isRunning = true;
    },
  };
}

/** Whether the connection was in use at this tick and the last one, and has received nothing in between. */
function noteSilence(it: Watched): boolean {
  const [{ bytesRead }, isInUse] = [socketOf(it.client), it.isInUse()];
  const isSilent = isInUse && it.wasInUse && bytesRead === it.bytesRead;
  const unanswered = isSilent && awaitsAnswer(it.client) ? it.unanswered + 1 : 0;
  Object.assign(it, { bytesRead, wasInUse: isInUse, unanswered });
  return isSilent;
}

/** Checks unused connections too, so that a failover costs one wait and not one for each connection. */
const endDead = (url: string, all: readonly Watched[], idleMs: number): Promise<void> =>
  withConnection(url, "myriarch-watchdog", async (probe) => {
    const sessions = await readSessions(probe, all, idleMs);
    if (sessions === undefined) return;
    for (const { client, name, bytesRead, unanswered } of all) {
      const socket = socketOf(client);
      if (socket.bytesRead !== bytesRead) continue;
      const own = sessions.filter((session) => session.name === name);
      const isLost = unanswered >= UNANSWERED_TICKS && own.every(({ isIdle }) => isIdle);
      if (own.length > 0 && !isLost) continue;
      const message =
        own.length === 0 ? "the database no longer has this session" : "the connection to the database is broken";
      socket.destroy(Object.assign(new Error(message), { code: "08006" }));
      // The server would keep the session's locks until its own keepalive notices.
      for (const { pid } of own) await probe.query("select pg_terminate_backend($1)", [pid]);
    }
  });

/** Undefined if a standby answers: it does not know the primary's sessions. */
async function readSessions(probe: pg.Client, all: readonly Watched[], idleMs: number): Promise<Session[] | undefined> {
  const { rows } = await probe.query<{ sessions: Session[] }>(
    `select coalesce((select json_agg(s) from (select application_name as name, pid,
         coalesce(state like 'idle%' and state_change < now() - $2 * interval '1 ms', false) as "isIdle"
       from pg_stat_activity where application_name = any($1)) s), '[]') as sessions where not pg_is_in_recovery()`,
    [all.map(({ name }) => name), idleMs],
  );
  return rows[0]?.sessions;
}
