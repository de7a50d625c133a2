/** The ports of one data folder. Each is chosen once and saved, and replaced only if another program takes it. */
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { readRebuildable, writeFileWhole } from "./files.ts";

const CONNECT_MS = 10_000;
/**
 * Below the ephemeral and NodePort ranges, where a port could be assigned elsewhere before our program listens on it.
 */
const [FIRST_PORT, LAST_PORT] = [20_000, 30_000];

export type PortBook = {
  /** Returns a free port and saves it under `name`. Prefers the saved port, or `wanted` on first use. */
  take(name: string, wanted?: number): Promise<number>;
  /** Forgets the port of `name`. Call it if another process took the port between the check and the start. */
  forget(name: string): Promise<void>;
};

/** The caller holds the data folder's lock, so no other process writes `file`. */
export async function openPortBook(file: string, log: (line: string) => void): Promise<PortBook> {
  const saved = Object.entries(await readRebuildable(file));
  const kept = new Map(saved.filter((entry): entry is [string, number] => Number.isInteger(entry[1])));
  const save = (): Promise<void> =>
    writeFileWhole(file, `${JSON.stringify(Object.fromEntries(kept), undefined, 2)}\n`, 0o600);
  // Calls are serialized, so that two callers never get the same port or write the file at the same time.
  let last: Promise<unknown> = Promise.resolve();
  const inTurn = <T>(work: () => Promise<T>): Promise<T> => {
    const next = last.then(work, work);
    last = next;
    return next;
  };
  const choose = async (wanted: number | undefined): Promise<number> => {
    if (wanted !== undefined && (await isFree(wanted))) return wanted;
    for (;;) {
      const port = await freePort();
      if (!Array.from(kept.values()).includes(port)) return port;
    }
  };
  return {
    take: (name, wanted) =>
      inTurn(async () => {
        const before = kept.get(name);
        if (before !== undefined && (await isFree(before))) return before;
        const port = await choose(wanted);
        if (before !== undefined)
          log(`port ${before} of ${name} is taken by another program; using ${port} from now on`);
        kept.set(name, port);
        await save();
        return port;
      }),
    forget: (name) =>
      inTurn(async () => {
        kept.delete(name);
        await save();
      }),
  };
}

/** Whether a server could listen on this loopback port now. */
const isFree = (port: number): Promise<boolean> =>
  listenOnce(port).then(
    () => true,
    (error: NodeJS.ErrnoException) => {
      if (error.code === "EADDRINUSE" || error.code === "EACCES") return false;
      throw error;
    },
  );

/** Resolves when something accepts connections at `host:port`; rejects with the reason when nothing does. */
export async function accepts(address: string): Promise<void> {
  const { hostname, port } = new URL(`tcp://${address}`);
  const socket = connect({ host: hostname.replaceAll(/^\[|\]$/g, ""), port: Number(port) });
  try {
    await once(socket, "connect", { signal: AbortSignal.timeout(CONNECT_MS) });
  } finally {
    socket.destroy();
  }
}

/** Returns a port that is free now. On Linux, no other caller gets it until this process exits. */
export async function freePort(): Promise<number> {
  for (let tries = 0; tries < 100; tries += 1) {
    const port = randomInt(FIRST_PORT, LAST_PORT);
    if ((await isFree(port)) && (await claim(port))) return port;
  }
  throw new Error(`no free port on 127.0.0.1 between ${FIRST_PORT} and ${LAST_PORT}`);
}

/**
 * A chosen port can stay unused for a while, so another installation could choose it too. An abstract socket serves as
 * the lock, because it has the same scope as the port and disappears with its process.
 */
function claim(port: number): Promise<boolean> {
  if (process.platform !== "linux") return Promise.resolve(true);
  const lock = createServer((socket) => socket.destroy()).unref();
  return once(lock.listen(`\0myriarch-port-${port}`), "listening").then(
    () => true,
    (error: NodeJS.ErrnoException) => error.code !== "EADDRINUSE",
  );
}

/** The code of the error that a server would get on this address now, if any. */
export const listenProblem = (port: number, host: string): Promise<string | undefined> =>
  listenOnce(port, host).then(
    () => undefined,
    (error: NodeJS.ErrnoException) => error.code,
  );

function listenOnce(port: number, host = "127.0.0.1"): Promise<void> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once("error", reject);
    server.listen({ port, host, exclusive: true }, () => server.close(() => resolve()));
  });
}
