/** The real OpAMP peers of the interop tests: upstream's supervisor and collector 0.149.0, and the reference library. */
import { spawnSync } from "node:child_process";
import { copyFile, mkdir, readFile } from "node:fs/promises";
import { dirname } from "node:path";
import type { HostSoftware } from "../../../src/demo/stage/real-host.ts";
import { buildArchive, buildCollector, buildReference, buildSupervisor } from "./go-peers.ts";

export const OLD = "0.149.0";
export const NEW = "0.150.0";
/** A release that lacks the batch processor. */
export const WITHOUT_BATCH = "0.151.0";
/** A release without the `opamp` extension, which the supervisor needs to communicate with it. */
export const WITHOUT_OPAMP = "0.152.0";
/** A release that crash-loops: after each start it is healthy for a moment, and then exits. */
export const ENDS_EARLY = "0.153.0";
const RELEASES = [
  { version: OLD },
  { version: NEW },
  { version: WITHOUT_BATCH, without: ["batch"] },
  { version: WITHOUT_OPAMP, without: ["opamp"] },
  { version: ENDS_EARLY, exitsAfter: "1500ms" },
];

export type Peers = {
  supervisor: string;
  /** The path of a program that runs the reference library, as `reference client` or `reference server`. */
  reference: string;
  /** Returns the path of the collector binary that reports this version. */
  collector: (version: string) => string;
};

/** Returns the reason to skip the tests with real peers, or undefined if they can run. */
export function skipPeers(): string | undefined {
  if (spawnSync("go", ["version"]).status === 0) return undefined;
  const why = "no Go here to build the real OpAMP peers";
  console.warn(`skipped: ${why}`);
  return why;
}

/** The peers, built if they are not in the cache. */
export async function openPeers(): Promise<Peers> {
  const collectors = new Map<string, string>();
  for (const release of RELEASES)
    collectors.set(release.version, await buildCollector({ ...release, generation: "old" }));
  return {
    supervisor: await buildSupervisor("old"),
    reference: await buildReference(),
    collector: (version) => {
      const path = collectors.get(version);
      if (path === undefined) throw new Error(`no collector ${version} is built`);
      return path;
    },
  };
}

/** The release archive of `version`, with a collector binary that reports the version `of`. */
export const archiveOf = async ({ collector }: Peers, version: string, of = version): Promise<Buffer> =>
  await readFile(await buildArchive(version, collector(of)));

/** Arguments that move a real collector's own metrics from port 8888 to `port`, also during the supervisor's bootstrap. */
export const metricsArgs = (port: number): string[] => [
  `--set=service.telemetry.metrics.readers=[{pull: {exporter: {prometheus: {host: 127.0.0.1, port: ${port}}}}}]`,
];

/**
 * Host software that consists of upstream's supervisor and the Go collector. By default the collector's own metrics are
 * off, so that several collectors on one machine do not conflict on port 8888.
 */
export const realSoftware = (
  { supervisor, collector }: Peers,
  transport: HostSoftware["transport"] = "websocket",
  collectorArgs: readonly string[] = ["--set=service.telemetry.metrics.level=none"],
): HostSoftware => ({
  supervisor: [supervisor],
  transport,
  collectorArgs,
  healthInterval: "1s", // the checks must outlast the release that exits after 1.5 s
  healthTimeout: "1m", // the updater gives up earlier on a release that keeps exiting
  version: OLD,
  writeCollector: async (file) => {
    await mkdir(dirname(file), { recursive: true });
    await copyFile(collector(OLD), file);
  },
});
