import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, describe, expect, test, vi } from "vitest";
import {
  bytesOf,
  configOf,
  createTestNode,
  digest,
  fence,
  OURS,
  osError,
  readAll,
  served,
  stream,
  THEIRS,
  wrongNames,
  type Fault,
  type TestNode,
} from "../../test/support/worlds/depot.ts";
import type { ErrorCode } from "../domain/errors.ts";

const A = bytesOf("a");
const B = bytesOf("b");
const a = digest(A);
const b = digest(B);
const PEER = "http://127.0.0.1:7001";

const nodes: TestNode[] = [];
afterEach(async () => {
  for (const node of nodes.splice(0)) await node.remove();
});
async function given(options: Parameters<typeof createTestNode>[0] = {}): Promise<TestNode> {
  const node = await createTestNode(options);
  nodes.push(node);
  return node;
}
const code = (work: Promise<unknown>): Promise<ErrorCode | "none"> =>
  work.then(
    () => "none",
    (error: { code: ErrorCode }) => error.code,
  );
const withA = async (it: TestNode, generation = 1): Promise<void> => {
  await it.node.putConfig(configOf(generation, [A]), [PEER]);
  await it.node.put(a, fence(generation), A.length, stream(A));
};

describe("the replication calls", () => {
  test("a node without a configuration refuses list and put with depot_no_config", async () => {
    const it = await given();
    expect(it.node.config()).toBeUndefined();
    expect(await code(it.node.list())).toBe("depot_no_config");
    expect(await code(it.node.put(a, fence(1), A.length, stream(A)))).toBe("depot_no_config");
  });
  test("a put artifact is stored on every disk under its digest, and is listed with the generation [R6][R9][R15][R16][D2]", async () => {
    const it = await given();
    await it.node.putConfig(configOf(3, [A, B]), []);
    expect(await it.node.put(a, fence(3), A.length, stream(A))).toEqual({ datasets: 2, successful_writes: 2 });
    expect(await it.node.list()).toMatchObject({ epoch: OURS, generation: 3, list: { [a]: 2 } });
    expect(await readAll(it.node, a)).toEqual(A);
    expect(await it.walk()).toEqual([`0/artifacts/${a}`, `1/artifacts/${a}`]);
  });
  test.each<[string, Parameters<TestNode["node"]["put"]>, ErrorCode]>([
    ["of an older generation", [a, fence(2), A.length, stream(A)], "depot_generation"],
    ["of a newer generation", [a, fence(4), A.length, stream(A)], "depot_generation"],
    ["of another installation", [a, fence(3, THEIRS), A.length, stream(A)], "depot_epoch"],
    ["without an epoch", [a, { epoch: undefined, generation: 3 }, A.length, stream(A)], "depot_epoch"],
    ["of an artifact that is not desired", [b, fence(3), B.length, stream(B)], "depot_unwanted"],
    ["with the wrong content", [a, fence(3), A.length, stream(B)], "depot_digest_mismatch"],
    ["with a truncated body", [a, fence(3), A.length, stream(A.subarray(1))], "depot_short_body"],
    ["of too many bytes", [a, fence(3), A.length, stream(Buffer.concat([A, A]))], "depot_digest_mismatch"],
  ])("a put %s is refused and leaves nothing [R2][R16][R48][D13][D17]", async (_, args, expected) => {
    const it = await given();
    await it.node.putConfig(configOf(3, [A]), []);
    expect(await code(it.node.put(...args))).toBe(expected);
    expect(await it.walk()).toEqual([]);
  });
  test("a copy from a registered peer runs as a job that completes [R17][R18]", async () => {
    const it = await given();
    await it.node.putConfig(configOf(1, [A]), [PEER]);
    it.peers.set(PEER, new Map([[a, served(A)]]));
    const { id } = await it.node.copyFromDepot(a, fence(1), PEER);
    expect(await it.node.job(id, 60_000)).toMatchObject({ state: "done", bytes: A.length, successful_writes: 2 });
    expect((await it.node.list()).list).toEqual({ [a]: 2 });
  });
  test("a copy from an unregistered origin is refused without contacting it [D18]", async () => {
    const it = await given();
    await it.node.putConfig(configOf(1, [A]), [PEER]);
    for (const url of ["http://127.0.0.1:7002", "http://127.0.0.1:7001.evil.example", "https://127.0.0.1:7001"])
      expect(await code(it.node.copyFromDepot(a, fence(1), url))).toBe("depot_source_refused");
    expect(it.reads).toEqual([]);
  });
  test("a failing source is reported before the copy is accepted [R18]", async () => {
    const it = await given();
    await it.node.putConfig(configOf(1, [A]), [PEER]);
    expect(await code(it.node.copyFromDepot(a, fence(1), PEER))).toBe("depot_source_failed");
    expect(await it.walk()).toEqual([]);
  });
  test("an interrupted copy resumes, also from another source", async () => {
    const it = await given();
    const second = "http://127.0.0.1:7002";
    await it.node.putConfig(configOf(1, [A]), [PEER, second]);
    it.peers.set(PEER, new Map([[a, served(A, 400)]]));
    it.peers.set(second, new Map([[a, served(A)]]));
    const first = await it.node.copyFromDepot(a, fence(1), PEER);
    expect(await it.node.job(first.id, 60_000)).toMatchObject({ state: "failed", code: "depot_source_failed" });
    const next = await it.node.copyFromDepot(a, fence(1), second);
    expect(await it.node.job(next.id, 60_000)).toMatchObject({ state: "done" });
    expect(it.reads.at(-1)).toEqual({ origin: second, sha256: a, offset: 400 });
    expect(await readAll(it.node, a)).toEqual(A);
  });
  test("corrupt bytes from a source are never stored under the digest [D14]", async () => {
    const it = await given();
    await it.node.putConfig(configOf(1, [A]), [PEER]);
    it.peers.set(PEER, new Map([[a, served(B)]]));
    const { id } = await it.node.copyFromDepot(a, fence(1), PEER);
    expect(await it.node.job(id, 60_000)).toMatchObject({ state: "failed", code: "depot_digest_mismatch" });
    expect(await it.walk()).toEqual([]);
  });
  test("a second request for the same artifact joins the first [D26]", async () => {
    const it = await given();
    await it.node.putConfig(configOf(1, [A]), [PEER]);
    it.peers.set(PEER, new Map([[a, served(A)]]));
    const jobs = await Promise.all([1, 2, 3].map(() => it.node.copyFromDepot(a, fence(1), PEER)));
    expect(new Set(jobs.map((job) => job.id)).size).toBe(1);
    await it.node.job(jobs[0]?.id ?? "", 60_000);
    expect(it.reads).toHaveLength(1);
  });
  test("an intact local copy needs no transfer, and a corrupt one is replaced", async () => {
    const it = await given();
    await withA(it);
    expect(await it.node.copyFromDepot(a, fence(1), PEER)).toMatchObject({ sha256: a });
    expect(it.reads).toEqual([]);
    for (const folder of it.folders) await writeFile(join(folder, "artifacts", a), bytesOf("x"));
    await it.node.put(a, fence(1), A.length, stream(A));
    expect(await wrongNames(it.folders)).toEqual([]);
  });
  test("a node with no free slot refuses a put with depot_busy", async () => {
    const it = await given({ slots: 1 });
    await it.node.putConfig(configOf(1, [A, B]), []);
    const slow = Object.assign(stream(A), {});
    const first = it.node.put(a, fence(1), A.length, slow);
    expect(await code(it.node.put(b, fence(1), B.length, stream(B)))).toBe("depot_busy");
    await first;
    expect(await code(it.node.put(b, fence(1), B.length, stream(B)))).toBe("none");
  });
});

