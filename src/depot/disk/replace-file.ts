/** Replaces a small JSON file atomically: temporary name, fsync, rename, fsync of the folder. */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import type { Disk } from "./disk.ts";

/** Durable on return. A kill leaves the old file or the new one. */
export async function replaceFile(disk: Disk, name: string, content: object): Promise<void> {
  const temp = join(disk.tmp, `${name}.${randomUUID()}`);
  await disk.run(`write ${name}`, async (fs) => {
    const file = await fs.create(temp);
    try {
      try {
        await file.append(Buffer.from(`${JSON.stringify(content)}\n`));
        await file.sync();
      } finally {
        await file.close();
      }
      await fs.rename(temp, join(disk.path, name));
    } catch (error) {
      await fs.remove(temp).catch(() => undefined); // a failed disk is cleaned up after it recovers
      throw error;
    }
    await fs.syncFolder(disk.path);
  });
}
