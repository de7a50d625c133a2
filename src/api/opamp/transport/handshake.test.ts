import { expect, it } from "vitest";
import { checkHandshake } from "./handshake.ts";

const headers = {
  upgrade: "WebSocket",
  "sec-websocket-key": "dGhlIHNhbXBsZSBub25jZQ==",
  "sec-websocket-version": "13",
};

it("the example of RFC 6455 is accepted", () => {
  expect(checkHandshake({ method: "GET", headers })).toBeUndefined();
});

it.each([
  ["another method", { method: "POST", headers }, 405],
  ["another protocol", { method: "GET", headers: { ...headers, upgrade: "h2c" } }, 400],
  ["no key", { method: "GET", headers: { upgrade: "websocket", "sec-websocket-version": "13" } }, 400],
  ["a short key", { method: "GET", headers: { ...headers, "sec-websocket-key": "abc=" } }, 400],
  ["another version", { method: "GET", headers: { ...headers, "sec-websocket-version": "8" } }, 426],
] as const)("a handshake with %s is rejected with the matching status", (_, request, status) => {
  expect(checkHandshake(request)).toMatchObject({ status });
});
