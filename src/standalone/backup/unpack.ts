/** Unpacks a tar archive, compressed or not. It writes nothing outside its folder, also for absolute paths. */
import { createHash } from "node:crypto";
import { createReadStream, createWriteStream } from "node:fs";
import { copyFile, mkdir, open } from "node:fs/promises";
import { dirname, join } from "node:path";
import { PassThrough } from "node:stream";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import { extract } from "tar-stream";

export type Unpacked = {
  /** The SHA-256 of each file. */
  hashes: Map<string, string>;
  /** The target of each symbolic link. None is created. */
  links: Map<string, string>;
};

const GZIP = Buffer.from([0x1f, 0x8b]);
const END_OF_TAR = Buffer.alloc(1024);

/** Joining to the root removes every `..`. */
const below = (name: string): string => join("/", name).slice(1);

export async function unpack(archive: string, folder: string): Promise<Unpacked> {
  const unpacked: Unpacked = { hashes: new Map(), links: new Map() };
  const decompress = (await isCompressed(archive)) ? createGunzip() : new PassThrough();
  const entries = extract();
  const write = async (): Promise<void> => {
    for await (const entry of entries) {
      const { type, linkname, mode } = entry.header;
      const name = below(entry.header.name);
      const path = join(folder, name);
      await mkdir(type === "directory" ? path : dirname(path), { recursive: true, mode: 0o700 });
      if (type === "symlink") unpacked.links.set(name, linkname ?? "");
      if (type === "link") await copyFile(join(folder, below(linkname ?? "")), path);
      if (type !== "file") {
        entry.resume();
        continue;
      }
      const hash = createHash("sha256");
      async function* chunks(): AsyncGenerator<Buffer> {
        for await (const chunk of entry as AsyncIterable<Buffer>) {
          hash.update(chunk);
          yield chunk;
        }
      }
      await pipeline(chunks(), createWriteStream(path, { mode: (mode & 0o100) | 0o600 }));
      unpacked.hashes.set(name, hash.digest("hex"));
    }
  };
  const results = await Promise.allSettled([pipeline(createReadStream(archive), decompress, entries), write()]);
  const errors = results.flatMap((it) => (it.status === "rejected" ? [it.reason as NodeJS.ErrnoException] : []));
  if (errors.length === 0) return unpacked;
  // A failed system call, as on a full disk, is no fault of the archive.
  throw (
    errors.find(({ syscall }) => syscall) ?? new Error(`the archive is damaged or incomplete (${errors[0]?.message})`)
  );
}

/** Throws if a plain archive lacks its end. Without that check, one that ends between two files would pass. */
async function isCompressed(archive: string): Promise<boolean> {
  const handle = await open(archive);
  try {
    const has = async (bytes: Buffer, position: number): Promise<boolean> =>
      position >= 0 && bytes.equals((await handle.read(Buffer.alloc(bytes.length), { position })).buffer);
    if (await has(GZIP, 0)) return true;
    if (await has(END_OF_TAR, (await handle.stat()).size - END_OF_TAR.length)) return false;
    throw new Error("it is no complete tar archive");
  } finally {
    await handle.close();
  }
}
