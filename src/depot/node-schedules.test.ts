/**
 * Random schedules of concurrent operations on one node (`test/support/worlds/depot-schedules.ts`), and a fixed one.
 */
import { setTimeout as slowDisk } from "node:timers/promises";
import { expect, test } from "vitest";
import {
  bytesOf,
  configOf,
  createTestNode,
  digest,
  fence,
  stream,
  wrongNames,
  type Fault,
} from "../../test/support/worlds/depot.ts";
import { runSchedules } from "../../test/support/worlds/depot-schedules.ts";
import { seededChoose } from "../domain/depot/plan-replication.ts";

const CONTENTS = ["a", "b"].map((text) => bytesOf(text));
/** `npm run chaos -- depot` runs many more schedules, with other seeds. */
const SCHEDULES = 40;

test(`${SCHEDULES} seeded schedules: listed artifacts stay, the list matches the desired set, generations only rise [R35][R36][R39][R41][D3][D6][D7][D12]`, async () => {
  expect(await runSchedules(1_000, SCHEDULES)).toEqual([]);
}, 120_000);

test.each([517, 915, 1_018, 1_149])("regression schedule %i violates no invariant", async (seed) => {
  expect(await runSchedules(seed, 1)).toEqual([]);
});

test("the schedules detect data loss in a store that checks and unlinks in two steps [D8]", async () => {
  // Only about one seed in fifty causes a loss, and any new file operation in the node changes which seeds do.
  const broken = await runSchedules(1, 300, { unlocked: true, calm: true });
  expect(broken.flatMap((it) => it.broken).join()).toContain("is wanted and LOST");
}, 120_000);

/**
 * The reconciler decides to unlink an artifact at generation 2, and generation 3 desires it again before the unlink
 * happens. Returns what generation 3 listed before and after the unlink.
 */
async function regressionOne(unlocked: boolean): Promise<{ before: string[]; after: string[] }> {
  const [A = Buffer.alloc(0), B = Buffer.alloc(0)] = CONTENTS;
  const taking = Promise.withResolvers<void>();
  const take = Promise.withResolvers<void>();
  const restore = Promise.withResolvers<void>();
  let armed = false;
  const fault: Fault = async (operation, path) => {
    if (armed && operation === "rename" && path.includes("/artifacts/")) {
      taking.resolve();
      await take.promise;
    }
    if (operation === "open" && path.includes("/trash/")) await restore.promise;
  };
  const it = await createTestNode({ disks: 1, unlocked, fault });
  try {
    await it.node.reconcile();
    await it.node.putConfig(configOf(1, [A, B]), []);
    await it.node.put(digest(A), fence(1), A.length, stream(A));
    await it.node.reconcile();
    armed = true;
    await it.node.putConfig(configOf(2, [B]), []);
    await taking.promise;
    const again = it.node.putConfig(configOf(3, [A, B]), []);
    await Promise.race([again, slowDisk(300)]);
    const listed = async (): Promise<string[]> => {
      const { generation, list } = await it.node.list();
      return generation === 3 ? Object.keys(list) : [];
    };
    const before = await listed();
    take.resolve();
    await again;
    await expect.poll(() => it.walk()).toContain(`0/trash/${digest(A)}`);
    const after = await listed();
    restore.resolve();
    await it.node.reconcile();
    expect(await listed()).toEqual([digest(A)]);
    return { before, after };
  } finally {
    take.resolve();
    restore.resolve();
    await it.remove();
  }
}

test("recheck and unlink are atomic, so a listed artifact stays for its generation [R23][R37][R42][D7][D8]", async () => {
  expect(await regressionOne(false)).toEqual({ before: [], after: [] });
});

test("a store that checks and unlinks in two steps loses a listed artifact within its generation [D8]", async () => {
  expect(await regressionOne(true)).toEqual({ before: [expect.any(String)], after: [] });
});

test("a stored file always matches its digest, whatever is interrupted [R9][D1]", async () => {
  const it = await createTestNode();
  await it.node.putConfig(configOf(1, CONTENTS), []);
  const choose = seededChoose(7);
  const writes = Array.from({ length: 30 }, () => {
    const bytes = CONTENTS[choose(3)] ?? Buffer.alloc(0);
    return it.node.put(
      digest(bytes),
      fence(1),
      undefined,
      stream(choose(3) === 0 ? bytes.subarray(choose(900)) : bytes),
    );
  });
  await Promise.allSettled(writes);
  expect(await wrongNames(it.folders)).toEqual([]);
  await it.remove();
});
