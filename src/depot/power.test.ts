/**
 * Simulates a process kill or power cut at each file operation of a node. Acknowledged changes must survive, and all
 * others must be atomic.
 */
import { afterEach, describe, expect, test } from "vitest";
import { bytesOf, configOf, createTestNode, digest, fence, readAll, stream } from "../../test/support/worlds/depot.ts";
import type { TestNode } from "../../test/support/worlds/depot.ts";
import { createForgetfulDisks, osError, type ForgetfulDisks } from "../../test/support/fakes/forgetful-disks.ts";
import { seededChoose } from "../domain/depot/plan-replication.ts";

const A = bytesOf("a");
const B = bytesOf("b");
const [a, b] = [digest(A), digest(B)];
const GRACE_MS = 600_000;

type Death = "the process is killed" | "the power goes";
type Mortal = { it: TestNode; disks: ForgetfulDisks };
const nodes: TestNode[] = [];
afterEach(async () => {
  for (const node of nodes.splice(0)) await node.remove();
});

/**
 * Runs `work`, crashes the node before file operation number `at`, and restarts it. `died` is false if `work` finished
 * first.
 */
async function dies(
  death: Death,
  at: number,
  before: (it: TestNode, disks: ForgetfulDisks) => Promise<void>,
  work: (it: TestNode) => Promise<unknown>,
): Promise<Mortal & { answered: boolean; died: boolean }> {
  let left: number | undefined;
  const disks = createForgetfulDisks(2, async () => {
    if (left === undefined || left-- > 0) return;
    left = undefined;
    died = true;
    if (death === "the process is killed") disks.kill();
    else disks.cutPower(seededChoose(at));
    throw osError("EIO");
  });
  let died = false;
  const it = await createTestNode({ memory: disks });
  nodes.push(it);
  await it.node.reconcile();
  await before(it, disks);
  left = at;
  const answered = await work(it).then(
    () => !died,
    () => false,
  );
  left = undefined;
  if (!died) disks.cutPower(seededChoose(at)); // power cut right after the response
  await it.restart();
  return { it, disks, answered, died };
}

/** Repeats `work` with a crash at each of its file operations in turn. Returns the number of operations. */
async function atEach(
  death: Death,
  before: (it: TestNode, disks: ForgetfulDisks) => Promise<void>,
  work: (it: TestNode) => Promise<unknown>,
  then: (mortal: Mortal & { answered: boolean }) => Promise<void>,
): Promise<number> {
  for (let at = 0; ; at++) {
    const mortal = await dies(death, at, before, work);
    await then(mortal);
    if (!mortal.died) return at;
    await mortal.it.remove();
    nodes.pop();
  }
}

const namesOf = ({ disks }: Mortal, folder: string): string[][] => disks.paths.map((_, i) => disks.names(i, folder));
function expectRightNames({ disks }: Mortal): void {
  for (const [i] of disks.paths.entries())
    for (const name of disks.names(i, "artifacts"))
      expect(digest(disks.read(i, `artifacts/${name}`) ?? Buffer.alloc(0))).toBe(name);
}
const withConfig = async (it: TestNode): Promise<void> => it.node.putConfig(configOf(1, [A, B]), []);
const withA = async (it: TestNode): Promise<void> => {
  await withConfig(it);
  await it.node.put(a, fence(1), A.length, stream(A));
};
const DEATHS: Death[] = ["the process is killed", "the power goes"];

