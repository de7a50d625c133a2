/** The requests and the output of `myrctl rollback`, against scripted answers. */
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { mentioning } from "../../../../test/support/mentioning.ts";
import { myrctl } from "../../../../test/support/myrctl.ts";
import { PREVIEW } from "../../../../test/support/fakes/rollback-preview.ts";

const ANSWER = { changed: true, state: "rolling_back", message: "by ana: bad", rollout: PREVIEW.rollout };
let folder: string;
let server: Server;
let preview: object | undefined;
let requests: unknown[][];

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "rollback-"));
  await writeFile(join(folder, "token"), "myr_api_test\n");
  server = createServer((request, response) => {
    const isRead = request.method === "GET";
    void (isRead ? Promise.resolve("GET") : json(request)).then((body) => {
      requests.push([request.url?.replace("/api/v1", ""), body]);
      const answer = isRead ? preview : ANSWER;
      return response.writeHead(answer === undefined ? 404 : 200).end(JSON.stringify(answer));
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
});
afterAll(async () => {
  server.close().closeAllConnections();
  await rm(folder, { recursive: true });
});
beforeEach(() => {
  [preview, requests] = [PREVIEW, []];
});

const run = (line: string) =>
  myrctl(["rollback", ...line.split(" ")], {
    MYRIARCH_SERVER: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    MYRIARCH_TOKEN_FILE: join(folder, "token"),
  });

test("a fleet's rollback prints the preview, and is bound to the previewed rollout", async () => {
  const { code, out } = await run("demo --to 0 --reason bad");
  expect(requests).toEqual([
    ["/fleets/demo/rollback?to=0", "GET"],
    ["/fleets/demo/rollback", { reason: "bad", to: 0, rollout: "demo/1" }],
  ]);
  // One host of the preview cannot return.
  expect(code).toBe(1);
  await expect(out).toMatchFileSnapshot("../../golden/rollback.txt");
});

test.each([
  ["demo", "/fleets/demo/rollback"],
  ["demo/1", "/rollouts/demo/1/rollback"],
])("a dry run of %s only reads, and fails if no rollback would start", async (name, path) => {
  const { code, out } = await run(`${name} --dry-run -o json`);
  expect([code, JSON.parse(out), requests]).toEqual([0, PREVIEW, [[path, "GET"]]]);
  preview = { ...PREVIEW, allowed: false, reason: "it is a revert" };
  expect(await run(`${name} --dry-run`)).toMatchObject({ code: 1, out: mentioning("it is a revert") });
});

test.each(["demo", "demo/1"])("rollback %s -o json prints only the server's response", async (name) => {
  expect(JSON.parse((await run(`${name} --reason bad -o json`)).out)).toEqual(ANSWER);
});

test.each(["demo", "demo/1"])("%s is rolled back although the preview fails", async (name) => {
  preview = undefined;
  expect(await run(`${name} --reason bad`)).toMatchObject({ code: 0, out: mentioning("demo/1", "rolling_back") });
  expect(requests.at(-1)?.[1]).toEqual({ reason: "bad" });
});

test.each(["demo", "demo/1 --to 1 --reason bad", "demo --to last --reason bad", "demo/ --reason bad"])(
  "rollback %s is a usage error, and sends no request",
  async (line) => expect([(await run(line)).code, requests]).toEqual([2, []]),
);
