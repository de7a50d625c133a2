/** Calls every operation anonymously and with each role, and compares with the table in docs/reference/access.md. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  ACCESS,
  CALLER_ROLES,
  CALLS,
  mayCall,
  type ApiCall,
  type CallerRole,
} from "../../../src/domain/access/access.ts";
import type { TestApi } from "../../support/worlds/api.ts";
import { createWholeApi } from "../../support/worlds/whole-api.ts";

let api: TestApi;
let base: string;
beforeAll(async () => {
  api = await createWholeApi();
  base = await api.app.listen({ host: "127.0.0.1", port: 0 });
});
afterAll(() => api.close());

/** Path parameters that match no object, so an authorized caller gets a 404 or a validation error. */
const VALUES: Record<string, string> = {
  uid: "0190a000-0000-7000-8000-0000000000ff",
  id: "0190a000-0000-7000-8000-0000000000ff",
  n: "1",
  control: "pause",
  kind: "api",
  host: "none",
};
const addressOf = (call: ApiCall): { method: string; url: string } => {
  const [method = "", path = ""] = call.split(" ");
  return { method, url: `${base}/api/v1${path.replaceAll(/\{(\w+)\}/g, (_, name: string) => VALUES[name] ?? "none")}` };
};
async function ask(call: ApiCall, caller: CallerRole): Promise<{ status: number; code: string | null }> {
  const { method, url } = addressOf(call);
  const stop = new AbortController();
  const answer = await fetch(url, { method, headers: caller === "nobody" ? {} : api.as[caller], signal: stop.signal });
  const isStream = answer.headers.get("content-type")?.startsWith("text/event-stream") === true;
  const body = isStream || method === "HEAD" || answer.status === 204 ? "" : await answer.text();
  stop.abort();
  const code = answer.status >= 400 && body !== "" ? (JSON.parse(body) as { code: string }).code : null;
  return { status: answer.status, code };
}
const refusals = async (): Promise<number> =>
  Number((await api.database.pool.query("select count(*) as n from audit where outcome = 'refused'")).rows[0]?.n);
const describedCalls = async (): Promise<string[]> => {
  const { paths } = (await api.app.inject("/api/v1/openapi.json")).json<{ paths: Record<string, object> }>();
  return Object.entries(paths).flatMap(([path, operations]) =>
    path.startsWith("/api/v1/")
      ? Object.keys(operations).map((method) => `${method.toUpperCase()} ${path.slice("/api/v1".length)}`)
      : [],
  );
};

describe("the access table", () => {
  it("has exactly one row for each OpenAPI operation", async () => {
    expect((await describedCalls()).toSorted()).toEqual(CALLS.toSorted());
  });
  it("covers every API route, documented or not [P6]", async () => {
    const known = new Set(CALLS.map((call) => call.replaceAll(/\{(\w+)\}/g, ":$1")));
    const missing = api.app.routesSeen
      .filter(({ method, url }) => url.startsWith("/api/v1/") && method !== "HEAD" && method !== "OPTIONS")
      .map(({ method, url }) => `${method} ${url.slice("/api/v1".length)}`)
      .filter((call) => !known.has(call));
    expect(missing).toEqual(["GET /openapi.json"]);
  });
});

describe.each(CALLS)("the route %s", (call) => {
  it.each(CALLER_ROLES)("allows or refuses a call by %s as the access table specifies [G10][P6]", async (caller) => {
    const before = await refusals();
    const { status, code } = await ask(call, caller);
    const noted = (await refusals()) - before;
    // This test has no Git repository, so `sync_failed` is expected.
    if (code !== "sync_failed") expect(status, `${status} ${code}`).toBeLessThan(500);
    // An upload has too many chunks to audit. A preview, a snippet and one's own session change nothing.
    const isChange = !/^(GET|HEAD) |\/uploads\/\{id\}\/\{file\}|preview|watch-snippet|session$|webhook/.test(call);
    if (caller !== "nobody" && isChange) expect(noted).toBe(status >= 400 ? 1 : 0);
    if (ACCESS[call] === "own") expect([401, 403, 404]).toContain(status);
    else if (mayCall(caller, call)) expect([401, 403], `${status} ${code}`).not.toContain(status);
    else
      expect({ status, code }).toEqual(
        caller === "nobody" ? { status: 401, code: "unauthenticated" } : { status: 403, code: "forbidden" },
      );
  });
});

describe("the audit log afterwards", () => {
  it("records each role denial with its principal and action [G10]", async () => {
    const { rows } = await api.database.pool.query<{ principal: string; action: string }>(
      "select principal, action from audit where outcome = 'refused' and code = 'forbidden'",
    );
    const seen = new Set(rows.map(({ principal, action }) => `${principal} ${action}`));
    const refused = CALLS.flatMap((call) =>
      CALLER_ROLES.filter((caller) => caller !== "nobody" && ACCESS[call] !== "own" && !mayCall(caller, call)).map(
        (caller) => `${caller}-owner ${call.replace(" ", " /api/v1").replaceAll(/\{(\w+)\}/g, ":$1")}`,
      ),
    );
    expect(refused.length).toBeGreaterThan(50);
    expect(refused.filter((it) => !seen.has(it))).toEqual([]);
  });
});