describe.each(DEATHS)("%s at every operation", (death) => {
  test("of a put: acknowledged copies survive, stored files are intact, and nothing else remains [D2]", async () => {
    const put = (it: TestNode) => it.node.put(a, fence(1), A.length, stream(A));
    const operations = await atEach(death, withConfig, put, async (mortal) => {
      expectRightNames(mortal);
      const { list } = await mortal.it.node.list();
      if (mortal.answered) expect(list).toEqual({ [a]: 2 });
      if (list[a] !== undefined) expect(await readAll(mortal.it.node, a)).toEqual(A);
      expect(namesOf(mortal, "tmp")).toEqual([[], []]);
      expect(await put(mortal.it)).toEqual({ datasets: 2, successful_writes: 2 });
    });
    expect(operations).toBeGreaterThan(10);
  });

  test("of a put over a corrupt copy: the copy is repaired or is never served", async () => {
    const rotten = async (it: TestNode, disks: ForgetfulDisks): Promise<void> => {
      await withA(it);
      for (const i of [0, 1]) disks.damage(i, `artifacts/${a}`, () => Buffer.from(B));
    };
    const put = (it: TestNode) => it.node.put(a, fence(1), A.length, stream(A));
    await atEach(death, rotten, put, async ({ it, answered }) => {
      const read = await readAll(it.node, a).catch(() => undefined);
      if (answered) expect(read).toEqual(A);
      else expect([undefined, A.toString()]).toContain(read?.toString());
      expect(await put(it)).toMatchObject({ successful_writes: 2 });
    });
  });

  test("of a configuration change: the old or the new one remains, and an acknowledged one survives [D3]", async () => {
    const change = (it: TestNode) => it.node.putConfig({ ...configOf(2, [A]), held: [a] }, []);
    await atEach(death, withConfig, change, async ({ it, answered }) => {
      const { generation } = it.node.config() ?? {};
      expect(answered ? [2] : [1, 2]).toContain(generation);
      await it.node.putConfig({ ...configOf(2, [A]), held: [a] }, []);
      expect(it.node.config()).toMatchObject({ generation: 2, held: [a] });
    });
  });

  test("of a deletion: the deletion completes later and leaves nothing [D22]", async () => {
    const drop = async (it: TestNode): Promise<void> => {
      await it.node.putConfig(configOf(2, [B]), []);
      await it.node.reconcile();
    };
    await atEach(death, withA, drop, async (mortal) => {
      const { it } = mortal;
      await it.node.putConfig(configOf(2, [B]), []);
      await it.node.putConfig(configOf(3, [B]), []); // a partly written ledger blocks deletions for one generation
      await it.node.reconcile();
      expect(namesOf(mortal, "artifacts")).toEqual([[], []]);
      it.clock.ms += GRACE_MS;
      await it.node.reconcile();
      expect(await it.walk()).toEqual([]);
    });
  });

  test("of a deletion: an artifact that is desired again is listed only if it exists, and then stays", async () => {
    const drop = async (it: TestNode): Promise<void> => {
      await it.node.putConfig(configOf(2, [B]), []);
      await it.node.reconcile();
    };
    await atEach(death, withA, drop, async (mortal) => {
      const { it } = mortal;
      await it.node.putConfig(configOf(4, [A, B]), []);
      await it.node.reconcile();
      const { list } = await it.node.list();
      it.clock.ms += GRACE_MS;
      await it.node.reconcile();
      expect((await it.node.list()).list).toEqual(list);
      expectRightNames(mortal);
    });
  });
});

test("a power cut right after an acknowledgment loses no acknowledged data [D2]", async () => {
  for (let seed = 1; seed <= 50; seed++) {
    const disks = createForgetfulDisks(2, async () => undefined);
    const it = await createTestNode({ memory: disks });
    await withConfig(it);
    expect(await it.node.put(a, fence(1), A.length, stream(A))).toMatchObject({ successful_writes: 2 });
    disks.cutPower(seededChoose(seed));
    await it.restart();
    expect({ seed, ...(await it.node.list()) }).toMatchObject({ seed, generation: 1, list: { [a]: 2 } });
    expect(await readAll(it.node, b)).toBeUndefined();
    await it.remove();
  }
});

test("a configuration that is resent after a kill mid-write is durable once acknowledged", async () => {
  const putSecond = (it: TestNode) => it.node.putConfig(configOf(2, [A, B]), []);
  const putFirst = (it: TestNode) => it.node.putConfig(configOf(1, [A]), []);
  await atEach("the process is killed", putFirst, putSecond, async ({ it, disks }) => {
    await putSecond(it); // skips disks on which the new process already found it
    for (const disk of disks.paths.keys())
      expect(JSON.parse(String(disks.read(disk, "artifact-config.json", "lasting")))).toMatchObject({ generation: 2 });
  });
});
