import { once } from "node:events";
import { createServer, type IncomingMessage, type RequestListener, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { afterEach, expect, test } from "vitest";
import { createAuthorizedApi } from "./authorized.ts";
import { answered, ApiProblem, NoAnswer, type Api } from "./client.ts";

const servers: Server[] = [];
afterEach(async () => {
  await Promise.all(servers.splice(0).map((server) => (server.closeAllConnections(), once(server.close(), "close"))));
});

async function serve(listener: RequestListener) {
  const seen: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    seen.push(request);
    request.resume();
    listener(request, response);
  });
  servers.push(server);
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { seen, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

const pauses: number[] = [];
const apiOf = (server: string, timeoutMs = 60_000): Api => {
  pauses.length = 0;
  return createAuthorizedApi({ server, token: "planted-token", timeoutMs, pause: async (ms) => void pauses.push(ms) });
};
const ME = { principal: "ana", role: "viewer", via: "token", now: "2026-11-29T02:14:07Z" };
const PROBLEM = {
  type: "urn:myriarch:error:conflict",
  title: "Conflict",
  status: 409,
  code: "control_refused",
  detail: "ended",
  instance: "/x",
  requestId: "r",
};
const json = (body: unknown, status = 200, type = "application/json"): RequestListener => {
  return (_, response) => response.writeHead(status, { "content-type": type }).end(JSON.stringify(body));
};
const me = (api: Api) => answered(api.GET("/api/v1/me"));
const pause = (api: Api, key?: string) =>
  answered(
    api.POST("/api/v1/rollouts/{fleet}/{n}/{control}", {
      params: {
        path: { fleet: "demo", n: 1, control: "pause" },
        ...(key !== undefined && { header: { "idempotency-key": key } }),
      },
      body: { reason: "x" },
    }),
  );

test("a read returns the response data, and sends the token but no Idempotency-Key", async () => {
  const { seen, url } = await serve(json(ME));
  expect(await me(apiOf(url))).toEqual(ME);
  expect(seen[0]?.headers).toMatchObject({ authorization: "Bearer planted-token" });
  expect(seen[0]?.headers).not.toHaveProperty("idempotency-key");
});

test("a write sends the caller's Idempotency-Key, or a new one", async () => {
  const { seen, url } = await serve(json({ changed: true, state: "paused", message: "" }));
  const api = apiOf(url);
  await pause(api, "mine");
  await pause(api);
  await pause(api);
  const [first, second, third] = seen.map(({ headers }) => headers["idempotency-key"]);
  expect(first).toBe("mine");
  expect(second).toMatch(/^[0-9a-f-]{36}$/);
  expect(third).not.toBe(second);
});

test("a refused request throws ApiProblem, and is never retried", async () => {
  const { seen, url } = await serve(json(PROBLEM, 409, "application/problem+json"));
  const refused = await pause(apiOf(url), "mine").catch((error: unknown) => error);
  expect(refused).toBeInstanceOf(ApiProblem);
  expect((refused as ApiProblem).problem).toEqual(PROBLEM);
  expect(seen).toHaveLength(1);
});

test.each([
  ["a read is retried", 503, () => me, 4],
  ["a write is not retried, because the server may be processing it", 503, () => pause, 1],
])("after a 503, %s", async (_, status, call, times) => {
  const { seen, url } = await serve((request, response) => response.writeHead(status).end("<html>"));
  await expect(call()(apiOf(url))).rejects.toThrow(NoAnswer);
  expect(seen).toHaveLength(times);
});

test("reading succeeds when the server is back by the third try", async () => {
  const { seen, url } = await serve((request, response) =>
    seen.length < 3 ? void request.socket.destroy() : json(ME)(request, response),
  );
  expect(await me(apiOf(url))).toEqual(ME);
  expect(pauses).toEqual([200, 400]);
});

test("after a broken connection, a write is retried with its body only if the caller gave a key", async () => {
  const bodies: string[] = [];
  const { seen, url } = await serve((request, response) => {
    request.on("data", (part: Buffer) => void bodies.push(part.toString()));
    request.on("end", () =>
      seen.length < 2
        ? void request.socket.destroy()
        : json({ changed: true, state: "paused", message: "" })(request, response),
    );
  });
  await pause(apiOf(url), "mine");
  expect(bodies).toEqual(['{"reason":"x"}', '{"reason":"x"}']);
  expect(new Set(seen.map(({ headers }) => headers["idempotency-key"]))).toEqual(new Set(["mine"]));
  seen.length = 0;
  await expect(pause(apiOf(url))).rejects.toThrow(NoAnswer);
  expect(seen).toHaveLength(1);
});

test("a refused connection is retried even for a write, and the error says what to do", async () => {
  const { url } = await serve(json({}));
  const [server] = servers.splice(0);
  await once((server as Server).close(), "close");
  await expect(pause(apiOf(url))).rejects.toMatchObject({
    name: "NoAnswer",
    message: expect.stringContaining(url) as string,
    cause: { cause: { code: "ECONNREFUSED" } },
  });
  expect(pauses).toEqual([200, 400, 800]);
});

test("a request that times out is not retried", async () => {
  const { seen, url } = await serve(() => undefined);
  await expect(me(apiOf(url, 50))).rejects.toMatchObject({
    message: expect.stringContaining("0.05 s") as string,
    cause: { name: "TimeoutError" },
  });
  // On a busy machine, even the first request may time out before it arrives.
  expect([pauses, seen.slice(1)]).toEqual([[], []]);
});

test.each<[string, RequestListener, RegExp]>([
  ["a page of a proxy", (_, response) => response.end("<html>"), /not JSON/],
  ["an error of a proxy", (_, response) => response.writeHead(404).end("<html>"), /HTTP 404/],
  ["a JSON error that is not a problem document", json({ error: "no" }, 400), /HTTP 400/],
])("%s is rejected as not an API response", async (_, listener, says) => {
  const { url } = await serve(listener);
  await expect(me(apiOf(url))).rejects.toThrow(says);
});

test("a redirect is not followed, so the token reaches no other server", async () => {
  const other = await serve(json(ME));
  const { url } = await serve((_, response) => response.writeHead(302, { location: other.url }).end());
  await expect(me(apiOf(url))).rejects.toThrow(NoAnswer);
  expect(other.seen).toEqual([]);
});

test("an error never contains the token", async () => {
  const { url } = await serve((request) => void request.socket.destroy());
  const error = await me(apiOf(url)).then(
    () => undefined,
    (it: Error) => it,
  );
  expect(error).toBeInstanceOf(NoAnswer);
  expect(`${error?.stack} ${JSON.stringify(error)}`).not.toContain("planted-token");
});
