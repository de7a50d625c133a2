import { expect, test } from "vitest";
import type { Api } from "../../client/client.ts";
import { startSample } from "./fetch-sample.ts";

test.each([
  ["names the costs before the sample starts", 200, true],
  ["works with a server that cannot name them", 400, false],
])("the command %s", async (_, status, isNamed) => {
  const said: string[] = [];
  const starts: boolean[] = [];
  const POST = async (_path: string, { body }: { body: { warn?: boolean } }) => {
    if (body.warn !== true) starts.push(said.some((it) => it.includes("tail_sampling")));
    const response = new Response(null, { status: body.warn === true ? status : 200 });
    return response.ok
      ? { response, data: { costs: ["tail_sampling"], retryAfterSeconds: body.warn === true ? 0 : null } }
      : {
          response,
          error: { status, code: "invalid_request", type: "", title: "", instance: "", requestId: "", detail: "" },
        };
  };
  await startSample({ POST } as unknown as Api, "shop", { publicKey: "", seconds: 5 }, (it) => said.push(it));
  expect(starts).toEqual([isNamed]);
});
