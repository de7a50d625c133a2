/** Writes a compressed tar archive from files that a running server may replace or delete. */
import { createHash } from "node:crypto";
import { createWriteStream } from "node:fs";
import { open, readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { pack, type Pack } from "tar-stream";
import { ignoreMissing } from "../../embedded/files.ts";

export type Archive = {
  /** Adds `name`, a file or folder in `root`. Follows links, because a depot may be on another disk. */
  add(root: string, name: string, isLeftOut?: (name: string) => boolean): Promise<void>;
  /** The SHA-256 of each file so far. */
  hashes: ReadonlyMap<string, string>;
};

export async function writeArchive(file: string, fill: (archive: Archive) => Promise<void>): Promise<void> {
  const tar = pack();
  const hashes = new Map<string, string>();
  const add: Archive["add"] = async (root, name, isLeftOut) => {
    if (isLeftOut?.(name) === true) return;
    const path = join(root, name);
    const found = await stat(path).catch(ignoreMissing);
    if (found?.isDirectory() === true) {
      tar.entry({ name, type: "directory", mode: 0o700 }).on("error", () => undefined); // the pipeline fails too
      for (const child of (await readdir(path).catch(ignoreMissing)) ?? [])
        await add(root, join(name, child), isLeftOut);
    }
    const hash = found?.isFile() === true ? await addFile(tar, path, name).catch(ignoreMissing) : undefined;
    if (hash !== undefined) hashes.set(name, hash);
  };
  // The fastest level, because most bytes are collector archives, which are compressed already.
  const written = pipeline(tar, createGzip({ level: 1 }), createWriteStream(file, { mode: 0o600, flush: true }));
  void fill({ add, hashes }).then(
    () => tar.finalize(),
    (error: Error) => tar.destroy(error),
  );
  await written;
}

async function addFile(tar: Pack, path: string, name: string): Promise<string> {
  const handle = await open(path);
  try {
    const { size, mode, mtime, uid, gid } = await handle.stat();
    const hash = createHash("sha256");
    async function* chunks(): AsyncGenerator<Buffer> {
      if (size === 0) return;
      for await (const chunk of handle.createReadStream({ end: size - 1 }) as AsyncIterable<Buffer>) {
        hash.update(chunk);
        yield chunk;
      }
    }
    await pipeline(Readable.from(chunks()), tar.entry({ name, size, mtime, uid, gid, mode: mode & 0o700 }));
    return hash.digest("hex");
  } finally {
    await handle.close();
  }
}
