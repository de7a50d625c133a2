/**
 * `npx node scripts/as-new-user.ts COMMAND…` runs a command as a new user would: without root, with umask 0002 and an
 * empty home, without micromamba or Temporal, in a copy of this clone that has nothing installed. Root runs it as `nobody`.
 */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { signalProcess } from "../src/embedded/processes.ts";
import { findOnPath } from "../src/embedded/tool-folders.mjs";
import { readCounts, recordCounts } from "./testing/counts.ts";
import { plainTmpdir } from "./testing/memory-folder.ts";

const ROOT = dirname(import.meta.dirname);
const HIDDEN_PROGRAMS = ["micromamba", "temporal", "temporal-test-server"];
/** These lead to the caller's folders and programs. Mirrors and proxies stay. */
const OWN_VARIABLES =
  /^(npm_(?!config_(registry|(https_|no)?proxy)$)|XDG_|NODE(_COMPILE_CACHE)?$|TMPDIR$|MYRIARCH_(CACHE|CONFIG|\w+_BIN)$)/;

const [command, ...args] = process.argv.slice(2);
if (command === undefined) throw new Error("usage: as-new-user.ts COMMAND [ARGUMENT…]");
const idOf = (flag: string): number => Number(execFileSync("id", [flag, "nobody"]));
const account = process.getuid?.() === 0 ? { uid: idOf("-u"), gid: idOf("-g") } : undefined;
process.umask(0o002);
const folder = fs.mkdtempSync(join(plainTmpdir(), "new user-"));
try {
  const [HOME, clone, counts] = [join(folder, "home"), join(folder, "myriarch"), join(folder, "counts")];
  fs.mkdirSync(HOME);
  fs.writeFileSync(counts, "");
  copyClone(clone);
  const PATH = linkPrograms(join(folder, "bin"));
  if (account) execFileSync("chown", ["-Rh", `${account.uid}:${account.gid}`, folder]);
  const kept = Object.fromEntries(Object.entries(process.env).filter(([name]) => !OWN_VARIABLES.test(name)));
  const env = {
    ...kept,
    HOME,
    PATH,
    PWD: clone,
    MYRIARCH_COUNTS: counts,
    ...(account && { USER: "nobody", LOGNAME: "nobody" }),
  };
  const child = spawn(command, args, { cwd: clone, env, stdio: "inherit", detached: true, ...account });
  // npm's shell does not pass signals on, so the whole group gets them.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
    process.on(signal, () => signalProcess(-Number(child.pid), signal));
  await once(child, "exit");
  const recorded = readCounts(counts);
  recordCounts(recorded.counts, recorded.failures);
  process.exitCode = child.exitCode ?? 1;
} finally {
  fs.rmSync(folder, { recursive: true, force: true });
}

/** Includes uncommitted changes. The files get the modes of a new checkout. */
function copyClone(to: string): void {
  const git = (cwd: string, ...words: string[]): string =>
    execFileSync("git", words, { cwd, encoding: "utf8", maxBuffer: Infinity });
  git(ROOT, "clone", "--quiet", "--no-checkout", "--no-hardlinks", ".", to);
  for (const name of git(ROOT, "ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0")) {
    const found = fs.statSync(join(ROOT, name), { throwIfNoEntry: false });
    if (found?.isFile() !== true) continue;
    fs.mkdirSync(dirname(join(to, name)), { recursive: true });
    fs.writeFileSync(join(to, name), fs.readFileSync(join(ROOT, name)), { mode: found.mode & 0o100 ? 0o777 : 0o666 });
  }
  git(to, "reset", "--quiet");
}

/** Returns the user's PATH. Links in `bin` replace each folder that has a hidden program. */
function linkPrograms(bin: string): string {
  const folders = (process.env["PATH"] ?? "")
    .split(delimiter)
    .filter(
      (path) =>
        !path.includes("node_modules") &&
        spawnSync("/bin/sh", ["-c", 'cd "$0"', path], { cwd: "/", ...account }).status === 0,
    )
    .map((path, at) => {
      const names = fs.readdirSync(path);
      if (!names.some((name) => HIDDEN_PROGRAMS.includes(name))) return path;
      const links = join(bin, String(at));
      fs.mkdirSync(links, { recursive: true });
      for (const name of names)
        if (!HIDDEN_PROGRAMS.includes(name)) fs.symlinkSync(join(path, name), join(links, name));
      return links;
    });
  const PATH = folders.join(delimiter);
  if (findOnPath("npm", { PATH }).length === 0)
    throw new Error('the account "nobody" cannot run npm: install Node.js for all users');
  return PATH;
}
