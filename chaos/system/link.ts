/**
 * Simulates a bad network with TCP relays on loopback. TCP hides duplicate and reordered packets, so this injects what
 * programs can observe: connections that break after a request took effect, and connections that overtake each other.
 */
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { pipeline, Transform } from "node:stream";

export type Link = {
  /** Rewrites a URL or `host:port` so that its connections go through this link. */
  over(address: string): Promise<string>;
  /** Closes all connections, and rejects new ones for `forMs`. */
  cut(forMs: number): void;
  /** Delays each chunk randomly for `forMs`. */
  slow(forMs: number): void;
  close(): void;
};

/** Several delayed chunks must add up to less than the transit time that the checker allows an offer. */
const LATEST_MS = 200;
const LOOPBACK = /127\.0\.0\.1:(\d+)/;

/** `chance` returns random numbers in [0, 1), which determine the delays. */
export function createLink(chance: () => number): Link {
  const servers: Server[] = [];
  const clients = new Set<Socket>();
  let [cutUntil, slowUntil] = [0, 0];
  const wire = (): Transform =>
    new Transform({
      transform(piece, _, done) {
        if (performance.now() < slowUntil) setTimeout(() => done(null, piece), chance() * LATEST_MS);
        else done(null, piece);
      },
    });
  const relay = (client: Socket, port: number): void => {
    if (performance.now() < cutUntil) return void client.destroy();
    const backend = connect({ port, host: "127.0.0.1", noDelay: true });
    clients.add(client);
    // An error closes both ends, which is how the programs learn of it.
    pipeline(client, wire(), backend, (error) => error && client.destroy());
    pipeline(backend, wire(), client, (error) => error && backend.destroy());
    client.once("close", () => {
      clients.delete(client);
      backend.destroy();
    });
  };
  const cut = (forMs: number): void => {
    cutUntil = performance.now() + forMs;
    for (const client of clients) client.destroy();
  };
  return {
    async over(address) {
      const port = Number(LOOPBACK.exec(address)?.[1]);
      if (Number.isNaN(port)) throw new Error("a link leads to ports of 127.0.0.1 only");
      const server = createServer({ noDelay: true }, (client) => relay(client, port)).listen(0, "127.0.0.1");
      servers.push(server);
      await once(server, "listening");
      return address.replace(LOOPBACK, `127.0.0.1:${(server.address() as AddressInfo).port}`);
    },
    cut,
    slow: (forMs) => void (slowUntil = performance.now() + forMs),
    close() {
      cut(0);
      for (const server of servers) server.close();
    },
  };
}
