import { cp, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { existsSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { ensureWebBuilt } from "../src/embedded/web-build.mjs";

const ROOT = fileURLToPath(new URL("../", import.meta.url));
/** A fake build script. It records that it ran, and writes the source stamp as the real build does. */
const BUILD = `
import { appendFileSync, mkdirSync, writeFileSync } from "node:fs";
import { sourcesOf } from "../src/embedded/web-build.mjs";
const root = process.cwd();
appendFileSync(root + "/builds", "x");
mkdirSync(root + "/web/dist", { recursive: true });
writeFileSync(root + "/web/dist/.stamp", sourcesOf(root));
`;
let clone: string;
const builds = async (): Promise<number> =>
  existsSync(join(clone, "builds")) ? (await readFile(join(clone, "builds"), "utf8")).length : 0;

beforeEach(async () => {
  clone = await mkdtemp(join(tmpdir(), "myriarch-web-"));
  for (const file of ["src/embedded/web-build.mjs", "src/embedded/lock-file.mjs"])
    await cp(join(ROOT, file), join(clone, file));
  for (const folder of ["scripts", "web/src", "node_modules/.bin", "node_modules/vite"])
    await mkdir(join(clone, folder), { recursive: true });
  await symlink(process.execPath, join(clone, "node_modules", ".bin", "node"));
  await writeFile(join(clone, "package-lock.json"), "{}");
  await writeFile(join(clone, "node_modules", "vite", "package.json"), "{}");
  await writeFile(join(clone, "web", "src", "main.tsx"), "1");
  await writeFile(join(clone, "scripts", "build-web.ts"), BUILD);
});
afterEach(() => rm(clone, { recursive: true, force: true }));

describe("the web UI build", () => {
  it("runs once for several starts, and not again until a source changes", async () => {
    expect(await Promise.all([ensureWebBuilt(clone), ensureWebBuilt(clone), ensureWebBuilt(clone)])).toEqual([
      true,
      true,
      true,
    ]);
    expect(await ensureWebBuilt(clone)).toBe(true);
    expect(await builds()).toBe(1);
    await writeFile(join(clone, "web", "src", "main.tsx"), "2");
    await writeFile(join(clone, "web", "src", "main.test.ts"), "not of the build");
    expect(await ensureWebBuilt(clone)).toBe(true);
    expect(await builds()).toBe(2);
    await writeFile(join(clone, "web", "src", "main.test.ts"), "still not");
    await ensureWebBuilt(clone);
    expect(await builds()).toBe(2);
  });
  it("reports a failure, and is retried at the next start", async () => {
    await writeFile(join(clone, "scripts", "build-web.ts"), "process.exitCode = 1;");
    expect(await ensureWebBuilt(clone)).toBe(false);
    await writeFile(join(clone, "scripts", "build-web.ts"), BUILD);
    expect(await ensureWebBuilt(clone)).toBe(true);
  });
  it("is skipped if Vite is not installed", async () => {
    await rm(join(clone, "node_modules", "vite"), { recursive: true });
    expect(await ensureWebBuilt(clone)).toBe(false);
    expect(await builds()).toBe(0);
  });
  it("succeeds without sources only if web/dist already exists", async () => {
    await rm(join(clone, "web", "src"), { recursive: true });
    expect(await ensureWebBuilt(clone)).toBe(false);
    await mkdir(join(clone, "web", "dist"));
    expect(await ensureWebBuilt(clone)).toBe(true);
  });
});
