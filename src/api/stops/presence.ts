/** Tells the other processes, and this one's successor, whether this API process has a stop that is not stored. */
import { randomInt } from "node:crypto";
import { hostname } from "node:os";
import type pg from "pg";
import type { Logger } from "pino";
import type { StopState } from "../../domain/rollout/absent-process.ts";
import type { Pool } from "../../store/database.ts";
import {
  announceProcesses,
  deregisterProcess,
  lockAs,
  readProcesses,
  registerProcess,
} from "../../store/stops/api-processes.ts";
import { within } from "../http/timeout.ts";
import { pruneMarks, writeMark } from "./stop-marks.ts";

export type Presence = {
  /** The mark is on disk when this returns. */
  set(state: StopState): void;
  /** Resolves when the database shows the state. */
  sync(): Promise<void>;
  /** A process with a stop stays registered, so that no update starts. */
  close(): Promise<void>;
};

const SYNC_MS = 1_000;
const CLOSE_MS = 5_000;
const ignore = (): void => undefined;

/** Await it before the process accepts requests. It keeps one connection of the pool. */
export async function openPresence(
  pool: Pool,
  folder: string,
  log: Pick<Logger, "warn">,
  everyMs = SYNC_MS,
): Promise<Presence> {
  const id = randomInt(1, 2 ** 31);
  let state: StopState = "clear";
  const onDisk = (write: () => void): void => {
    try {
      write();
    } catch (err) {
      log.warn(
        { err, folder },
        "cannot write this process's mark, so losing the process in an outage freezes all fleets",
      );
    }
  };
  const registered = (await readProcesses(pool)).map((it) => it.id);
  onDisk(() => {
    writeMark(folder, id, state);
    pruneMarks(folder, registered);
  });
  const { sync, end } = createSession(pool, id, () => state);
  await sync();
  const timer = setInterval(() => void sync().catch(ignore), everyMs).unref();
  return {
    set(next) {
      if (next === state) return;
      state = next;
      onDisk(() => writeMark(folder, id, next));
      void sync().catch(ignore);
    },
    sync,
    async close() {
      clearInterval(timer);
      const leaving = sync().then(() => state === "clear" && deregisterProcess(pool, id));
      await within(CLOSE_MS, leaving).catch(ignore);
      end();
    },
  };
}

function createSession(
  pool: Pool,
  id: number,
  wanted: () => StopState,
): { sync: () => Promise<void>; end: () => void } {
  let session: pg.PoolClient | undefined;
  let locked: StopState | undefined;
  let running: Promise<void> | undefined;
  let [isFirst, hasEnded] = [true, false];
  const drop = (): void => {
    session?.release(true);
    session = locked = undefined;
  };
  const show = async (state: StopState): Promise<void> => {
    // The next statement reports a lost connection.
    const own = (session ??= (await pool.connect()).on("error", ignore));
    if (hasEnded) throw new Error("the process is stopping");
    const before = locked;
    // A failed registration may be ignored, so it does not test the connection.
    if (before === state) await own.query("select");
    else await lockAs(own, id, state, before);
    locked = state;
    const registering = registerProcess(own, { id, machine: hostname(), hasStop: state === "stop" });
    // With a stop, writes are expected to fail, and the lock must stay.
    await (state === "stop" ? registering.catch(ignore) : registering);
    if (before !== state && !isFirst) await announceProcesses(own).catch(ignore);
    isFirst = false;
  };
  const settle = async (): Promise<void> => {
    try {
      do await show(wanted());
      while (locked !== wanted());
    } catch (error) {
      drop();
      throw error;
    }
  };
  return {
    sync: () => (running ??= settle().finally(() => (running = undefined))),
    end: () => {
      hasEnded = true;
      drop();
    },
  };
}
