/** Global setup of the host tests: builds our package and starts the shared installation. */
import { chmod, copyFile, link, mkdir, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestProject } from "vitest/node";
import { buildDeb } from "../../../scripts/build-deb.ts";
import { missingOf, NEEDS } from "../../../scripts/testing/requirements.ts";
import { processStart } from "../../../src/embedded/lock-file.mjs";
import { createTestAuthority, type Issued } from "../../support/fakes/certificates.ts";
import { cachedExecutable, sharedExecutable } from "../../support/processes/executable.ts";
import { FAULTY_UPDATER } from "../../support/processes/updater-scripts.ts";
import { CGROUPS, removeCgroup } from "./cgroups.ts";
import { startInstallation, type Installation } from "./installation.ts";
import { DNS_NAMES } from "./network.ts";
import { prepare } from "./prepare.ts";

export type Site = {
  folder: string;
  cgroup: string;
  rootFs: string;
  /** Packages, collector binaries, `faulty-updater`, `trusted_root.json` and `ca.crt`; mounted in every host. */
  downloads: string;
  tls: Issued;
  installation: Installation;
};

declare module "vitest" {
  interface ProvidedContext {
    /** Null if this machine cannot boot test hosts. */
    site: Site | null;
  }
}

const PREFIX = "myriarch-host-";

export async function setup(project: TestProject): Promise<() => Promise<void>> {
  const ends: (() => Promise<unknown>)[] = [];
  const teardown = async (): Promise<void> => {
    for (const end of ends.toReversed()) await end();
  };
  const missing = missingOf(NEEDS["host"]);
  if (missing.length > 0) {
    const why = `the host tests need ${missing.join(", ")}`;
    if (process.env["CI"] === "true") throw new Error(why);
    console.warn(`skipped: ${why}`);
    project.provide("site", null);
    return teardown;
  }
  try {
    project.provide("site", await openSite((end) => ends.push(end)));
    return teardown;
  } catch (error) {
    await teardown();
    throw error;
  }
}

export async function openSite(onEnd: (end: () => Promise<unknown>) => void): Promise<Site> {
  await removeKilledRuns();
  const name = `${PREFIX}${process.pid}`;
  const folder = join(tmpdir(), name);
  const downloads = join(folder, "downloads");
  process.umask(0o022); // the workers inherit it, and create the root folders of the hosts
  await mkdir(folder);
  onEnd(() => removeRun(name));
  await chmod(folder, 0o711); // PostgreSQL's user must be able to traverse it
  await mkdir(downloads);

  const { rootFs, packages, releases } = await prepare();
  await buildDeb("updater", downloads, "none", cachedExecutable);
  await linkOrCopy(await sharedExecutable(FAULTY_UPDATER), join(downloads, "faulty-updater"));
  const installation = await startInstallation(join(folder, "server"), releases, onEnd);

  const authority = await createTestAuthority();
  const tls = await authority.issue({ commonName: "Myriarch host tests", dns: DNS_NAMES });
  await writeFile(join(downloads, "ca.crt"), `${authority.ca}\n`);
  await copyFile(installation.trustedRootFile, join(downloads, "trusted_root.json"));
  for (const { fileName, path } of packages) await linkOrCopy(path, join(downloads, fileName));
  for (const { version, binary } of releases) await linkOrCopy(binary, join(downloads, `otelcol-${version}`));
  return { folder, cgroup: join(CGROUPS, name), rootFs, downloads, tls, installation };
}

const linkOrCopy = (from: string, to: string): Promise<void> => link(from, to).catch(() => copyFile(from, to));

async function removeRun(name: string): Promise<void> {
  await removeCgroup(join(CGROUPS, name));
  await rm(join(tmpdir(), name), { recursive: true, force: true });
}

/** Removes the files and cgroups that killed test runs left behind. Their hosts and servers died with them. */
async function removeKilledRuns(): Promise<void> {
  for (const name of await readdir(tmpdir())) {
    const pid = Number(new RegExp(`^${PREFIX}(\\d+)$`).exec(name)?.[1]);
    if (Number.isInteger(pid) && processStart(pid) === undefined) await removeRun(name);
  }
}
