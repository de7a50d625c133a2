/** Cases that a real Prometheus does not produce. test/integration/rollouts/analysis.test.ts has the rest. */
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { mentioning } from "../../../test/support/mentioning.ts";
import type { AnalysisProvider } from "../../domain/config/analysis.ts";
import { createQueryProvider } from "./query-provider.ts";

async function ask(listener: RequestListener, change: Partial<AnalysisProvider> = {}, token = "planted-token") {
  const server = createServer(listener).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const provider: AnalysisProvider = {
    name: "mimir",
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/prometheus`,
    token: { kind: "env", name: "TOKEN" },
    headers: { "X-Scope-OrgID": "edge" },
    tls: {},
    timeoutMs: 60_000,
    ...change,
  };
  return createQueryProvider([provider], {
    secretOf: async () => token,
    readPem: () => Promise.reject(new Error("ENOENT")),
  })("mimir", "up", new AbortController().signal);
}

test("the token and the tenant are sent, and an error that repeats credentials is redacted", async () => {
  const result = await ask(({ url, headers }, response) => {
    const error = `${url} ${String(headers["x-scope-orgid"])} ${headers.authorization} https://ada:hunter2@store.test`;
    response.writeHead(403).end(JSON.stringify({ status: "error", error }));
  });
  expect(result).toEqual({
    problem: expect.stringMatching(/\/prometheus\/api\/v1\/query edge Bearer \*\*\* https:\/\/store/),
  });
});

test("a redirect is not followed", async () => {
  const result = await ask((_, response) => response.writeHead(307, { location: "/elsewhere" }).end());
  expect(result).toEqual({ problem: mentioning("307") });
});

test("an endless response is cut off", async () => {
  const result = await ask((_, response) => {
    const write = (): void => void response.write(Buffer.alloc(1024 ** 2));
    response.on("drain", write);
    write();
  });
  expect(result).toEqual({ problem: mentioning("8 MiB") });
});

test("a provider that never answers times out", async () => {
  expect(await ask(() => undefined, { timeoutMs: 50 })).toEqual({ problem: mentioning("0.05 s") });
});

test("the error for an unusable token or CA file names its source", async () => {
  expect(await ask(() => undefined, {}, "two\nlines")).toEqual({ problem: mentioning("TOKEN") });
  expect(await ask(() => undefined, { tls: { caFile: "/no/ca.pem" } })).toEqual({ problem: mentioning("/no/ca.pem") });
});
