import { once } from "node:events";
import { connect, createServer, type AddressInfo } from "node:net";
import { expect, it } from "vitest";
import { portUseOf, readSockets } from "./port-use.ts";

it.runIf(process.platform === "linux")("finds the senders of each port, also one that has just left", async (test) => {
  const listen = async () => {
    const server = createServer((socket) => socket.resume()).listen(0, "127.0.0.1");
    test.onTestFinished(() => void server.close());
    await once(server, "listening");
    return (server.address() as AddressInfo).port;
  };
  const [metrics, busy, visited] = [await listen(), await listen(), await listen()];
  const [staying, leaving] = [connect(busy, "127.0.0.1"), connect(visited, "127.0.0.1")];
  test.onTestFinished(() => void staying.destroy());
  await Promise.all([once(staying, "connect"), once(leaving.end(), "close")]);
  const ports = portUseOf(process.pid, (own) => readSockets(process.pid, own), metrics) ?? [];
  expect([metrics, busy, visited].map((port) => ports.find((it) => it.port === port))).toMatchObject([
    undefined,
    { isLoopback: true, local: expect.toSatisfy((count) => count > 0), remote: 0 },
    { isLoopback: true, local: expect.toSatisfy((count) => count > 0), remote: 0 },
  ]);
  expect(portUseOf(process.pid, () => [], metrics)).toBeUndefined();
});
