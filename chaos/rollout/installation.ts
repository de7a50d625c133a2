/**
 * The server side of a stage: PostgreSQL, Temporal, depots, API and worker, each restarted when it exits. Links can
 * inject network faults.
 */
import { join } from "node:path";
import { openDataFolder, type DataFolder } from "../../src/embedded/data-folder.ts";
import { buildDemoMirror } from "../../src/demo/host/archives.ts";
import { startPostgres } from "../../src/embedded/postgres.ts";
import { openCredentials, type Credentials } from "../../src/demo/stage/credentials.ts";
import { prepareDepots } from "../../src/demo/stage/depots.ts";
import { editYaml, openDemoRepository, type DemoRepository } from "../../src/demo/stage/repository.ts";
import { prepareServer } from "../../src/demo/stage/server.ts";
import { startTemporal } from "../../src/embedded/temporal.ts";
import { openSigningAuthority } from "../../src/demo/signing/authority.ts";
import { openPool, type Pool } from "../../src/store/database.ts";
import { registerDepot } from "../../src/store/depot/depots.ts";
import { migrate } from "../../src/store/migrate.ts";
import { lowPort } from "../../test/support/low-port.ts";
import type { Link } from "../system/link.ts";
import { DEPOTS, type LinkName } from "../system/plan.ts";
import { VERSIONS } from "./plan.ts";
import { keepProgramUp, keepUp, startRole, type Kept, type Victim } from "./servers.ts";

export type Closers = (() => Promise<unknown> | void)[];
export type Links = Record<LinkName, Link>;
export type Installation = {
  /** The API's direct URL. Hosts use `publicUrl`. */
  url: string;
  publicUrl: string;
  credentials: Credentials;
  trustedRootFile: string;
  pool: Pool;
  repository: DemoRepository;
  servers: Record<Victim, Kept>;
  depots: ReadonlyMap<string, Kept>;
};
type Options = {
  dataDir: string;
  depots: number;
  /** Enables the download cache. With it, few downloads hit a killed depot, so failover is rarely tested. */
  cachesDownloads: boolean;
  links: Links | undefined;
  closers: Closers;
  log: (line: string) => void;
};

/** Starts everything, without waiting for the API to be ready. Cleanups are added to `closers`. */
export async function install(options: Options): Promise<Installation> {
  const { closers, log } = options;
  const folder = await openDataFolder(options.dataDir, log);
  closers.push(() => folder.release());
  const { path, ports } = folder;
  await takePorts(folder);
  const { servers, databaseUrl, temporalAddress } = await startServices(folder, log, closers);
  const pool = openPool(databaseUrl, () => undefined, 2);
  closers.push(() => pool.end());
  await migrate(pool);
  const credentials = await openCredentials(pool, path, () => new Date());
  const repository = await openDemoRepository(join(path, "git"));
  const authority = await openSigningAuthority(join(path, "authority"));
  const { trustedRootFile } = authority;
  const mirror = join(path, "mirror");
  await buildDemoMirror({ folder: mirror, authority, versions: VERSIONS.map((version) => ({ version })) });
  const { depots, tokenFiles } = await startDepots(folder, pool, options);
  const { url, configFile } = await prepareServer({
    dataDir: path,
    port: await ports.take("server"),
    metricsPort: await ports.take("metrics"),
    databaseUrl: await over(options, "postgres", databaseUrl),
    temporalAddress: await over(options, "temporal", temporalAddress),
    temporalUiUrl: undefined,
    gitUrl: repository.url,
    webhookSecretFile: join(path, "server", "webhook-secret"),
    mirror,
    trustedRootFile,
    depots: tokenFiles,
  });
  const publicUrl = await over(options, "api", url);
  await editYaml(configFile, ["server", "publicUrl"], publicUrl);
  await editYaml(configFile, ["artifacts", "minCopies"], depots.size);
  if (!options.cachesDownloads) await editYaml(configFile, ["artifacts", "downloadCacheSize"], 0);
  for (const role of ["api", "worker"] as const) {
    servers[role] = await keepProgramUp(role, () => startRole(role, configFile, path), log);
    closers.push(() => servers[role]?.stop());
  }
  const all = servers as Record<Victim, Kept>;
  return { url, publicUrl, credentials, trustedRootFile, pool, repository, servers: all, depots };
}

const over = async ({ links }: Options, link: LinkName, address: string): Promise<string> =>
  links === undefined ? address : links[link].over(address);

/** Uses ports below the ephemeral range, so that a killed server finds its port free when it restarts. */
async function takePorts({ ports }: DataFolder): Promise<void> {
  const depots = DEPOTS.flatMap((depot) => [`${depot}-control`, `${depot}-read`]);
  for (const name of ["postgres", "temporal", "temporal-ui", "server", "metrics", ...depots])
    await ports.take(name, await lowPort());
}

async function startServices(folder: DataFolder, log: (line: string) => void, closers: Closers) {
  const shared = { dataDir: folder.path, ports: folder.ports, log };
  let databaseUrl = "";
  let temporalAddress = "";
  const starts = {
    postgres: async () => {
      const started = await startPostgres({ ...shared, settings: { fsync: "off" } });
      databaseUrl = started.url;
      return started;
    },
    temporal: async () => {
      const started = await startTemporal(shared);
      temporalAddress = started.address;
      return started;
    },
  };
  const servers: Partial<Record<Victim, Kept>> = {};
  const up = async (name: "postgres" | "temporal"): Promise<void> => {
    const kept = await keepUp(name, starts[name], log);
    servers[name] = kept;
    closers.push(() => kept.stop());
  };
  await Promise.all([up("postgres"), up("temporal")]);
  return { servers, databaseUrl, temporalAddress };
}

async function startDepots({ path, ports }: DataFolder, pool: Pool, options: Options) {
  const { nodes, ...tokenFiles } = await prepareDepots(path, ports);
  const depots = new Map<string, Kept>();
  for (const node of nodes.slice(0, options.depots)) {
    const controlUrl = await over(options, "depots", node.controlUrl);
    const readUrl = await over(options, "depots", node.readUrl);
    await registerDepot(pool, { nodeId: node.nodeId, zone: "", controlUrl, readUrl });
    const kept = await keepProgramUp(node.nodeId, () => node.start(), options.log);
    options.closers.push(() => kept.stop());
    depots.set(node.nodeId, kept);
  }
  return { depots, tokenFiles };
}
