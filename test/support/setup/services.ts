/**
 * Global setup of the integration tests: starts real PostgreSQL and Temporal servers in temporary folders, and removes
 * them afterward. Each worker gets its own pair, because tests restart the servers and count their requests.
 */
import { statSync } from "node:fs";
import { chmod, mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestProject } from "vitest/node";
import { processStart } from "../../../src/embedded/lock-file.mjs";
import { startServices } from "../../../src/embedded/services.ts";
import { LEAN_TEMPORAL } from "../../../src/embedded/temporal.ts";
import { ensureTemporal } from "../../../src/embedded/temporal-program.ts";

declare module "vitest" {
  interface ProvidedContext {
    /** One entry per Vitest worker. */
    services: ServiceAddresses[];
  }
}

export type ServiceAddresses = { databaseUrl: string; temporalAddress: string; temporalUiUrl: string; dataDir: string };

const PREFIX = "myriarch-test-";
export const TEMPORAL_SETTINGS = [
  ...LEAN_TEMPORAL,
  "history.visibilityProcessorMaxPollRPS=10",
  // Tests create namespaces, and use their search attributes at once.
  "system.forceSearchAttributesCacheRefreshOnRead=true",
  // Deleting a workflow history waits for these intervals, which are 30 s by default.
  'history.transferProcessorUpdateAckInterval="1s"',
  'history.visibilityProcessorUpdateAckInterval="1s"',
];

export async function setup(project: TestProject): Promise<() => Promise<void>> {
  await removeLeftovers();
  await ensureTemporal((line) => console.error(line)); // one download, not one for each worker
  const { config, state } = project.vitest;
  const workers = Math.min(project.config.maxWorkers, (!config.watch && state.getPaths().length) || Infinity);
  const started = await Promise.all(Array.from({ length: workers }, startOne));
  project.provide(
    "services",
    started.map(({ addresses }) => addresses),
  );
  return async () => {
    await Promise.all(started.map((one) => one.stop()));
  };
}

/** Starts PostgreSQL and Temporal for callers without a global setup. */
export async function startOne(): Promise<{ addresses: ServiceAddresses; stop(): Promise<void> }> {
  const dataDir = await mkdtemp(join(tmpdir(), `${PREFIX}${process.pid}-`));
  await chmod(dataDir, 0o711); // PostgreSQL's account must traverse it
  const services = await startServices({
    dataDir,
    log: (line) => console.error(line),
    env: {}, // ignore the developer's DATABASE_URL and TEMPORAL_ADDRESS
    // fsync is not needed: tests kill only processes, so written data survives in the page cache.
    postgresSettings: { fsync: "off", full_page_writes: "off" },
    temporalSettings: TEMPORAL_SETTINGS,
  });
  const { databaseUrl, temporalAddress, temporalUiUrl = "" } = services;
  return {
    addresses: { databaseUrl, temporalAddress, temporalUiUrl, dataDir },
    stop: async () => {
      await services.stop();
      await rm(dataDir, { recursive: true, force: true });
    },
  };
}

/** Deletes the data folders that killed test runs have left behind. */
async function removeLeftovers(): Promise<void> {
  for (const name of await readdir(tmpdir())) {
    const pid = Number(new RegExp(`^${PREFIX}(\\d+)-`).exec(name)?.[1]);
    if (!Number.isInteger(pid) || processStart(pid) !== undefined) continue;
    const folder = join(tmpdir(), name);
    // Another account's folder cannot be deleted.
    if (statSync(folder, { throwIfNoEntry: false })?.uid === process.getuid?.())
      await rm(folder, { recursive: true, force: true });
  }
}
