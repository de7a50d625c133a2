import { once } from "node:events";
import { createServer, type RequestListener, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { afterEach, expect, it } from "vitest";
import { scrape } from "./scrape.ts";

let server: Server;
afterEach(() => server.close().closeAllConnections());

it.each<[string, RequestListener, number, object]>([
  ["reads the page", (request, response) => response.end(request.url), 60_000, { text: "/metrics" }],
  [
    "follows no redirect",
    (request, response) => response.writeHead(request.url === "/moved" ? 200 : 302, { location: "/moved" }).end(),
    60_000,
    { unavailable: "unreadable" },
  ],
  ["stops at the size limit", (_, response) => response.write("x".repeat(101)), 60_000, { unavailable: "too_large" }],
  ["gives up on a body that never ends", (_, response) => response.write("x"), 50, { unavailable: "unreachable" }],
  [
    "gives up on a switch of protocols",
    (_, response) => response.writeHead(101, { connection: "upgrade", upgrade: "other" }).flushHeaders(),
    60_000,
    { unavailable: "unreachable" },
  ],
  ["gives up on a silent server", () => undefined, 50, { unavailable: "unreachable" }],
])("a scrape %s", async (_, answer, timeoutMs, scraped) => {
  server = createServer(answer).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  expect(await scrape({ addresses: ["127.0.0.1"], port }, { maxBytes: 100, timeoutMs })).toEqual(scraped);
});

it("a scrape does not blame the collector for the time in which the updater could not run", async () => {
  const timeoutMs = 1_000;
  server = createServer((_, response) => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1.2 * timeoutMs);
    setImmediate(() => response.end("up"));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  expect(await scrape({ addresses: ["127.0.0.1"], port }, { maxBytes: 100, timeoutMs })).toEqual({ text: "up" });
});
