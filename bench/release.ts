/** Compares a benchmark with a released commit, which runs its own copy of it. */
import { execFile } from "node:child_process";
import { mkdtemp, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { atMostTimes, withoutTarget, type Figure } from "./report.ts";

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, "..");

const RELEASES: Readonly<Record<string, string>> = {
  "0.3.0": "bf7b3f0c",
  "0.4.0": "ddf5259c",
  "0.5.0": "899f6478",
  "0.6.0": "6aac98a8",
};
/** The largest ratios to a release. */
const TARGETS = [
  { release: "0.5.0", name: /hosts: server CPU per host/, most: 1.1 },
  { release: "0.5.0", name: /^reports of \d+ hosts at rest$/, most: 1 },
  { release: "0.5.0", name: /^idle CPU|^CPU while counts/, most: 0.5 },
] as const;

/** `release` is a version or a commit. Its code uses the packages of this checkout. */
export async function withCheckout<T>(release: string, work: (root: string) => Promise<T>): Promise<T> {
  const folder = await mkdtemp(join(tmpdir(), "myriarch-release-"));
  try {
    await run("git", ["clone", "--quiet", "--shared", "--no-checkout", ROOT, folder]);
    await run("git", ["checkout", "--quiet", "--detach", RELEASES[release] ?? release, "--"], { cwd: folder });
    await symlink(join(ROOT, "node_modules"), join(folder, "node_modules"));
    return await work(folder);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** One ratio for each figure that both have measured. */
export const ratiosTo = (release: string, ours: readonly Figure[], theirs: readonly Figure[]): Figure[] =>
  ours.flatMap(({ name, ours: value, unit }) => {
    const other = theirs.find((it) => it.name === name)?.ours;
    if (other === undefined || other <= 0) return [];
    const most = TARGETS.find((it) => it.release === release && it.name.test(name))?.most;
    const figure = atMostTimes(
      `${name.replace(/ vs\. one fleet.*/, "")} vs. ${release}`,
      value,
      other,
      most ?? 1,
      unit,
    );
    return most === undefined ? withoutTarget(figure) : figure;
  });
