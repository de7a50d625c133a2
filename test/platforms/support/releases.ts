/** Adds files for another platform to the installation of the host tests. */
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { openSigningAuthority } from "../../../src/demo/signing/authority.ts";
import { publishRelease } from "../../../src/demo/signing/release.ts";
import { assetName } from "../../../src/domain/artifact/asset.ts";
import { DOWNLOADS } from "../../host/support/host.ts";
import { DISTRIBUTION, FIRST, SECOND } from "../../host/support/releases.ts";
import { site } from "../../host/support/site.ts";
import { buildArchive, buildCollector, type GoSystem } from "../../support/processes/go-peers.ts";

/** A version whose collector passes preflight, and exits 1.5 s after each start. */
export const CRASHING = "0.170.0";

/** The collectors are built for this machine's processor, whatever `arch` says. */
export async function publishFor(os: GoSystem, arch: string): Promise<void> {
  const folder = dirname(site().installation.gitFolder);
  const authority = await openSigningAuthority(join(folder, "authority"));
  for (const claims of [{ version: FIRST }, { version: SECOND }, { version: CRASHING, exitsAfter: "1500ms" }]) {
    const { version } = claims;
    const archive = await buildArchive(version, await buildCollector({ ...claims, generation: "current" }, os), os);
    const name = assetName({ distribution: DISTRIBUTION, version, os, arch });
    await publishRelease(join(folder, "mirror"), authority, [{ name, content: await readFile(archive) }], {
      tag: `v${version}`,
    });
  }
}

/** Makes a file or folder visible in every host, and returns its path there. */
export async function share(path: string, name: string): Promise<string> {
  await promisify(execFile)("cp", ["-a", "--reflink=auto", path, join(site().downloads, name)]);
  return `${DOWNLOADS}/${name}`;
}
