import { expect, expectTypeOf, test } from "vitest";
import * as server from "../temporal/messages.ts";
import type { View } from "../workflows/legacy/state.ts";
import * as rest from "./index.ts";
import * as temporal from "./temporal.ts";

test("the SDK's entry points export only the public names", () => {
  expect(Object.keys(rest).toSorted()).toEqual(["ApiProblem", "NoAnswer", "createClient", "unwrap"]);
  expect(Object.keys(temporal).toSorted()).toEqual(["progress", "signals", "updates", "workflowIds"]);
});

test("the Temporal definitions are the server's, except for promote, which needs the API", () => {
  expect(temporal.signals).toEqual({ ...server.controlSignals, promote: undefined });
  expect(temporal.updates).toEqual({ ...server.controlUpdates, promote: undefined });
  expect(temporal.progress).toEqual(server.progress);
  expect(temporal.workflowIds.rollout("edge", 3)).toBe(server.WORKFLOW_IDS.rollout("edge", 3));
  expect(temporal.workflowIds.catchUp("edge")).toBe(server.WORKFLOW_IDS.catchUp("edge"));
  expectTypeOf<View>().toExtend<temporal.Progress>();
  expectTypeOf<server.ControlAnswer>().toExtend<temporal.ControlResult>();
  expectTypeOf<temporal.ControlRequest>().toExtend<server.ControlRequest>();
});

test.each([
  ["fleet.example.com:443", "planted", /^server /],
  ["", "planted", /^server /],
  ["https://fleet.example.com", "", /^token /],
  ["https://fleet.example.com", "planted\nline", /^token (?!.*planted)/],
])("refuses the server %j with the token %j", (url, token, message) => {
  expect(() => rest.createClient({ server: url, token })).toThrow(message);
});

test("an API error keeps its code, even one that this release does not know", async () => {
  const problem = { type: "", title: "", status: 409, code: "newer", detail: "", instance: "", requestId: "" };
  const fetch = async (): Promise<Response> => Response.json(problem, { status: 409 });
  const client = rest.createClient({ server: "https://fleet.example.com", token: "t", fetch });
  await expect(rest.unwrap(client.GET("/api/v1/fleets"))).rejects.toMatchObject({ code: "newer", problem });
});

test("events have their public names, and pings are hidden", async () => {
  const stream = 'event: ping\ndata: {}\n\nevent: change\ndata: {"topic":"gitops"}\n\nevent: reset\ndata: {}\n\n';
  const client = rest.createClient({
    server: "https://fleet.example.com/",
    token: "t\n",
    fetch: async () => new Response(stream),
  });
  const seen: rest.ServerEvent[] = [];
  for await (const event of client.events()) if (seen.push(event) === 4) break;
  expect(seen).toMatchObject([
    { type: "connected" },
    { type: "change", topic: "gitops" },
    { type: "reset" },
    { type: "disconnected" },
  ]);
});
