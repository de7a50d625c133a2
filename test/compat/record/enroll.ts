/** Runs `myriarch-updater enroll` on a booted Debian host, like the host tests, and keeps the files that it wrote. */
import { cp, mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { buildDeb } from "../../../scripts/build-deb.ts";
import { CGROUPS } from "../../host/support/cgroups.ts";
import { bootMachine } from "../../host/support/machine.ts";
import { DNS_NAMES, networkFiles, openNetwork, SOCKETS } from "../../host/support/network.ts";
import { buildRootFs } from "../../host/support/prepare.ts";
import { SUPERVISOR_VERSIONS } from "../../host/support/releases.ts";
import { buildUpstreamPackage, SUPERVISOR_PACKAGE } from "../../host/support/upstream-packages.ts";
import { createTestAuthority } from "../../support/fakes/certificates.ts";
import { cachedExecutable } from "../../support/processes/executable.ts";
import { buildSupervisor } from "../../support/processes/go-peers.ts";
import { WAITING_HOST } from "../support/enrolled-host.ts";
import type { Standalone } from "../support/standalone.ts";
import { withClosers } from "./recording.ts";

const STATE = "var/lib/myriarch-updater";

/** Copies the written files to `enrolled/`, and the updater's state to the host's folder. */
export const recordEnrollment = ({ path, url }: Standalone): Promise<void> =>
  withClosers(async (onEnd) => {
    const folder = await mkdtemp(join(tmpdir(), "myriarch-enroll-"));
    onEnd(() => rm(folder, { recursive: true }));
    const [root, sockets, port] = [join(folder, "upper"), join(folder, "sockets"), Number(new URL(url).port)];
    await prepareHost(root, path, port);
    await mkdir(sockets);
    const tls = await (await createTestAuthority()).issue({ commonName: "unused backend", dns: DNS_NAMES });
    const network = await openNetwork(sockets, url, tls, port);
    onEnd(() => network.close());
    const machine = await bootMachine({
      name: WAITING_HOST,
      rootFs: await buildRootFs(),
      folder,
      cgroup: join(CGROUPS, basename(folder)),
      mounts: { [SOCKETS]: sockets },
    });
    onEnd(() => machine.stop());
    const { code, stdout, stderr } = await machine.exec(`systemctl start test-server.socket
dpkg --force-unsafe-io --install ./*.deb
myriarch-updater enroll --server ${url} --token-file token --ca-file ca.pem --trusted-root trusted_root.json
systemctl stop myriarch-updater`);
    if (code !== 0) throw new Error(`enrolling ${WAITING_HOST} exited with ${code}:\n${stdout}${stderr}`);
    for (const [, file = ""] of stdout.matchAll(/^Wrote (\S+)$/gm))
      await cp(join(root, file), join(path, "enrolled", file));
    await cp(join(root, STATE), join(path, "hosts", WAITING_HOST, STATE), { recursive: true });
  });

async function prepareHost(root: string, installation: string, serverPort: number): Promise<void> {
  const files = { ...networkFiles(WAITING_HOST, serverPort).files, "etc/hostname": `${WAITING_HOST}\n` };
  for (const [file, text] of Object.entries(files)) {
    await mkdir(dirname(join(root, file)), { recursive: true });
    await writeFile(join(root, file), text);
  }
  const home = join(root, "root");
  for (const file of ["data/enroll/token", "data/enroll/ca.pem", "authority/trusted_root.json"])
    await cp(join(installation, file), join(home, basename(file)));
  const supervisor = await buildUpstreamPackage(
    SUPERVISOR_PACKAGE,
    SUPERVISOR_VERSIONS.current,
    await buildSupervisor("current"),
  );
  await cp(supervisor.path, join(home, supervisor.fileName));
  await buildDeb("updater", home, "none", cachedExecutable);
}