describe("the configuration", () => {
  test("survives a restart, so a stale controller is still refused [R10][R12][R13][D3]", async () => {
    const it = await given();
    await it.node.putConfig(configOf(5, [A]), []);
    const again = await it.restart();
    expect(again.config()).toMatchObject({ generation: 5, artifacts: [a] });
    expect(await code(again.putConfig(configOf(4, [B]), []))).toBe("depot_generation");
  });
  test("writes nothing when it is repeated, in full or short form [R14][D32]", async () => {
    const writes: string[] = [];
    const it = await given({ fault: (operation, path) => operation === "create" && writes.push(path) });
    await it.node.putConfig(configOf(5, [A]), [PEER]);
    const before = writes.length;
    await it.node.putConfig(configOf(5, [A]), [PEER]);
    const { artifacts, ...rest } = configOf(5, [A]);
    const { setDigest } = await import("./wire.ts");
    await it.node.confirmConfig({ ...rest, digest: setDigest(artifacts) }, [PEER]);
    expect(writes).toHaveLength(before);
  });
  test("triggers a new scan of the disks only when it changes [R24]", async () => {
    let looks = 0;
    const it = await given({ fault: (operation) => operation === "list" && void (looks += 1) });
    await it.node.putConfig(configOf(5, [A]), []);
    await it.node.reconcile();
    const before = looks;
    await it.node.putConfig(configOf(5, [A]), []);
    await it.node.list();
    expect(looks).toBe(before);
    await it.node.putConfig(configOf(6, [B]), []);
    await expect.poll(() => looks).toBeGreaterThan(before);
  });
  test("must be sent in full if its short form is unknown", async () => {
    const it = await given();
    expect(await code(it.node.confirmConfig({ epoch: OURS, generation: 1, digest: "x" }, []))).toBe(
      "depot_config_needed",
    );
  });
  test.each([
    ["garbage", "not json"],
    ["empty", ""],
    ["zero bytes", "\0".repeat(300)],
    ["an altered artifact list", undefined],
  ])(
    "is an error when unreadable (%s), and deletions resume only one generation after its replacement [D9][D16]",
    async (_, text) => {
      const it = await given();
      await withA(it, 5);
      for (const folder of it.folders) {
        const path = join(folder, "artifact-config.json");
        await writeFile(path, text ?? (await readFile(path, "utf8")).replaceAll(a, b));
      }
      const again = await it.restart();
      expect(await code(again.list())).toBe("depot_config_unreadable");
      expect(await code(again.putConfig(configOf(1, [B], THEIRS), []))).toBe("depot_epoch");
      await again.putConfig(configOf(6, [B]), []);
      await again.reconcile();
      expect(await it.walk()).toEqual([`0/artifacts/${a}`, `1/artifacts/${a}`]);
      await again.putConfig(configOf(7, [B]), []);
      await again.reconcile();
      expect(await it.walk()).toEqual([`0/trash/${a}`, `1/trash/${a}`]);
    },
  );
  test("is refused by a node that has files but no configuration or epoch, until an operator adopts it [D9]", async () => {
    const it = await given();
    await withA(it, 5);
    for (const folder of it.folders)
      for (const name of ["artifact-config.json", "installation.json"]) await rm(join(folder, name));
    const again = await it.restart();
    expect(await code(again.putConfig(configOf(6, [B]), []))).toBe("depot_config_unreadable");
    await again.adopt(OURS);
    await again.putConfig(configOf(6, [B]), []);
    await again.reconcile();
    expect(await it.walk()).toContain(`0/artifacts/${a}`);
  });
  test("deletes nothing by an older generation if the only disk with the newest is removed before a restart [D3]", async () => {
    let failSecond = false;
    const it = await given({
      fault: (operation, path) => {
        if (failSecond && operation === "create" && path.includes("/1/tmp/")) throw osError("ENOSPC");
      },
    });
    await it.node.putConfig(configOf(4, [A]), []);
    await it.node.put(a, fence(4), A.length, stream(A));
    failSecond = true;
    await it.node.putConfig(configOf(5, [A, B]), []);
    await it.node.close();
    failSecond = false;
    await rm(it.folders[0] ?? "", { recursive: true });
    const again = await it.restart();
    expect(again.config()).toMatchObject({ generation: 4 });
    // A stale controller may confirm generation 4, but that must not delete anything.
    await again.putConfig(configOf(4, [A]), []);
    await again.reconcile();
    expect((await it.walk()).filter((name) => name.includes("trash"))).toEqual([]);
    await again.putConfig(configOf(5, [A, B]), []);
    expect(await again.list()).toMatchObject({ generation: 5 });
  });
  test("is taken from a returning disk that has a newer one [D3]", async () => {
    const it = await given();
    await it.node.putConfig(configOf(5, [A]), []);
    const aside = `${it.folders[0]}.aside`;
    const { rename } = await import("node:fs/promises");
    await it.node.close();
    await rename(it.folders[0] ?? "", aside);
    let gone = true;
    const path = join(it.folders[1] ?? "", "artifact-config.json");
    await writeFile(path, (await readFile(path, "utf8")).replace('"generation":5', '"generation":4'));
    const again = await it.restart((operation, at) => {
      if (gone && operation === "makeFolder" && at.startsWith(it.folders[0] ?? "")) throw osError("EIO");
    });
    expect(again.config()).toMatchObject({ generation: 4 });
    await rename(aside, it.folders[0] ?? "");
    gone = false;
    await again.reconcile();
    expect(again.config()).toMatchObject({ generation: 5 });
  });
});

