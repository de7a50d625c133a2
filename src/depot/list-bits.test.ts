import { rm } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import {
  bytesOf,
  configOf,
  createTestNode,
  digest,
  osError,
  OURS,
  stream,
  type Fault,
  type TestNode,
} from "../../test/support/worlds/depot.ts";
import { createDepotClient, type DepotClient } from "./client.ts";
import { buildControlServer } from "./http/control-server.ts";
import { PATIENT } from "../../test/support/processes/depot-process.ts";

const CONTENTS = ["a", "b", "c"].map((text) => bytesOf(text));
const CONFIG = configOf(1, CONTENTS);
const token = "control-token-of-the-test";
let it: TestNode;
let client: DepotClient;
let control: ReturnType<typeof buildControlServer>;
beforeEach(async () => {
  it = await createTestNode();
  control = buildControlServer(it.node, { token, log: () => undefined });
  const controlUrl = await control.listen({ host: "127.0.0.1", port: 0 });
  client = createDepotClient(
    { controlUrl, readUrl: controlUrl },
    { tokens: { control: token, read: token }, ...PATIENT },
  );
  await client.putConfig(CONFIG, []);
});
afterEach(async () => {
  await client.close();
  await control.close();
  await it.remove();
});
const code = (work: Promise<unknown>) =>
  work.then(
    () => "none",
    ({ code: is }: { code: string }) => is,
  );

test("the bitmap reports whether each artifact is on no disk, some disks or all disks", async () => {
  const [a = "", b = ""] = CONFIG.artifacts;
  for (const sha256 of [a, b]) {
    const bytes = CONTENTS.find((content) => digest(content) === sha256) ?? Buffer.alloc(0);
    await client.put(sha256, { epoch: OURS, generation: 1 }, bytes.length, stream(bytes));
  }
  await rm(join(it.folders[1] ?? "", "artifacts", b));
  expect(await client.listOf(CONFIG.artifacts)).toMatchObject({ generation: 1, copies: ["all", "some", "none"] });
});

test("a failed disk is ignored: an artifact on all other disks counts as complete", async () => {
  let breaks = false;
  const fault: Fault = (_, path) => {
    if (breaks && path.includes(join("/", "2", "/"))) throw osError("EIO");
  };
  const three = await createTestNode({ disks: 3, fault });
  const server = buildControlServer(three.node, { token, log: () => undefined });
  const controlUrl = await server.listen({ host: "127.0.0.1", port: 0 });
  const other = createDepotClient(
    { controlUrl, readUrl: controlUrl },
    { tokens: { control: token, read: token }, ...PATIENT },
  );
  await other.putConfig(CONFIG, []);
  breaks = true;
  const [first = "", second = ""] = CONFIG.artifacts;
  for (const sha256 of [first, second]) {
    const bytes = CONTENTS.find((content) => digest(content) === sha256) ?? Buffer.alloc(0);
    await other.put(sha256, { epoch: OURS, generation: 1 }, bytes.length, stream(bytes));
  }
  await rm(join(three.folders[1] ?? "", "artifacts", second));
  const { copies, disks } = await other.listOf(CONFIG.artifacts);
  expect(disks.filter(({ state }) => state === "ok")).toHaveLength(2);
  expect(copies).toEqual(["all", "some", "none"]);
  await other.close();
  await server.close();
  await three.remove();
});

test("a request for the bitmap of a different artifact set is refused as stale", async () => {
  expect(await code(client.listOf(CONFIG.artifacts.slice(1)))).toBe("depot_set");
  await client.putConfig(configOf(2, CONTENTS.slice(1)), []);
  expect(await code(client.listOf(CONFIG.artifacts))).toBe("depot_set");
});

test.each(["format=bitmap", "format=bitmap&digest=no", "format=other"])(
  "the query ?%s is rejected as invalid_request",
  async (query) => {
    const answer = await control.inject({ url: `/artifacts?${query}`, headers: { authorization: `Bearer ${token}` } });
    expect([answer.statusCode, answer.json<{ code: string }>().code]).toEqual([400, "invalid_request"]);
  },
);
