import { expect, test } from "vitest";
import { planProxy } from "./plan-proxy.ts";

const SERVER = "wss://fleet.test/v1/opamp";
const SAVED = "HTTPS_PROXY='http://old:1'\n";

test("the proxy that reaches the server is saved, one quoted line per variable", () => {
  const own = { https_proxy: "http://ana:it's$x@proxy:3128", NO_PROXY: "a.test\nb.test", TOKEN: "other" };
  expect(planProxy(SERVER, own, undefined)).toEqual({
    content: "HTTPS_PROXY='http://ana:it%27s$x@proxy:3128'\nNO_PROXY='a.test b.test'\n",
    env: { HTTPS_PROXY: "http://ana:it%27s$x@proxy:3128", NO_PROXY: "a.test b.test" },
  });
});

test.each([
  [{}, undefined, {}, false],
  [{}, SAVED, { HTTPS_PROXY: "http://old:1" }, false],
  [{ HTTPS_PROXY: "new:2" }, SAVED, { HTTPS_PROXY: "new:2" }, true],
  [{ HTTPS_PROXY: "new:2", NO_PROXY: "fleet.test" }, undefined, {}, false],
  [{ HTTPS_PROXY: "new:2", NO_PROXY: "fleet.test" }, SAVED, { HTTPS_PROXY: "new:2", NO_PROXY: "fleet.test" }, true],
])("with the environment %j and the saved file %j, the service gets %j", (own, saved, env, isWritten) => {
  const plan = planProxy(SERVER, own, saved);
  expect([plan.env, plan.content !== undefined]).toEqual([env, isWritten]);
});
