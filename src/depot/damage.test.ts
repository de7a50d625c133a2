/** A depot with one disk, as in standalone mode, starts and recovers whatever is left of its files. */
import { readdir, readFile, stat, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { mentioning } from "../../test/support/mentioning.ts";
import {
  bytesOf,
  configOf,
  createTestNode,
  digest,
  fence,
  OURS,
  readAll,
  stream,
  type TestNode,
} from "../../test/support/worlds/depot.ts";

const A = bytesOf("a");
const a = digest(A);

let it: TestNode;
const pathOf = (name: string): string => join(it.folders[0] ?? "", name);
/** What the server and the depot's own timers do. */
async function replicate(): Promise<void> {
  await it.node.putConfig(configOf(1, [A]), []);
  if (!(await it.node.list()).list[a]) await it.node.put(a, fence(1), A.length, stream(A));
  it.node.scrub.begin("light");
  await it.node.scrub.idle();
  await it.node.reconcile();
}
beforeEach(async () => {
  it = await createTestNode({ disks: 1 });
  await replicate();
});
afterEach(() => it.remove());

describe.each([0, 0.5])("cut to %d of its size", (share) => {
  const cut = async (name: string) => truncate(pathOf(name), Math.floor((await stat(pathOf(name))).size * share));

  test("each state file is written again", async () => {
    const names = (await readdir(pathOf(""))).filter((name) => name.includes("."));
    expect(names.toSorted()).toEqual(["artifact-config.json", "holds.json", "installation.json", "scrub.json"]);
    for (const name of names) {
      await cut(name);
      await it.restart();
      await replicate();
      expect(JSON.parse(await readFile(pathOf(name), "utf8")), name).toMatchObject({ v: 1 });
      expect(await readAll(it.node, a)).toEqual(A);
    }
  });

  test("an archive is replaced, and temporary files are removed", async () => {
    for (const name of [`artifacts/${a}`, `trash/${a}`, `tmp/${OURS}`, "tmp/.probe", `tmp/holds.json.${OURS}`]) {
      await writeFile(pathOf(name), A);
      await cut(name);
    }
    await it.restart();
    await replicate();
    expect(await readAll(it.node, a)).toEqual(A);
    expect(await readdir(pathOf("tmp"))).toEqual([]);
  });

  test("without any record of its installation, the depot names the file and needs to be adopted", async () => {
    for (const name of ["artifact-config.json", "holds.json", "installation.json"]) await cut(name);
    await it.restart();
    await expect(replicate()).rejects.toMatchObject({
      code: "depot_config_unreadable",
      message: mentioning(pathOf("artifact-config.json"), "myrctl depots adopt"),
    });
    await it.node.adopt(OURS);
    await replicate();
    expect(await readAll(it.node, a)).toEqual(A);
  });
});

test("the quarantine keeps one copy of each desired artifact", async () => {
  for (const name of [`${a}.1`, `${a}.2`, `${digest(bytesOf("b"))}.1`])
    await writeFile(pathOf(`quarantine/${name}`), "");
  await it.node.reconcile();
  expect(await readdir(pathOf("quarantine"))).toEqual([expect.stringContaining(a)]);
});
