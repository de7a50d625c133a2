import { once } from "node:events";
import { createServer, type RequestListener, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { afterEach, expect, test } from "vitest";
import { ApiProblem } from "./client.ts";
import { followEvents, type StreamNews } from "./events.ts";

const servers: Server[] = [];
afterEach(async () => {
  await Promise.all(servers.splice(0).map((server) => (server.closeAllConnections(), once(server.close(), "close"))));
});
async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  servers.push(server);
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Reads `count` events, or reads until the predicate `count` is true. Returns the events and the retry delays. */
async function take(
  count: number | ((news: StreamNews[]) => boolean),
  server: string,
  more: { silenceMs?: number } = {},
) {
  const stop = new AbortController();
  const [news, waits]: [StreamNews[], number[]] = [[], []];
  const pause = async (ms: number): Promise<void> => void waits.push(ms);
  for await (const one of followEvents({ server, token: "t", signal: stop.signal, pause, ...more })) {
    news.push(one);
    if (typeof count === "number" ? news.length === count : count(news)) break;
  }
  stop.abort();
  return { news, waits };
}
const kinds = (news: readonly StreamNews[]): string[] => news.map(({ kind }) => kind);
const change = (id: string, topic: string): string => `id: ${id}\nevent: change\ndata: {"topic":"${topic}"}\n\n`;

test("resumes from the last event after a server outage", async () => {
  const ids: (string | undefined)[] = [];
  const url = await serve((request, response) => {
    ids.push(request.headers["last-event-id"] as string | undefined);
    response.writeHead(200, { "content-type": "text/event-stream" });
    if (ids.length === 1) {
      response.write('event: ping\ndata: {"at":"2026-11-29T02:14:07Z"}\n\n');
      // Split the event into two chunks, as a network might.
      response.write(change("7-1", "rollout:demo/1").slice(0, 20));
      response.end(change("7-1", "rollout:demo/1").slice(20));
    } else response.write(change("7-2", "rollout:demo/2"));
  });
  const { news } = await take(6, url);
  expect(ids).toEqual([undefined, "7-1"]);
  expect(kinds(news)).toEqual(["live", "ping", "change", "away", "live", "change"]);
  expect([news[1], news[2], news[5]]).toEqual([
    { kind: "ping", at: "2026-11-29T02:14:07Z" },
    { kind: "change", topic: "rollout:demo/1" },
    { kind: "change", topic: "rollout:demo/2" },
  ]);
});

test("backs off up to five seconds while the server stays down", async () => {
  const url = await serve((_, response) => response.writeHead(502).end("<html>"));
  const { news, waits } = await take(6, url);
  expect(waits).toEqual([500, 1_000, 2_000, 4_000, 5_000]);
  expect(news[0]).toMatchObject({ kind: "away", why: expect.stringContaining("HTTP 502") });
});

test("a silent stream is treated as dead", async () => {
  const url = await serve((_, response) => response.writeHead(200).flushHeaders());
  const twiceLive = (news: StreamNews[]) => kinds(news).filter((kind) => kind === "live").length === 2;
  const { news } = await take(twiceLive, url, { silenceMs: 30 });
  // On a busy machine a connection can also time out before it is live.
  expect(kinds(news).join()).toMatch(/^(away,)*live,(away,)+live$/);
});

test("a reset event is passed on to the reader", async () => {
  const url = await serve((_, response) => void response.writeHead(200).write('event: reset\ndata: {"at":"x"}\n\n'));
  expect(kinds((await take(2, url)).news)).toEqual(["live", "reset"]);
});

test("a 401 response throws ApiProblem instead of being retried", async () => {
  const problem = {
    type: "t",
    title: "t",
    status: 401,
    code: "unauthenticated",
    detail: "d",
    instance: "/",
    requestId: "r",
  };
  const url = await serve((_, response) => response.writeHead(401).end(JSON.stringify(problem)));
  await expect(take(1, url)).rejects.toThrow(ApiProblem);
});