describe("deletion", () => {
  test("moves files to the trash, and restores them if they are needed again", async () => {
    const it = await given();
    await withA(it, 1);
    await it.node.putConfig(configOf(2, [B]), []);
    await it.node.reconcile();
    expect(await it.walk()).toEqual([`0/trash/${a}`, `1/trash/${a}`]);
    expect(await readAll(it.node, a)).toBeUndefined();
    await it.node.putConfig(configOf(3, [A, B]), []);
    await it.node.reconcile();
    expect((await it.node.list()).list).toEqual({ [a]: 2 });
  });
  test("empties the trash after the grace period [R22][D22]", async () => {
    const it = await given();
    await withA(it, 1);
    await it.node.putConfig(configOf(2, [B]), []);
    await it.node.reconcile();
    await it.node.reconcile();
    it.clock.ms += 599_999;
    await it.node.reconcile();
    expect(await it.walk()).toHaveLength(2);
    it.clock.ms += 1;
    await it.node.reconcile();
    expect(await it.walk()).toEqual([]);
  });
  test("removes temporary files and orphans of an earlier run at startup [R22][D22]", async () => {
    const it = await given();
    await withA(it, 1);
    await writeFile(join(it.folders[0] ?? "", "tmp", "leftover"), "x");
    await writeFile(join(it.folders[1] ?? "", "artifacts", b), B);
    await it.restart();
    expect(await it.walk()).toEqual([`0/artifacts/${a}`, `1/artifacts/${a}`, `1/trash/${b}`]);
  });
  test("an unlink decided at generation 2 never removes an artifact that generation 3 needs [R23]", async () => {
    // The reconciler is blocked just before it moves A to the trash. Meanwhile generation 3 desires A again.
    let reached = Promise.withResolvers<void>();
    const go = Promise.withResolvers<void>();
    const fault: Fault = async (operation, path) => {
      if (operation !== "rename" || !path.includes("/artifacts/")) return;
      reached.resolve();
      await go.promise;
    };
    const it = await given({ disks: 1, fault });
    await withA(it, 1);
    reached = Promise.withResolvers<void>();
    await it.node.putConfig(configOf(2, [B]), []);
    const deleting = it.node.reconcile();
    await reached.promise;
    const wantedAgain = it.node.putConfig(configOf(3, [A, B]), []);
    go.resolve();
    await wantedAgain;
    await deleting;
    // Once generation 3 is applied, a listed copy must stay.
    const listed = (await it.node.list()).list;
    await it.node.reconcile();
    const later = (await it.node.list()).list;
    for (const sha256 of Object.keys(listed)) expect(Object.keys(later)).toContain(sha256);
    expect(later).toEqual({ [a]: 1 });
  });
  test("a put is not committed if the generation changes after it was admitted [D13]", async () => {
    const it = await given();
    await it.node.putConfig(configOf(1, [A]), []);
    const { PassThrough } = await import("node:stream");
    const body = new PassThrough();
    const put = code(it.node.put(a, fence(1), A.length, body));
    body.write(A.subarray(0, 500));
    await it.node.putConfig(configOf(2, [B]), []);
    body.end(A.subarray(500));
    expect(await put).toBe("depot_generation");
    expect(await it.walk()).toEqual([]);
  });
  test("four writers of one digest, two of them interrupted, leave an intact file [D1]", async () => {
    const it = await given();
    await it.node.putConfig(configOf(1, [A]), []);
    const bodies = [A, A.subarray(0, 10), A, A.subarray(0, 700)];
    await Promise.allSettled(bodies.map((bytes) => it.node.put(a, fence(1), A.length, stream(bytes))));
    await it.node.put(a, fence(1), A.length, stream(A));
    expect(await wrongNames(it.folders)).toEqual([]);
    expect(await it.walk()).toEqual([`0/artifacts/${a}`, `1/artifacts/${a}`]);
  });
});

