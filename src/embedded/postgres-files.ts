/**
 * Where PostgreSQL's cluster is, and who runs it. PostgreSQL refuses root, so root starts it as another account. If
 * that account cannot reach the data folder, as below a home with mode 0700, the cluster moves to /var/lib/myriarch.
 */
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { chmod, mkdir, realpath, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { makeFolder } from "../files/make-folder.ts";
import { ignoreMissing, readKept, writeFileWhole } from "./files.ts";

const run = promisify(execFile);

type Account = { uid: number; gid: number };
export type PostgresHome = {
  /** A folder that PostgreSQL's account can access. It contains the cluster, in `data`. */
  home: string;
  cluster: string;
  account: Account | undefined;
};

const MOVED_ROOT = "/var/lib/myriarch";
const POINTER = "postgres-moved-to";
const USED_BY = "data-folder";

/** Finds or creates PostgreSQL's home folder for `dataDir`. Under root, also picks an account that can access it. */
export async function preparePostgresHome(dataDir: string, log: (line: string) => void): Promise<PostgresHome> {
  const isRoot = process.getuid?.() === 0;
  const account = isRoot ? await findAccount(log) : undefined;
  const home = account === undefined ? join(dataDir, "postgres") : await reachableHome(dataDir, account, log);
  await mkdir(home, { recursive: true, mode: 0o755 });
  const cluster = join(home, "data");
  const owner = await stat(cluster).catch(ignoreMissing);
  if (owner !== undefined && !isRoot && owner.uid !== process.getuid?.())
    throw new Error(
      `${cluster} belongs to another user (uid ${owner.uid}); start as that user, or use another data folder`,
    );
  return {
    home,
    cluster,
    // An existing cluster keeps its account, whatever accounts have appeared since.
    account: owner === undefined || account === undefined ? account : { uid: owner.uid, gid: owner.gid },
  };
}

async function findAccount(log: (line: string) => void): Promise<Account> {
  const existing = (await lookUp("postgres")) ?? (await lookUp("myriarch"));
  if (existing !== undefined) return existing;
  const nologin = ["/usr/sbin/nologin", "/sbin/nologin"];
  const shells = await Promise.all(nologin.map((path) => stat(path).catch(ignoreMissing)));
  const shell = nologin[shells.findIndex((found) => found !== undefined)] ?? "/bin/false";
  const created = await run("useradd", ["--system", "--no-create-home", "--shell", shell, "myriarch"]).then(
    () => lookUp("myriarch"),
    (error: Error) => {
      log(`no system account could be created (${error.message.split("\n")[0] ?? ""})`);
      return undefined;
    },
  );
  if (created !== undefined) return created;
  const nobody = await lookUp("nobody");
  if (nobody === undefined)
    throw new Error(
      "PostgreSQL cannot run as root, and no other account exists: set DATABASE_URL, or start as a regular user",
    );
  log('PostgreSQL runs as the user "nobody", which other programs may share');
  return nobody;
}

async function lookUp(name: string): Promise<Account | undefined> {
  const id = (flag: string): Promise<number | undefined> =>
    run("id", [flag, name]).then(
      ({ stdout }) => Number(stdout.trim()),
      () => undefined, // no such account
    );
  const [uid, gid] = [await id("-u"), await id("-g")];
  return uid === undefined || gid === undefined || uid === 0 ? undefined : { uid, gid };
}

/** PostgreSQL's home, if it is outside the data folder. */
export async function movedHome(dataDir: string): Promise<string | undefined> {
  const pointer = join(dataDir, POINTER);
  const text = await readKept(pointer);
  if (text === undefined) return undefined;
  const home = text.trim();
  if (home !== "" && (text.endsWith("\n") || existsSync(join(home, "data", "PG_VERSION")))) return home;
  throw new Error(`${pointer} is damaged. Write the path of this installation's folder in ${MOVED_ROOT} into it`);
}

async function reachableHome(dataDir: string, account: Account, log: (line: string) => void): Promise<string> {
  const moved = await movedHome(dataDir);
  if (moved !== undefined) return await claim(moved, dataDir);
  const here = join(dataDir, "postgres");
  await mkdir(here, { recursive: true });
  await chmod(here, 0o755); // regardless of the umask
  if (await reaches(account, here)) return here;
  if ((await stat(join(here, "data")).catch(ignoreMissing)) !== undefined)
    throw new Error(`PostgreSQL's account (uid ${account.uid}) cannot access its cluster in ${here}`);
  // Random: a data folder that is deleted and created again must not inherit the old cluster.
  const there = join(MOVED_ROOT, randomBytes(8).toString("hex"));
  await makeFolder(there, 0o755);
  if (!(await reaches(account, there)))
    throw new Error(
      `PostgreSQL's account (uid ${account.uid}) can access neither ${here} nor ${there}: set DATABASE_URL`,
    );
  await rm(here, { recursive: true, force: true });
  await writeFileWhole(join(dataDir, POINTER), `${there}\n`);
  log(`PostgreSQL's account cannot access ${here}; its data is in ${there}`);
  return await claim(there, dataDir);
}

/** The data folder that uses `home`, if `dataDir` is only a copy of it. A folder that was moved keeps its cluster. */
export async function originalOf(home: string, dataDir: string): Promise<string | undefined> {
  const user = await realpath((await readKept(join(home, USED_BY)))?.trim() || dataDir).catch(() => undefined);
  if (user === undefined || user === (await realpath(dataDir))) return undefined;
  return (await readKept(join(user, POINTER)))?.trim() === home ? user : undefined;
}

/** A copy of a data folder names the same cluster, and must not change it. */
async function claim(home: string, dataDir: string): Promise<string> {
  const user = await originalOf(home, dataDir);
  if (user !== undefined)
    throw new Error(
      `${dataDir} is a copy of ${user}, and both name the database in ${home}. To move the installation, rename the original folder. To copy it, use myriarchd backup and restore`,
    );
  await makeFolder(home, 0o755);
  await writeFileWhole(join(home, USED_BY), `${await realpath(dataDir)}\n`);
  return home;
}

const reaches = ({ uid, gid }: Account, folder: string): Promise<boolean> =>
  run("/bin/sh", ["-c", 'cd "$1"', "sh", folder], { uid, gid, cwd: "/", env: {} }).then(
    () => true,
    () => false, // `cd` failed, so the account has no access
  );
