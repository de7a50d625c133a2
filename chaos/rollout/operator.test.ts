import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { post } from "./operator.ts";

test.each([
  ["idempotency_in_progress", "taken", 2],
  ["control_conflict", "refused", 1],
])("after a 409 with code %s, a request is %s", async (code, outcome, requests) => {
  const keys: unknown[] = [];
  const server = createServer((request, response) => {
    const isFirst = keys.push(request.headers["idempotency-key"]) === 1;
    response.writeHead(isFirst ? 409 : 200).end(JSON.stringify(isFirst ? { code } : {}));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const stage = { api: { url }, credentials: { adminToken: "token" } } as Parameters<typeof post>[0];

  expect(await post(stage, "freezes/lift", {}, new AbortController().signal)).toMatchObject({ outcome });
  expect([keys.length, new Set(keys).size]).toEqual([requests, 1]);
});
