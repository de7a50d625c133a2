/** The one Myriarch installation that all host tests share: server, a depot, a Git repository and signed releases. */
import { readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { assetName } from "../../../src/domain/artifact/asset.ts";
import { runningPlatform } from "../../../src/demo/host/binary.ts";
import { startServices } from "../../../src/embedded/services.ts";
import { openCredentials } from "../../../src/demo/stage/credentials.ts";
import { prepareDepots } from "../../../src/demo/stage/depots.ts";
import { editYaml, openDemoRepository } from "../../../src/demo/stage/repository.ts";
import { prepareServer, type DemoServer } from "../../../src/demo/stage/server.ts";
import { openSigningAuthority, type SigningAuthority } from "../../../src/demo/signing/authority.ts";
import { publishRelease } from "../../../src/demo/signing/release.ts";
import { openPool } from "../../../src/store/database.ts";
import { registerDepot } from "../../../src/store/depot/depots.ts";
import { migrate } from "../../../src/store/migrate.ts";
import { TEMPORAL_SETTINGS } from "../../support/setup/services.ts";
import { PUBLIC_URL } from "./network.ts";
import type { Prepared } from "./prepare.ts";
import { DISTRIBUTION } from "./releases.ts";

export type Installation = {
  /** Plain HTTP on loopback, for the tests. Hosts use `PUBLIC_URL`. */
  url: string;
  adminToken: string;
  adminTokenFile: string;
  gitFolder: string;
  trustedRootFile: string;
  logFile: string;
  temporalAddress: string;
  databaseUrl: string;
};

/** Stops the server's processes, runs `action`, and starts them again. */
type WithoutServer = (action: () => Promise<unknown>) => Promise<void>;

export const startInstallation = async (...args: Parameters<typeof openInstallation>): Promise<Installation> =>
  (await openInstallation(...args)).installation;

/** Passes a cleanup function to `onEnd` for each part that it starts. The caller must run them in reverse order. */
export async function openInstallation(
  dataDir: string,
  releases: Prepared["releases"],
  onEnd: (stop: () => Promise<unknown>) => void,
): Promise<{ installation: Installation; withoutServer: WithoutServer }> {
  const services = await startServices({
    dataDir,
    log: () => undefined,
    env: {},
    postgresSettings: { fsync: "off" },
    temporalSettings: TEMPORAL_SETTINGS,
  });
  onEnd(() => services.stop());
  const { path, ports } = services.folder;
  const pool = openPool(services.databaseUrl, () => undefined, 2);
  onEnd(() => pool.end());
  await migrate(pool);
  const { adminToken, adminTokenFile } = await openCredentials(pool, path, () => new Date());

  const authority = await openSigningAuthority(join(path, "authority"));
  const mirror = join(path, "mirror");
  await publish(mirror, authority, releases);

  const gitFolder = join(path, "git");
  const repository = await openDemoRepository(gitFolder);
  await repository.commit("Start empty", async (work) => {
    for (const name of await readdir(work)) if (name !== ".git") await rm(join(work, name), { recursive: true });
  });

  const { nodes, ...depotTokens } = await prepareDepots(path, ports);
  for (const node of nodes.slice(0, 1)) {
    await registerDepot(pool, { nodeId: node.nodeId, zone: "", controlUrl: node.controlUrl, readUrl: node.readUrl });
    const depot = await node.start();
    onEnd(() => depot.stop());
  }

  const server = await prepareServer({
    dataDir: path,
    port: await ports.take("server"),
    metricsPort: await ports.take("metrics"),
    databaseUrl: services.databaseUrl,
    temporalAddress: services.temporalAddress,
    temporalUiUrl: services.temporalUiUrl,
    gitUrl: repository.url,
    webhookSecretFile: join(path, "server", "webhook-secret"),
    mirror,
    trustedRootFile: authority.trustedRootFile,
    depots: depotTokens,
  });
  await editYaml(server.configFile, ["server", "publicUrl"], PUBLIC_URL);
  await editYaml(server.configFile, ["artifacts", "minCopies"], 1);
  // Every commit of a test asks for a sync, so polling would only cost CPU.
  await editYaml(server.configFile, ["gitops", "pollInterval"], "1m");
  const { logFile, withoutServer } = await runServer(server, onEnd);
  const [{ url }, { trustedRootFile }, { temporalAddress, databaseUrl }] = [server, authority, services];
  const installation = {
    url,
    adminToken,
    adminTokenFile,
    gitFolder,
    trustedRootFile,
    logFile,
    temporalAddress,
    databaseUrl,
  };
  return { installation, withoutServer };
}

async function runServer(
  server: DemoServer,
  onEnd: (stop: () => Promise<unknown>) => void,
): Promise<{ logFile: string; withoutServer: WithoutServer }> {
  let myriarchd = await server.start();
  onEnd(() => myriarchd.stop());
  const withoutServer: WithoutServer = async (action) => {
    await myriarchd.stop();
    try {
      await action();
    } finally {
      myriarchd = await server.start();
    }
  };
  return { logFile: myriarchd.logFile, withoutServer };
}

export async function publish(
  mirror: string,
  authority: SigningAuthority,
  releases: Prepared["releases"],
): Promise<void> {
  const [os = "", arch = ""] = runningPlatform().split("_");
  for (const { version, archive } of releases) {
    const name = assetName({ distribution: DISTRIBUTION, version, os, arch });
    await publishRelease(mirror, authority, [{ name, content: await readFile(archive) }], { tag: `v${version}` });
  }
}
