/** The folder with all data of an embedded installation. One process at a time owns it. */
import { chmod, mkdir, realpath } from "node:fs/promises";
import { join, resolve } from "node:path";
import { CLONE } from "./clone.ts";
import { tryLock } from "./lock-file.mjs";
import { openPortBook, type PortBook } from "./ports.ts";

export type DataFolder = { path: string; ports: PortBook; release(): void };

/** `MYRIARCH_DATA`, or `.myriarch` in the clone. An installed package uses the working directory. */
export const defaultDataDir = (env: NodeJS.ProcessEnv = process.env): string =>
  resolve(env["MYRIARCH_DATA"] || join(CLONE ?? ".", ".myriarch"));

/** Opens and locks the folder. If another process has the lock, throws an error that names that process. */
export async function openDataFolder(
  dataDir: string,
  log: (line: string) => void,
  option = "MYRIARCH_DATA",
): Promise<DataFolder> {
  const path = await makePrivate(dataDir).catch((cause: NodeJS.ErrnoException) => {
    if (!["EACCES", "EPERM", "EROFS"].includes(cause.code ?? "")) throw cause;
    throw new Error(
      `This account cannot use the data folder ${dataDir} (${cause.code}). If another account created it, as with sudo, start as that account. Otherwise set ${option} to another folder.`,
    );
  });
  const lock = lockFolder(path);
  if (!lock.held)
    throw new Error(
      `${path} is in use by process ${lock.owner.pid}. Stop that process, or set ${option} to another folder to run a second instance.`,
    );
  try {
    return { path, ports: await openPortBook(join(path, "ports.json"), log), release: lock.release };
  } catch (error) {
    lock.release();
    throw error;
  }
}

function lockFolder(path: string): ReturnType<typeof tryLock> {
  try {
    return tryLock(join(path, "lock"), `Myriarch's data folder ${path}`);
  } catch (cause) {
    if (!["ENOSPC", "EDQUOT"].includes((cause as NodeJS.ErrnoException).code ?? "")) throw cause;
    throw new Error(`the disk of ${path} is full. Free some space, for example in ${join(path, "logs")}`, { cause });
  }
}

/** Returns the real path. */
async function makePrivate(dataDir: string): Promise<string> {
  await mkdir(join(dataDir, "logs"), { recursive: true, mode: 0o700 });
  const path = await realpath(dataDir);
  // Under root, PostgreSQL's account must traverse this folder. Secrets have their own modes.
  await chmod(path, process.getuid?.() === 0 ? 0o711 : 0o700);
  return path;
}
