/** Everything that must be downloaded or built before the box closes the network. */
import { missingOf, NEEDS } from "../../../scripts/testing/requirements.ts";
import { ensureCondaPackage } from "../../../src/embedded/conda.ts";
import { buildRootFs, type Prepared } from "../../host/support/prepare.ts";
import { FIRST, SECOND } from "../../host/support/releases.ts";
import { cached } from "../../support/cache.ts";
import { buildArchive, buildCollector, buildSupervisor } from "../../support/processes/go-peers.ts";
import { sh } from "./shell.ts";

export const CONDA = {
  "kubernetes-server": "1.34.3",
  "kubernetes-helm": "4.2.0",
  etcd: "3.4.16",
  "docker-compose": "5.5.1",
  postgresql: "18",
  "temporalio-cli": "1.7.0",
};
/** What our Dockerfiles and the stand-in images install. */
const DEBIAN_PACKAGES = "git openssh-client nginx-light netcat-openbsd tzdata";

export type Inputs = {
  rootFs: string;
  /** An apt repository. */
  packages: string;
  /** The `bin` folder of each package from conda-forge. */
  programs: Record<string, string>;
  supervisor: string;
  releases: Prepared["releases"];
};

export async function prepareInputs(): Promise<Inputs> {
  const missing = missingOf(NEEDS["containers"]);
  if (missing.length > 0)
    throw new Error(`the container tests need ${missing.join(", ")}; see docs/internals/testing.md`);
  const programs: Inputs["programs"] = {};
  for (const [name, version] of Object.entries(CONDA)) {
    const bin = await ensureCondaPackage(name, version, { log: console.warn, env: process.env });
    if (bin === undefined) throw new Error(`the container tests need ${name} ${version} from conda-forge`);
    programs[name] = bin;
  }
  const releases: Inputs["releases"] = [];
  for (const version of [FIRST, SECOND]) {
    const binary = await buildCollector({ version, generation: "current" });
    releases.push({ version, binary, archive: await buildArchive(version, binary) });
  }
  const rootFs = await buildRootFs();
  return {
    rootFs,
    packages: await downloadPackages(rootFs, DEBIAN_PACKAGES),
    programs,
    supervisor: await buildSupervisor("current"),
    releases,
  };
}

/** Uses its own package lists, because this machine may run another distribution than the images. */
export const downloadPackages = (rootFs: string, names: string): Promise<string> =>
  cached("debian-packages", [rootFs, names], (folder) =>
    sh(
      `mkdir -p "$FOLDER"/{partial,lists/partial}; cd "$FOLDER"
echo "deb [signed-by=$ROOT_FS/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian bookworm main" >sources.list
apt() {
  apt-get -qq -o Dir::Etc::SourceList="$PWD/sources.list" -o Dir::Etc::SourceParts=- -o Dir::State::Lists="$PWD/lists" \
    -o Dir::State::Status="$ROOT_FS/var/lib/dpkg/status" -o Dir::Cache="$PWD/lists" -o Dir::Cache::Archives="$PWD" \
    -o APT::Sandbox::User=root -o Debug::NoLocking=true "$@"
}
apt update
apt install --download-only --no-install-recommends ${names}
rm -r lists partial sources.list
dpkg-scanpackages . >Packages`,
      { env: { FOLDER: folder, ROOT_FS: rootFs } },
    ),
  );
