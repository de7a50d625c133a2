import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { once, type EventEmitter } from "node:events";
import { createServer } from "node:net";

/** This range is below the ports that the embedded services choose, and below the system's ephemeral ports. */
const [FIRST, LAST] = [12_000, 20_000];

const isListening = (socket: EventEmitter): Promise<boolean> =>
  once(socket, "listening").then(
    () => true,
    () => false,
  );

/**
 * Returns a free TCP port that no other test process gets, even while its server restarts. The UDP port of the same
 * number serves as the lock, and stays bound until this process exits.
 */
export async function lowPort(): Promise<number> {
  for (;;) {
    const port = randomInt(FIRST, LAST);
    const claim = createSocket("udp4").unref();
    if (await isListening(claim.bind({ port, address: "127.0.0.1", exclusive: true }))) {
      const server = createServer().listen(port, "127.0.0.1");
      if (await isListening(server)) {
        await once(server.close(), "close");
        return port;
      }
    }
    claim.close();
  }
}
