import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { EffectKind } from "./effect.ts";
import { portsOf } from "../../../test/support/fakes/fault-points.ts";
import { systemFiles, type Files } from "./files.ts";
import { Layout, writeMarker } from "./layout.ts";

let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "updater-layout-"));
  for (const version of ["0.160.0", "0.161.0"]) put(version);
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const put = (name: string, content = name) => {
  mkdirSync(join(root, "versions", name), { recursive: true });
  writeFileSync(join(root, "versions", name, "otelcol"), content);
};
const layoutOf = (activation: "symlink" | "copy", files: Files = systemFiles) =>
  new Layout({ installDir: root, binary: "otelcol", activation }, files);
const names = () => readdirSync(join(root, "versions")).toSorted();

/** File operations that fail for effects of `kind`, starting with call number `from`, while `state.broken` is true. */
function failing(kind: EffectKind, code: string, from = 1) {
  const state = { broken: true, calls: 0 };
  const { files } = portsOf(async (it, target, work) => {
    if (state.broken && it === kind && ++state.calls >= from)
      throw Object.assign(new Error(`${code}: ${it} ${target}`), { code, syscall: it });
    return await work();
  });
  return { state, files };
}

/** A program that reads the link at least 200,000 times, and until its standard input is closed. */
const READER = `
const { readlinkSync } = require("node:fs");
const seen = {};
let reads = 0, told = false;
process.stdin.on("end", () => (told = true)).resume();
process.stdout.write("reading");
(function batch() {
  for (let n = 0; n < 1000; n++, reads++) {
    let what;
    try { what = readlinkSync(process.argv[1]); } catch (error) { what = error.code; }
    seen[what] = (seen[what] ?? 0) + 1;
  }
  if (told && reads >= 200000) process.stdout.write(JSON.stringify({ reads, seen }));
  else setImmediate(batch);
})();
`;

describe("the active version", () => {
  it("is always the old or the new one for another process that reads the link during many swaps", async () => {
    const layout = layoutOf("symlink");
    await layout.activate("0.160.0");
    const reader = spawn(process.execPath, ["-e", READER, join(root, "current")], {
      stdio: ["pipe", "pipe", "inherit"],
    });
    let said = "";
    reader.stdout.on("data", (part: Buffer) => (said += part.toString()));
    const closed = once(reader, "close");
    await once(reader.stdout, "data");
    let swaps = 0;
    while (reader.exitCode === null) {
      await layout.activate(swaps++ % 2 === 0 ? "0.161.0" : "0.160.0");
      if (swaps === 50) reader.stdin.end();
    }
    await closed;
    const { reads, seen } = JSON.parse(said.replace("reading", "")) as { reads: number; seen: Record<string, number> };
    console.log(`${reads} readlinks during ${swaps} swaps: ${JSON.stringify(seen)}`);
    expect(Object.keys(seen).toSorted()).toEqual(["versions/0.160.0", "versions/0.161.0"]);
    expect([reads >= 200_000, swaps >= 50]).toEqual([true, true]);
  }, 120_000);

  it.each(["symlink", "copy"] as const)(
    "is the same from activeVersion() and active(), with activation %s",
    async (activation) => {
      const layout = layoutOf(activation);
      const both = async () => [await layout.activeVersion(), (await layout.active())?.version];
      expect(await both()).toEqual([undefined, undefined]);
      await layout.activate("0.161.0");
      expect(await both()).toEqual(["0.161.0", "0.161.0"]);
      rmSync(layout.versionBinary("0.161.0"));
      expect(await both()).toEqual([undefined, undefined]);
      symlinkSync(layout.versionBinary("0.160.0"), layout.versionBinary("0.161.0"));
      expect(await both()).toEqual([undefined, undefined]);
    },
  );

  it("has the hash of all its bytes, also when they take several reads", async () => {
    const content = "0123456789".repeat(250_000);
    put("0.162.0", content);
    const layout = layoutOf("symlink");
    await layout.activate("0.162.0");
    expect((await layout.active())?.binarySha256).toBe(createHash("sha256").update(content).digest("hex"));
  });

  it.each(["symlink", "copy"] as const)(
    "is switched by %s without reading a binary, once prepared",
    async (activation) => {
      await layoutOf(activation).activate("0.160.0");
      const files = { ...systemFiles };
      const activate = await layoutOf(activation, files).prepareActivation("0.161.0");
      expect(await layoutOf(activation).activeVersion()).toBe("0.160.0");
      files.hash = files.copyDurably = (): Promise<never> => Promise.reject(new Error("the ports are closed"));
      await activate();
      expect(await layoutOf(activation).activeVersion()).toBe("0.161.0");
    },
  );

  it("can be activated again on a full disk", async () => {
    await layoutOf("symlink").activate("0.160.0");
    await layoutOf("symlink", failing("symlink", "ENOSPC").files).activate("0.160.0");
    await layoutOf("copy").activate("0.160.0");
    await layoutOf("copy", failing("create", "ENOSPC").files).activate("0.160.0");
  });

  it("is restored from .previous on a full disk", async () => {
    const layout = layoutOf("copy");
    await layout.activate("0.160.0");
    await layout.activate("0.161.0");
    expect(readFileSync(join(root, "bin/otelcol.previous"), "utf8")).toBe("0.160.0");
    await layoutOf("copy", failing("write", "ENOSPC").files).activate("0.160.0");
    expect([readFileSync(layout.stable, "utf8"), readdirSync(join(root, "bin"))]).toEqual(["0.160.0", ["otelcol"]]);
  });
});

