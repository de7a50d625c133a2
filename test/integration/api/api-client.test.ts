/** The generated client against a running server. */
import type { AddressInfo } from "node:net";
import { afterAll, beforeAll, expect, test } from "vitest";
import { createAuthorizedApi } from "../../../src/client/authorized.ts";
import { answered, ApiProblem, everyPage, given, type Api } from "../../../src/client/client.ts";
import { failure } from "../../../src/domain/errors.ts";
import { insertHosts, insertRollout, insertSnapshot } from "../../support/rows/api-rows.ts";
import { createTestApi, type TestApi } from "../../support/worlds/api.ts";

let test_: TestApi;
let server: string;
let api: Api;
beforeAll(async () => {
  test_ = await createTestApi();
  await insertHosts(test_.database.pool);
  await insertSnapshot(test_.database.pool);
  await insertRollout(test_.database.pool);
  await test_.app.listen({ host: "127.0.0.1", port: 0 });
  server = `http://127.0.0.1:${(test_.app.server.address() as AddressInfo).port}`;
  api = createAuthorizedApi({ server, token: test_.tokens.operator });
});
afterAll(async () => test_.close());

const codeOf = (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    () => "answered",
    (error: unknown) => (error instanceof ApiProblem ? [error.problem.status, error.problem.code] : error),
  );

test("reads filtered and paginated lists, and a single rollout", async () => {
  const all = await everyPage(
    (cursor) => answered(api.GET("/api/v1/agents", { params: { query: given({ cursor, limit: 1 }) } })),
    100,
  );
  const some = await answered(api.GET("/api/v1/agents", { params: { query: { host: "edge-1" } } }));
  expect(some.items.map(({ hostName }) => hostName)).toContain("edge-1");
  expect(new Set(all.map(({ uid }) => uid)).size).toBe(all.length);
  expect(all.length).toBeGreaterThan(some.items.length);
  const { fleet, n, controls } = await answered(
    api.GET("/api/v1/rollouts/{fleet}/{n}", { params: { path: { fleet: "demo", n: 1 } } }),
  );
  expect([fleet, n, controls.length]).toEqual(["demo", 1, 6]);
});

test("sends a control with a reason and an idempotency key, and reports the code of a refusal", async () => {
  const pause = (key: string) =>
    answered(
      api.POST("/api/v1/rollouts/{fleet}/{n}/{control}", {
        params: { path: { fleet: "demo", n: 1, control: "pause" }, header: { "idempotency-key": key } },
        body: { reason: "db on fire" },
      }),
    );
  expect(await pause("k-1")).toMatchObject({ changed: true, state: "paused" });
  expect(test_.calls.at(-1)).toMatchObject({
    key: "k-1",
    input: { reason: "db on fire" },
    principal: "operator-owner",
  });
  test_.answerControl(async () => {
    throw failure("not_found", { what: "rollout demo/1" });
  });
  expect(await codeOf(pause("k-2"))).toEqual([404, "not_found"]);
});

test("an invalid token and an insufficient role give problem responses", async () => {
  const me = (token: string) => codeOf(answered(createAuthorizedApi({ server, token }).GET("/api/v1/me")));
  expect(await me("myr_api_wrong")).toEqual([401, "unauthenticated"]);
  const viewer = createAuthorizedApi({ server, token: test_.tokens.viewer });
  const params = { path: { fleet: "demo", n: 1, control: "pause" as const } };
  expect(await codeOf(answered(viewer.POST("/api/v1/rollouts/{fleet}/{n}/{control}", { params, body: {} })))).toEqual([
    403,
    "forbidden",
  ]);
});
