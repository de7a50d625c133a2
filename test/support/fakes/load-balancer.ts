/** A TCP load balancer that sends each new connection to a random live replica. Tests can drop its connections. */
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";

export type LoadBalancer = {
  port: number;
  /** The number of open connections to each backend port. */
  open(): Map<number, number>;
  connections(): number;
  /** Counts since `forget`: WebSocket connections, and client chunks above 300 bytes. */
  said(): { connections: number; long: number };
  forget(): void;
  /** Abruptly drops a random share of the connections. `share` is between 0 and 1. */
  cut(share: number): void;
  /** Closes every connection without losing client data, unlike `cut`. */
  hangUp(): void;
  /** Refuses new connections and keeps existing ones. */
  refuse(on: boolean): void;
  stop(): Promise<void>;
};

/** A full state has about 1,000 bytes, and a heartbeat about 30. */
const LONG_BYTES = 300;
const END_OF_HEAD = "\r\n\r\n";

/** `chance` returns a random number in [0, 1). Without a live backend, the client is disconnected. */
export async function startLoadBalancer(ports: readonly number[], chance: () => number): Promise<LoadBalancer> {
  const pairs = new Map<Socket, { backend: Socket; port: number }>();
  let said = { connections: 0, long: 0 };
  let refusing = false;

  const relay = (client: Socket, backend: Socket, port: number): void => {
    pairs.set(client, { backend, port });
    const counted = said;
    let head: string | undefined = "";
    client.on("data", (data: Buffer) => {
      if (head === undefined) counted.long += Number(data.length > LONG_BYTES);
      else {
        head += data.toString("latin1");
        const end = head.indexOf(END_OF_HEAD);
        if (end === -1) return;
        counted.long += Number(head.length - end - END_OF_HEAD.length > LONG_BYTES);
        counted.connections++;
        head = undefined;
      }
    });
    client.pipe(backend).pipe(client);
  };
  const accept = async (client: Socket): Promise<void> => {
    client.on("error", () => client.destroy());
    if (refusing) return void client.destroy();
    const first = Math.floor(chance() * ports.length);
    for (let i = 0; i < ports.length; i++) {
      const port = ports[(first + i) % ports.length] ?? 0;
      const backend = connect(port, "127.0.0.1");
      if (!(await isConnected(backend))) continue;
      backend.on("error", () => backend.destroy());
      // Closing either side closes the other. A graceful close flushes pending data first.
      client.once("close", () => {
        if (client.readableEnded) backend.unpipe(client).resume();
        else backend.destroy();
      });
      backend.once("close", () => {
        pairs.delete(client);
        client.destroy();
      });
      if (client.destroyed) return void backend.destroy();
      return relay(client, backend, port);
    }
    client.destroy();
  };
  const server = createServer((client) => void accept(client));
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  return {
    port: (server.address() as AddressInfo).port,
    open() {
      const counts = new Map(ports.map((port) => [port, 0]));
      for (const { port } of pairs.values()) counts.set(port, (counts.get(port) ?? 0) + 1);
      return counts;
    },
    connections: () => pairs.size,
    said: () => said,
    forget: () => void (said = { connections: 0, long: 0 }),
    cut(share) {
      for (const client of pairs.keys()) if (chance() < share) client.destroy();
    },
    hangUp() {
      for (const [client, { backend }] of pairs) {
        backend.unpipe(client).resume();
        client.end();
      }
    },
    refuse: (on) => void (refusing = on),
    async stop() {
      for (const client of pairs.keys()) client.destroy();
      server.close();
      await once(server, "close");
    },
  };
}

const isConnected = (socket: Socket): Promise<boolean> =>
  new Promise((resolve) => {
    socket.once("connect", () => resolve(true));
    socket.once("error", () => resolve(false));
  });
