import { chmodSync, chownSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { mentioning } from "../../../test/support/mentioning.ts";
import { prepareFolder, tokenFileWarnings } from "./host-folder.ts";

let root: string;
beforeEach(() => void (root = mkdtempSync(join(tmpdir(), "updater-folder-"))));
afterEach(() => rmSync(root, { recursive: true, force: true }));

describe("the updater's folders", () => {
  it("are created accessible only to the updater's account", async () => {
    await prepareFolder(join(root, "state"), 0o700);
    expect(statSync(join(root, "state")).mode & 0o777).toBe(0o700);
    await prepareFolder(join(root, "state"), 0o700);
  });

  it("in a container lose the group's write permission, but are still refused if everyone can write", async () => {
    chmodSync(root, 0o2770);
    await prepareFolder(root, 0o700, true);
    expect(statSync(root).mode & 0o777).toBe(0o700);
    chmodSync(root, 0o777);
    await expect(prepareFolder(root, 0o700, true)).rejects.toThrow("writable by others");
  });

  it.each([0o775, 0o757, 0o777])("with mode %o are refused: others could write into them", async (mode) => {
    mkdirSync(join(root, "state"));
    chmodSync(join(root, "state"), mode);
    await expect(prepareFolder(join(root, "state"), 0o700)).rejects.toThrow(join(root, "state"));
  });
});

/** Covers each token file rule in the protocol's section "Signature verification". */
describe("the token file", () => {
  const own = process.getuid?.() ?? 0;
  const [WRITABLE, READABLE] = ["writable", "readable"];
  it.each<[clause: string, mode: number, texts: string[]]>([
    ["accessible only to its owner", 0o600, []],
    ["readable by its group", 0o640, []],
    ["writable by its group", 0o620, [WRITABLE]],
    ["writable by others", 0o602, [WRITABLE]],
    ["readable by others", 0o604, [READABLE]],
    ["readable and writable by everybody", 0o666, [WRITABLE, READABLE]],
  ])(
    "%s causes a warning only if unsafe, which names the setting and path but not the content [U97]",
    async (_, mode, texts) => {
      const path = join(root, "token");
      writeFileSync(path, "hunter2");
      chmodSync(path, mode);
      expect(await tokenFileWarnings("server.tokenFile", path)).toEqual(
        texts.map((text) => mentioning("server.tokenFile", path, text)),
      );
    },
  );

  it.skipIf(own !== 0)(
    "owned by another account is warned about (only the superuser can give a file away) [U98]",
    async () => {
      const path = join(root, "token");
      writeFileSync(path, "hunter2", { mode: 0o600 });
      chownSync(path, 65_534, 65_534);
      expect(await tokenFileWarnings("server.tokenFile", path)).toEqual([mentioning("server.tokenFile", path)]);
      // No warning if the updater runs as the file's owner.
      expect(await tokenFileWarnings("server.tokenFile", path, 65_534)).toEqual([]);
    },
  );

  it("owned by root causes no ownership warning", async () => {
    const asRoot = await tokenFileWarnings("server.tokenFile", "/etc/passwd", 0);
    expect(await tokenFileWarnings("server.tokenFile", "/etc/passwd", 65_534)).toEqual(asRoot);
  });
});
