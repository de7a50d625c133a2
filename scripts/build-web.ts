/**
 * `npm run build`: builds the web UI into `web/dist`, with compressed copies and a stamp that identifies the sources.
 * If a page exceeds its size budget, the build fails and the previous one stays in place.
 */
import { existsSync } from "node:fs";
import { readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { brotliCompressSync, constants, gzipSync } from "node:zlib";
import { fileURLToPath } from "node:url";
import { build } from "vite";
import { checkSizes, pagesOf, type Chunk } from "./packaging/web-sizes.ts";
import { sourcesOf } from "../src/embedded/web-build.mjs";

const ROOT = fileURLToPath(new URL("..", import.meta.url));
const DIST = join(ROOT, "web", "dist");
const NEXT = join(ROOT, "web", `.dist-${process.pid}`);
const COMPRESSED = /\.(js|css|svg|html)$/;

// Vite reads NODE_ENV, so a build started by a test would otherwise produce the larger development bundle.
process.env["NODE_ENV"] = "production";

try {
  const stamp = sourcesOf(ROOT);
  await build({ configFile: join(ROOT, "web", "vite.config.ts"), logLevel: "warn", build: { outDir: NEXT } });
  const manifest = JSON.parse(await readFile(join(NEXT, ".vite", "manifest.json"), "utf8")) as Record<string, Chunk>;
  const files = new Set(
    Object.values(manifest).flatMap(({ file, css = [], assets = [] }) => [file, ...css, ...assets]),
  );
  const sizes = new Map<string, number>();
  for (const file of [...files, "index.html"].filter((name) => COMPRESSED.test(name))) {
    const bytes = await readFile(join(NEXT, file));
    const gzip = gzipSync(bytes, { level: 9 });
    sizes.set(file, gzip.length);
    await writeFile(join(NEXT, `${file}.gz`), gzip);
    await writeFile(
      join(NEXT, `${file}.br`),
      brotliCompressSync(bytes, { params: { [constants.BROTLI_PARAM_QUALITY]: 11 } }),
    );
  }
  const pages = pagesOf(manifest, (file) => sizes.get(file) ?? 0);
  for (const { name, js, css } of pages)
    console.log(`${name.padEnd(28)} ${kb(js)} of JavaScript, ${kb(css)} of CSS (gzip)`);
  const complaints = checkSizes(pages);
  if (complaints.length > 0) throw new Error(complaints.join("\n"));
  await writeFile(join(NEXT, ".stamp"), stamp);
  if (existsSync(DIST)) await rm(DIST, { recursive: true });
  await rename(NEXT, DIST);
} catch (error) {
  console.error(`the web UI build failed: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 1;
} finally {
  await rm(NEXT, { recursive: true, force: true });
}

function kb(bytes: number): string {
  return `${(bytes / 1000).toFixed(1)} kB`;
}
