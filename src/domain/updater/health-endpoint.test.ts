import { expect, it } from "vitest";
import { healthUrlOf } from "./health-endpoint.ts";

const CONFIGURED = "http://127.0.0.1:13133/";
const urlOf = (extensions: object, enabled = Object.keys(extensions)) =>
  healthUrlOf({ extensions, service: { extensions: enabled } }, { IP: "127.0.0.9" }, CONFIGURED);

it.each([
  [null, "http://localhost:13133/"],
  [{ endpoint: "0.0.0.0:13200", path: "/health/status" }, "http://127.0.0.1:13200/health/status"],
  [{ endpoint: ":13200" }, "http://127.0.0.1:13200/"],
  [{ endpoint: "[::1]:13200" }, "http://[::1]:13200/"],
  [{ endpoint: "${env:IP}:${env:PORT:-13201}" }, "http://127.0.0.9:13201/"],
  [{ endpoint: "localhost:1", tls: { cert_file: "c" } }, "https://localhost:1/"],
  [{ http: { endpoint: "localhost:2" } }, "http://localhost:2/status"],
  [{ endpoint: "${file:/endpoint}" }, CONFIGURED],
  [{ endpoint: "localhost:99999" }, CONFIGURED],
  [{ endpoint: "localhost:1", path: "@example.com" }, CONFIGURED],
])("health_check %j answers at %s", (settings, url) => {
  expect(urlOf({ health_check: settings })).toBe(url);
});

it("only enabled health extensions count, and the one on the configured port is preferred", () => {
  const two = { "health_check/lb": { endpoint: "localhost:1" }, health_check: { path: "/ok" } };
  expect(urlOf(two)).toBe("http://localhost:13133/ok");
  expect(urlOf(two, ["health_check/lb"])).toBe("http://localhost:1/");
  expect([urlOf(two, []), healthUrlOf(undefined, {}, CONFIGURED)]).toEqual([CONFIGURED, CONFIGURED]);
});
