/** Headers that every response must have, and rate limits. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { LIMITS } from "../../../src/api/auth/auth.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";

let api: TestApi;
beforeAll(async () => {
  api = await createTestApi();
});
afterAll(() => api.close());
beforeEach(() => {
  api.clock.now = new Date(api.clock.now.getTime() + 61_000);
});

const ANSWERS = [
  ["the page", "GET", "/", 200],
  ["an unknown page", "GET", "/no-such-page", 404],
  ["a malformed URL", "GET", "/%ZZ", 400],
  ["health", "GET", "/healthz", 200],
  ["the OpenAPI document", "GET", "/api/v1/openapi.json", 200],
  ["the API, without a credential", "GET", "/api/v1/agents", 401],
  ["the API", "GET", "/api/v1/me", 200],
  ["the API, without the role", "GET", "/api/v1/tokens/api", 403],
  ["an unknown API route", "GET", "/api/v1/no-such", 404],
  ["an invalid API request", "POST", "/api/v1/rollouts/demo/x/pause", 400],
  ["sign-in", "GET", "/login/oidc", 404],
  ["an unsupported method", "TRACE", "/api/v1/me", 404],
] as const;
describe.each(ANSWERS)("the response for %s", (_what, method, url, status) => {
  it("forbids framing, inline scripts, referrers and content sniffing", async () => {
    const open = status === 401 || !url.startsWith("/api/v1");
    const answer = await api.app.inject({
      method: method as "GET",
      url,
      ...(!open && { headers: status === 400 ? api.as.operator : api.as.viewer }),
    });
    expect(answer.statusCode).toBe(status);
    expect(answer.headers["x-request-id"]).toMatch(/^[0-9a-f-]{36}$/);
    if (status >= 400) expect(answer.json()).toMatchObject({ status, requestId: answer.headers["x-request-id"] });
    if (url === "/%ZZ") return;
    expect(answer.headers).toMatchObject({
      "content-security-policy": expect.stringContaining("default-src 'none'"),
      "x-content-type-options": "nosniff",
      "x-frame-options": "DENY",
      "referrer-policy": "no-referrer",
      "cross-origin-opener-policy": "same-origin",
      "cross-origin-resource-policy": "same-origin",
      "permissions-policy": expect.stringContaining("camera=()"),
    });
    expect(String(answer.headers["content-security-policy"])).not.toContain("unsafe");
    expect(answer.headers["access-control-allow-origin"]).toBeUndefined();
    expect(answer.headers["x-powered-by"] ?? answer.headers["server"]).toBeUndefined();
    expect(answer.headers["strict-transport-security"]).toBeUndefined();
    if (url.startsWith("/api/")) expect(answer.headers["cache-control"]).toMatch(/^(no-store|no-cache)$/);
  });
});

describe("a server that browsers reach by https", () => {
  it("sends Strict-Transport-Security", async () => {
    const secure = await createTestApi({ publicUrl: "https://fleet.example.com" });
    try {
      for (const url of ["/", "/api/v1/agents"])
        expect((await secure.app.inject(url)).headers["strict-transport-security"]).toBe("max-age=31536000");
    } finally {
      await secure.close();
    }
  });
});

describe("an event stream", () => {
  it("has the security headers too", async () => {
    const base = await api.app.listen({ host: "127.0.0.1", port: 0 });
    const stop = new AbortController();
    const answer = await fetch(`${base}/api/v1/events`, { headers: api.as.viewer, signal: stop.signal });
    expect(answer.headers.get("content-security-policy")).toContain("default-src 'none'");
    expect(answer.headers.get("x-content-type-options")).toBe("nosniff");
    expect(answer.headers.get("cache-control")).toBe("no-store");
    stop.abort();
  });
});

describe("the rate limit", () => {
  // A low limit, so that a slow machine reaches it within the one-minute window.
  const MANY = 20;
  let limited: TestApi;
  beforeAll(async () => {
    limited = await createTestApi({ limits: { ...LIMITS, changesPerMinute: MANY } });
  });
  afterAll(() => limited.close());

  it("applies per principal, and exempts reads, pause, abort and freeze [P7]", async () => {
    const call = (method: "POST" | "GET", url: string, role: "viewer" | "operator" | "admin") =>
      limited.app.inject({ method, url, headers: limited.as[role] });
    for (let n = 0; n < MANY; n++) expect((await call("POST", "/api/v1/no-such", "operator")).statusCode).toBe(404);
    const last = await call("POST", "/api/v1/no-such", "operator");
    expect(last.json()).toMatchObject({ status: 429, code: "rate_limited" });
    expect(Number(last.headers["retry-after"])).toBeGreaterThan(0);
    expect((await call("POST", "/api/v1/rollouts/demo/1/approve", "operator")).statusCode).toBe(429);
    expect((await call("POST", "/api/v1/rollouts/demo/1/pause", "operator")).statusCode).toBe(200);
    expect((await call("POST", "/api/v1/rollouts/demo/1/abort", "operator")).statusCode).toBe(200);
    const freeze = { headers: limited.as.operator, payload: { reason: "incident" } };
    expect((await limited.app.inject({ method: "POST", url: "/api/v1/freezes", ...freeze })).statusCode).toBe(200);
    expect((await call("POST", "/api/v1/freezes/lift", "operator")).statusCode).toBe(429);
    expect((await call("GET", "/api/v1/me", "operator")).statusCode).toBe(200);
    // A pause request from a user without the role is not exempt: it counts toward the limit.
    for (let n = 0; n < MANY; n++) await call("POST", "/api/v1/rollouts/demo/1/pause", "viewer");
    expect((await call("POST", "/api/v1/rollouts/demo/1/pause", "viewer")).statusCode).toBe(429);
    expect((await call("POST", "/api/v1/rollouts/demo/1/approve", "admin")).statusCode).toBe(200);
  });

  it("allows 6,000 reads and 600 changes a minute", () => {
    expect(LIMITS).toEqual({ readsPerMinute: 6_000, changesPerMinute: 600 });
  });
});
