/**
 * One installation with three distributions, and a real updater for each: upstream's, one signed by GitLab CI on a
 * private mirror, and one that the real cosign signs with the commands of the guide.
 */
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { dirname, join } from "node:path";
import { stringify } from "yaml";
import { demoBinary } from "../../../src/demo/host/binary.ts";
import { openSigningAuthority, type SigningAuthority } from "../../../src/demo/signing/authority.ts";
import { packArchive } from "../../../src/demo/signing/release.ts";
import { demoSoftware, startRealHost } from "../../../src/demo/stage/real-host.ts";
import { editYaml } from "../../../src/demo/stage/repository.ts";
import type { EnrollmentSnippet } from "../../../src/domain/agents/enrollment-snippet.ts";
import { eventually } from "../eventually.ts";
import { GITLAB_RULE, gitlabRun } from "../fakes/signers.ts";
import { lowPort } from "../low-port.ts";
import { myrctl } from "../myrctl.ts";
import { blockOf, runShell } from "../page-commands.ts";
import { prepareInstallation, type SmallInstallation } from "./small-installation.ts";
import { sha256 } from "./updater-host.ts";

export const NAMES = { upstream: "otelcol-contrib", gitlab: "vendor", key: "otelcol-acme" } as const;
export type Signer = keyof typeof NAMES;
export const SIGNERS = ["upstream", "gitlab", "key"] as const;
export const MIRROR_TOKEN = "glpat-mirror-token";
export const GUIDE = "docs/guides/releases.md";
const FIRST_VERSION = "0.1.0";
const BINARIES = { ...NAMES, gitlab: "otelcol" };

type OnEnd = (close: () => Promise<unknown>) => void;
export type DistributionWorld = Awaited<ReturnType<typeof startDistributionWorld>>;

export async function startDistributionWorld(onEnd: OnEnd) {
  const it = await prepareInstallation([FIRST_VERSION], onEnd);
  const { root } = it;
  const releases = releasesIn(root, await openSigningAuthority(join(root, "authority")));
  await releases.shell("cosign generate-key-pair");
  for (const kind of SIGNERS) await releases.publish(kind, FIRST_VERSION);
  await writeFile(join(root, "mirror-token"), `${MIRROR_TOKEN}\n`);
  await editYaml(
    it.server.configFile,
    ["artifacts", "distributions"],
    [
      {
        name: NAMES.gitlab,
        sourceBaseUrl: await servePrivately(join(root, "packages"), onEnd),
        archivePath: "{version}/collector-{version}-{arch}.tar.gz",
        binary: BINARIES.gitlab,
        credentials: { tokenFile: join(root, "mirror-token") },
        ...GITLAB_RULE,
      },
      {
        name: NAMES.key,
        sourceBaseUrl: `file://${root}/release`,
        publicKeys: await readFile(join(root, "cosign.pub"), "utf8"),
      },
    ],
  );
  const programs = await Promise.all([it.start("api"), it.start("worker")]);
  await eventually(
    "the API",
    () =>
      fetch(`${it.server.url}/readyz`).then(
        ({ ok }) => ok,
        () => false,
      ),
    180_000,
  );
  const hosts = await Promise.all(SIGNERS.map((kind) => startHost(it, kind, onEnd)));
  return { ...it, ...releases, programs, hosts, commit: (version: string) => commitFleets(it, version) };
}

const collector = async (kind: Signer, version: string): Promise<string> =>
  (await demoBinary({ version }, "linux_amd64")).replace('NAME = "otelcol-contrib"', `NAME = "${NAMES[kind]}"`);

