/** No configuration can delete a pinned artifact by mistake. */
import { readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import {
  bytesOf,
  configOf,
  createTestNode,
  digest,
  fence,
  osError,
  OURS,
  stream,
} from "../../test/support/worlds/depot.ts";
import type { TestNode } from "../../test/support/worlds/depot.ts";
import { isFailure } from "../domain/errors.ts";
import { setDigest } from "./wire.ts";

const A = bytesOf("a");
const B = bytesOf("b");
const [a, b] = [digest(A), digest(B)];

const nodes: TestNode[] = [];
afterEach(async () => {
  for (const node of nodes.splice(0)) await node.remove();
});
/** A node at generation 5 that stores both artifacts, with `a` pinned. */
async function given(options: Parameters<typeof createTestNode>[0] = {}): Promise<TestNode> {
  const it = await createTestNode(options);
  nodes.push(it);
  await it.node.putConfig({ ...configOf(5, [A, B]), held: [a] }, []);
  for (const bytes of [A, B]) await it.node.put(digest(bytes), fence(5), bytes.length, stream(bytes));
  return it;
}
const refusal = async (work: Promise<unknown>): Promise<unknown> => {
  const error = await work.then(
    () => "taken",
    (cause: unknown) => cause,
  );
  return isFailure(error) ? [error.code, error.detail] : error;
};
const HELD = ["depot_held", { digests: a, count: 1 }];
const stays = async (it: TestNode): Promise<void> => {
  await it.node.reconcile();
  expect(await it.walk()).toEqual(expect.arrayContaining([`0/artifacts/${a}`]));
};

test("a configuration that drops a pinned artifact is refused with its name, and deletes nothing [D15]", async () => {
  const it = await given();
  expect(await refusal(it.node.putConfig(configOf(6, [B]), []))).toEqual(HELD);
  expect(await refusal(it.node.putConfig({ ...configOf(6, [B]), held: [b] }, []))).toEqual(HELD);
  expect(it.node.config()).toMatchObject({ generation: 5, held: [a] });
  await stays(it);
});

test("an artifact can be dropped once an earlier configuration unpinned it, or it is released by name", async () => {
  const it = await given();
  await it.node.putConfig({ ...configOf(6, [A, B]), held: [b] }, []);
  await it.node.putConfig(configOf(7, [B]), []);
  expect(await refusal(it.node.putConfig(configOf(8, [A]), []))).toEqual(["depot_held", { digests: b, count: 1 }]);
  await it.node.putConfig({ ...configOf(8, [A]), released: [b] }, []);
  await it.node.reconcile();
  expect((await it.walk()).filter((name) => name.includes("artifacts"))).toEqual([
    `0/artifacts/${a}`,
    `1/artifacts/${a}`,
  ]);
});

test("within a generation pins are only added, whichever controller comes last", async () => {
  const it = await given();
  await it.node.putConfig({ ...configOf(5, [A, B]), held: [b] }, []);
  expect(it.node.config()?.held).toEqual([a, b].toSorted());
  await it.node.putConfig({ ...configOf(5, [A, B]), held: [] }, []);
  expect(it.node.config()?.held).toEqual([a, b].toSorted());
});

test("a short configuration with different pins requires the full one; one without pins is accepted", async () => {
  const it = await given();
  const short = { epoch: OURS, generation: 5, digest: setDigest([a, b]) };
  expect(await refusal(it.node.confirmConfig({ ...short, heldDigest: setDigest([a]) }, []))).toBe("taken");
  expect(await refusal(it.node.confirmConfig(short, []))).toBe("taken");
  expect(await refusal(it.node.confirmConfig({ ...short, heldDigest: setDigest([a, b]) }, []))).toEqual([
    "depot_config_needed",
    undefined,
  ]);
});

test("pins survive a restart, and a disk that lacks them [D15]", async () => {
  const it = await given();
  await rm(it.folders[0] ?? "", { recursive: true });
  const again = await it.restart();
  expect(await refusal(again.putConfig(configOf(6, [B]), []))).toEqual(HELD);
  await stays(it);
});

test.each([
  ["garbage", (path: string) => writeFile(path, "\0\0")],
  ["gone", (path: string) => rm(path)],
])(
  "the first configuration after a lost one (%s) is also refused if it drops a pinned artifact [D15][D16]",
  async (_, lose) => {
    const it = await given();
    for (const folder of it.folders) await lose(join(folder, "artifact-config.json"));
    const again = await it.restart();
    for (const generation of [6, 7])
      expect(await refusal(again.putConfig(configOf(generation, [B]), []))).toEqual(HELD);
    await stays(it);
    await again.putConfig(configOf(8, [A, B]), []);
    expect(again.config()?.held).toEqual([a]);
  },
);

test("a user can release pins that no controller knows, even while the configuration is lost", async () => {
  const it = await given();
  for (const folder of it.folders) await writeFile(join(folder, "artifact-config.json"), "{");
  const again = await it.restart();
  await again.adopt(OURS, [a]);
  await it.restart();
  expect(await refusal(it.node.putConfig(configOf(6, [B]), []))).toBe("taken");
});

test("a node killed between writing pins and configuration keeps too many pins, never too few", async () => {
  let dying = false;
  const it = await given({
    fault: (operation, path) => {
      if (dying && operation === "create" && path.includes("artifact-config")) throw osError("EIO");
    },
  });
  dying = true;
  expect(await refusal(it.node.putConfig({ ...configOf(6, [A, B]), held: [a, b] }, []))).toMatchObject([
    "depot_io",
    {},
  ]);
  const again = await it.restart();
  expect(again.config()).toMatchObject({ generation: 5 });
  expect(await refusal(again.putConfig(configOf(7, [A]), []))).toMatchObject(["depot_held", { digests: b }]);
  expect(await readdir(join(it.folders[0] ?? "", "trash"))).toEqual([]);
});