describe("a version's folder", () => {
  it("is either intact or absent, wherever its removal is interrupted", async () => {
    for (let call = 1; call <= 2; call++) {
      const { files } = failing("unlink", "EIO", call);
      writeFileSync(join(root, "versions/0.160.0/install.json"), "{}");
      await expect(layoutOf("symlink", files).drop("0.160.0")).rejects.toThrow("EIO");
      expect(existsSync(join(root, "versions/0.160.0"))).toBe(false);
      await layoutOf("symlink").sweep();
      expect(names()).toEqual(["0.161.0"]);
      put("0.160.0");
    }
  });

  it("that was moved aside comes back when its successor cannot take its place", async () => {
    put(".staging-1", "new bytes");
    const { files, state } = failing("rename", "EIO", 2);
    const [placed] = await Promise.allSettled([
      layoutOf("symlink", files).place(join(root, "versions/.staging-1"), "0.160.0"),
    ]);
    expect([placed?.status, state.calls]).toEqual(["rejected", 3]);
    state.broken = false;
    await layoutOf("symlink", files).sweep(); // as at the next start
    expect(names()).toEqual(["0.160.0", "0.161.0"]);
    expect(readFileSync(join(root, "versions/0.160.0/otelcol"), "utf8")).toBe("0.160.0");
  });

  it("of the active or the previous version is never pruned, regardless of age or keepVersions [U74][H7]", async () => {
    const [early, late] = ["2026-01-01T00:00:00.000Z", "2026-02-01T00:00:00.000Z"];
    const all = ["0.158.0", "0.159.0", "0.160.0", "0.161.0"];
    for (const active of all)
      for (const previousVersion of all.filter((it) => it !== active)) {
        for (const version of all) {
          put(version);
          const isSpared = version === active || version === previousVersion;
          await writeMarker(systemFiles, join(root, "versions", version), {
            version,
            archiveSha256: "a".repeat(64),
            binarySha256: "b".repeat(64),
            previousVersion: version === active ? previousVersion : "",
            installedAt: isSpared ? early : late,
            source: "package",
          });
        }
        const layout = layoutOf("symlink");
        await layout.activate(active);
        await layout.prune(3);
        expect(names()).toHaveLength(3);
        await layout.prune(1);
        expect(names()).toEqual([active, previousVersion].toSorted());
      }
  });

  it("that was moved aside is not restored if its replacement is in place", async () => {
    put(".replaced-0.160.0", "former bytes");
    symlinkSync("versions/0.160.0", join(root, "current"));
    await layoutOf("symlink").sweep();
    expect(names()).toEqual(["0.160.0", "0.161.0"]);
    expect(readFileSync(join(root, "versions/0.160.0/otelcol"), "utf8")).toBe("0.160.0");
  });
});