function releasesIn(root: string, authority: SigningAuthority) {
  const shell = (commands: string, env: Record<string, string> = {}): Promise<string> =>
    runShell(commands, root, { HOME: root, COSIGN_PASSWORD: "test", ...env });
  const archiveOf = (kind: Signer, version: string): string =>
    kind === "gitlab"
      ? join(root, "packages", version, `collector-${version}-amd64.tar.gz`)
      : join(
          root,
          kind === "key" ? "release" : "mirror",
          `v${version}`,
          `${NAMES[kind]}_${version}_linux_amd64.tar.gz`,
        );
  /** Replaces the archive's bundle with a valid one by `by`, for the right digest, distribution and version. */
  const sign = async (kind: Signer, version: string, by: Signer): Promise<string> => {
    const archive = archiveOf(kind, version);
    const bundle = `${archive}.sigstore.json`;
    if (by === "key")
      await shell(blockOf(GUIDE, "attest-blob"), { DISTRIBUTION: NAMES[kind], VERSION: version, ARCHIVE: archive });
    else
      await writeFile(
        bundle,
        await authority.signFile(archive, by === "gitlab" ? gitlabRun(version) : { tag: `v${version}` }),
      );
    return readFile(bundle, "utf8");
  };
  const publish = async (kind: Signer, version: string, by: Signer = kind): Promise<void> => {
    const content = await collector(kind, version);
    if (kind === "key") {
      await writeProgram(join(root, "build", BINARIES.key), content);
      await shell(blockOf(GUIDE, "tar -czf"), { DISTRIBUTION: NAMES.key, VERSION: version });
    } else {
      const archive = archiveOf(kind, version);
      const bytes = await packArchive([{ name: BINARIES[kind], content, mode: 0o755 }]);
      await mkdir(dirname(archive), { recursive: true });
      await writeFile(archive, bytes);
      await writeFile(`${archive}.sha256`, sha256(bytes));
    }
    await sign(kind, version, by);
  };
  return { shell, archiveOf, sign, publish };
}

async function writeProgram(file: string, content: string): Promise<void> {
  await mkdir(dirname(file), { recursive: true });
  await writeFile(file, content, { mode: 0o755 });
}

async function servePrivately(folder: string, onEnd: OnEnd): Promise<string> {
  const server = createServer(({ url = "", headers }, response) => {
    if (headers.authorization !== `Bearer ${MIRROR_TOKEN}`) return void response.writeHead(401).end();
    return void readFile(join(folder, url)).then(
      (bytes) => response.end(bytes),
      () => response.writeHead(404).end(),
    );
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onEnd(async () => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** The host's distribution, binary name and signer come from the server's enrollment snippet. */
async function startHost(it: SmallInstallation, kind: Signer, onEnd: OnEnd) {
  const created = await myrctl(
    ["tokens", "create", "enrollment", kind, "--snippet", "--distribution", NAMES[kind], "--json"],
    it.env,
  );
  if (created.code !== 0) throw new Error(created.err);
  const { token, snippet } = JSON.parse(created.out) as { token: string; snippet: EnrollmentSnippet };
  const folder = join(it.root, "hosts", kind);
  await mkdir(folder, { recursive: true, mode: 0o700 });
  await writeFile(join(folder, "token"), token, { mode: 0o600 });
  const ports = { supervisorHealth: await lowPort(), collectorHealth: await lowPort() };
  const host = await startRealHost({
    name: kind,
    folder,
    dataDir: it.root,
    serverUrl: it.server.url,
    enrollmentTokenFile: join(folder, "token"),
    trustedRootFile: kind === "key" ? "" : join(it.root, "authority", "trusted_root.json"),
    ports,
    attributes: { signer: kind, "demo.health_port": String(ports.collectorHealth) },
    snippet,
    software: {
      ...demoSoftware(FIRST_VERSION),
      binary: BINARIES[kind],
      healthTimeout: "2m",
      writeCollector: async (file) => writeProgram(file, await collector(kind, FIRST_VERSION)),
    },
  });
  onEnd(() => host.updater.stop());
  return host;
}

const commitFleets = ({ repository }: SmallInstallation, target: string): Promise<string> =>
  repository.commit(target, async (work) => {
    await rm(join(work, "fleets"), { recursive: true });
    await mkdir(join(work, "fleets"));
    await editYaml(join(work, "policies/at-once.yaml"), ["spec"], { healthWait: "1s", dataFlow: false });
    for (const kind of SIGNERS) {
      const version = { distribution: NAMES[kind], target };
      const spec = {
        selector: { matchLabels: { signer: kind } },
        blueprint: "base",
        version,
        rolloutPolicy: "at-once",
      };
      const fleet = { apiVersion: "myriarch.dev/v1alpha1", kind: "Fleet", metadata: { name: kind }, spec };
      await writeFile(join(work, "fleets", `${kind}.yaml`), stringify(fleet));
    }
  });