describe("disks that fail", () => {
  const onDisk0 =
    (operation: string, then: () => unknown): Fault =>
    (what, path) =>
      what === operation && /\/0\/tmp\/[0-9a-f-]{36}$/.test(path) ? then() : undefined;
  /** The next timer is this operation's deadline. It expires at once, while the other disk keeps its long one. */
  const hang = (): Promise<never> => {
    const timers = vi.spyOn(globalThis, "setTimeout").mockImplementation((expire) => {
      timers.mockRestore();
      return setTimeout(expire, 0);
    });
    return new Promise(() => undefined);
  };
  test.each<[string, Fault]>([
    ["a full disk at create", onDisk0("create", () => Promise.reject(osError("ENOSPC")))],
    ["a full disk while writing", onDisk0("append", () => Promise.reject(osError("ENOSPC")))],
    ["an I/O error while writing", onDisk0("append", () => Promise.reject(osError("EIO")))],
    ["a failing fsync", onDisk0("sync", () => Promise.reject(osError("EIO")))],
    ["a write that hangs", onDisk0("append", hang)],
    ["a write that stores other bytes", onDisk0("append", () => bytesOf("z"))],
    ["a rename that fails", onDisk0("rename", () => Promise.reject(osError("EIO")))],
  ])("after %s on one disk, the other disk finishes the put [D2][D27][D28]", async (_, fault) => {
    const it = await given({ fault });
    await it.node.putConfig(configOf(1, [A]), []);
    expect(await it.node.put(a, fence(1), A.length, stream(A))).toEqual({ datasets: 2, successful_writes: 1 });
    expect((await it.node.list()).list).toEqual({ [a]: 1 });
    expect(await readAll(it.node, a)).toEqual(A);
    expect(await wrongNames(it.folders)).toEqual([]);
  });
  test("a put fails with depot_full and leaves no file when all disks are full [D28]", async () => {
    let full = false;
    const it = await given({
      fault: (operation) => full && operation === "append" && Promise.reject(osError("ENOSPC")),
    });
    await it.node.putConfig(configOf(1, [A]), []);
    full = true;
    expect(await code(it.node.put(a, fence(1), A.length, stream(A)))).toBe("depot_full");
    expect(await it.walk()).toEqual([]);
  });
  test("a replaced disk gets everything from its sibling, nothing from the network [D24]", async () => {
    const it = await given();
    await withA(it);
    await rm(join(it.folders[0] ?? "", "artifacts"), { recursive: true });
    await mkdir(join(it.folders[0] ?? "", "artifacts"));
    await it.node.reconcile();
    expect((await it.node.list()).list).toEqual({ [a]: 2 });
    expect(it.reads).toEqual([]);
  });
  test("a corrupt copy with an intact sibling is never served, and is quarantined and repaired [D14]", async () => {
    const it = await given();
    await withA(it);
    await writeFile(join(it.folders[0] ?? "", "artifacts", a), bytesOf("x"));
    expect(await readAll(it.node, a)).toEqual(A);
    expect((await it.walk()).filter((name) => name.includes("quarantine"))).toHaveLength(1);
    await it.node.reconcile();
    expect((await it.node.list()).list).toEqual({ [a]: 2 });
    expect(await wrongNames(it.folders)).toEqual([]);
  });
  test("a truncated file is not listed, and reads use the sibling [R15]", async () => {
    const it = await given();
    await withA(it);
    await writeFile(join(it.folders[0] ?? "", "artifacts", a), A.subarray(0, 10));
    expect((await it.node.list()).list).toEqual({ [a]: 1 });
    expect(await readAll(it.node, a)).toEqual(A);
  });
  test("a disk that failed is tried again and filled", async () => {
    let broken = false;
    const it = await given({ fault: (_, path) => broken && path.includes("/0/") && Promise.reject(osError("EIO")) });
    await it.node.putConfig(configOf(1, [B]), []);
    broken = true;
    await withA(it, 2);
    expect((await it.node.list()).list).toEqual({ [a]: 1 });
    broken = false;
    await it.node.reconcile();
    expect((await it.node.list()).list).toEqual({ [a]: 2 });
    await rm(it.folders[1] ?? "", { recursive: true });
    expect((await it.restart()).config()).toMatchObject({ generation: 2 });
  });
  test("a new node refuses a configuration while one of its disks is unreadable", async () => {
    let broken = true;
    const it = await given({ fault: (_, path) => broken && path.includes("/0/") && Promise.reject(osError("EIO")) });
    expect(await code(it.node.putConfig(configOf(1, [A]), []))).toBe("depot_config_unreadable");
    broken = false;
    await it.node.reconcile();
    expect(await code(it.node.putConfig(configOf(1, [A]), []))).toBe("none");
  });
});

test("a stopping node accepts no new work and leaves no partial file", async () => {
  const it = await given();
  await it.node.putConfig(configOf(1, [A]), []);
  await it.node.close();
  expect(await code(it.node.put(a, fence(1), A.length, stream(A)))).toBe("depot_stopping");
  expect(await it.walk()).toEqual([]);
});
