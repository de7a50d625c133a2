/** Simulates a server outage for the hosts of one test. */
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { pipeline } from "node:stream";
import { onTestFinished } from "vitest";

/** Starts a TCP proxy to the server that resets or stalls connections until `end` is called. */
export async function beginOutage(
  kind: "is down" | "hangs",
  serverUrl: string,
): Promise<{ origin: string; end: () => void }> {
  let isOver = false;
  const hanging: Socket[] = [];
  const listener = createServer((socket) => {
    if (isOver) pipeline(socket, connect(Number(new URL(serverUrl).port), "127.0.0.1"), socket, () => undefined);
    else if (kind === "hangs") hanging.push(socket.on("error", () => undefined));
    else socket.resetAndDestroy();
  });
  await once(listener.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void listener.close());
  return {
    origin: `ws://127.0.0.1:${(listener.address() as AddressInfo).port}`,
    end: () => {
      isOver = true;
      for (const socket of hanging) socket.destroy();
    },
  };
}
