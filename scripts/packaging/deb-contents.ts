/** What the Debian packages put on a machine. */
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { publicTrustedRoot } from "../../src/verify/public-root.ts";
import { buildExecutable } from "../build-executable.ts";
import { fillInstallation, SERVER_PROGRAMS } from "./installation.ts";
import { licensesOf } from "./licenses.ts";
import { ownNode } from "./target-node.ts";

export const ROOT = fileURLToPath(new URL("../../", import.meta.url));
export const UNITS = "usr/lib/systemd/system";
export const MACHINES = [
  { target: "linux-x64", debian: "amd64", rpm: "x86_64" },
  { target: "linux-arm64", debian: "arm64", rpm: "aarch64" },
] as const;
export type Machine = (typeof MACHINES)[number];
/** This machine's architecture. Undefined on a platform that cannot build packages. */
export const MACHINE = MACHINES.find(({ target }) => target === `${process.platform}-${process.arch}`);

/** Maps the files in deploy/debian/server to their installed paths. */
const SERVER_FILES = {
  "server.yaml": "etc/myriarch/server.yaml",
  "depot.yaml": "etc/myriarch/depot.yaml",
  "myriarchd.service": `${UNITS}/myriarchd.service`,
  "myriarch-depot.service": `${UNITS}/myriarch-depot.service`,
  "sysusers.conf": "usr/lib/sysusers.d/myriarch-server.conf",
  "tmpfiles.conf": "usr/lib/tmpfiles.d/myriarch-server.conf",
};

/** The executable, its units and the public trusted root. No configuration: dpkg would prompt after enrollment wrote it. */
export async function fillUpdater(tree: string, build = buildExecutable, machine = MACHINE): Promise<void> {
  const program = join(tree, "usr/bin/myriarch-updater");
  renameSync(await build(dirname(program)), program);
  for (const name of ["myriarch-updater.service", "opampsupervisor.service.d"])
    copy(`deploy/systemd/${name}`, join(tree, UNITS, name));
  for (const name of ["myriarch-updater.service", "opampsupervisor.service.d/60-myriarch-prepare.conf"]) {
    const unit = join(tree, UNITS, name);
    put(unit, readFileSync(unit, "utf8").replace("/usr/local/bin/", "/usr/bin/"));
  }
  put(join(tree, "usr/share/myriarch-updater/trusted_root.json"), publicTrustedRoot());
  mkdirSync(join(tree, "etc/myriarch"), { recursive: true });
  // the unit does not start without the folders that it may write to
  for (const path of ["var/lib/myriarch-updater", "opt/otelcol"]) mkdirSync(join(tree, path), { recursive: true });
  const licences = execFileSync(program, ["--licences"], { encoding: "utf8", maxBuffer: Infinity });
  put(join(tree, "usr/share/doc/myriarch-updater/copyright"), licences);
  // The licenses are the same everywhere, but only the executable for this machine can print them here.
  if (machine !== MACHINE) renameSync(await build(dirname(program), undefined, machine?.target), program);
}

/** Adds the same files as the image has, plus Node. Native code and worker threads rule out a single executable. */
export async function fillServer(tree: string): Promise<void> {
  const [home, doc] = [join(tree, "usr/lib/myriarch"), join(tree, "usr/share/doc/myriarch-server")];
  const packages = await fillInstallation(home);
  cpSync(ownNode(), join(home, "node"));
  for (const name of SERVER_PROGRAMS) put(join(tree, "usr/bin", name), launcher(name), 0o755);
  for (const [name, path] of Object.entries(SERVER_FILES)) copy(`deploy/debian/server/${name}`, join(tree, path));
  copy("docs", doc);
  put(join(doc, "copyright"), await licensesOf(ROOT, packages));
}

const launcher = (name: string): string => `#!/bin/sh
home=$(dirname "$(readlink -f "$0")")/../lib/myriarch
PATH="$home:$PATH" exec "$home/node" "$home/lib/bin/${name}.js" "$@"
`;

function copy(path: string, to: string): void {
  cpSync(join(ROOT, path), to, { recursive: true });
}

function put(path: string, text: string, mode = 0o644): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { mode });
}
