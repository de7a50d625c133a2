import Fastify from "fastify";
import { expect, test, vi } from "vitest";
import { preferPauses } from "./prefer-pauses.ts";

test.each([
  ["/rollouts/edge/1/pause", 1],
  ["/freezes", 1],
  ["/freezes/lift", 0],
  ["/rollouts/edge/1/resume", 0],
  ["/rollouts/edge/1/abort", 0],
  ["/rollouts/edge/1/rollback", 0],
])("POST %s suspends the agents' traffic %i times", async (url, times) => {
  const suspend = vi.fn<() => () => void>(() => () => undefined);
  const api = Fastify();
  preferPauses(api, { suspend, resumed: () => undefined });
  for (const route of ["/rollouts/:fleet/:n/:control", "/freezes", "/freezes/lift"]) api.post(route, () => "");
  const { statusCode } = await api.inject({ method: "POST", url });
  expect([statusCode, suspend.mock.calls.length]).toEqual([200, times]);
});
