/**
 * The environment of the artifact tests: its own database and Temporal namespace, a signed mirror, a worker with a
 * staging folder, and real depot processes.
 */
import { randomBytes } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { Client } from "@temporalio/client";
import { NativeConnection, Worker } from "@temporalio/worker";
import { createArtifactSource } from "../../../src/activities/artifact/artifact-source.ts";
import { createStaging } from "../../../src/activities/artifact/artifact-staging.ts";
import { createArtifactActivities } from "../../../src/activities/artifact/artifacts.ts";
import { createDepotClients } from "../../../src/activities/replication/depot-clients.ts";
import { createReplicationActivities } from "../../../src/activities/replication/replication.ts";
import { createRolloutActivities } from "../../../src/activities/rollout/rollouts.ts";
import { assetName, platformText, type ArtifactRef } from "../../../src/domain/artifact/asset.ts";
import { CONTRACT_DEFAULTS } from "../../../src/domain/brand.ts";
import { CHANNELS } from "../../../src/domain/channels.ts";
import { openSigningAuthority, type SigningAuthority } from "../../../src/demo/signing/authority.ts";
import { packArchive, publishRelease } from "../../../src/demo/signing/release.ts";
import { registerDepot } from "../../../src/store/depot/depots.ts";
import { secretOf } from "../../../src/server/secrets.ts";
import { createListener, type Listener } from "../../../src/store/listen.ts";
import type { Pool } from "../../../src/store/database.ts";
import { QUEUES, stagingQueue, WORKFLOW_IDS } from "../../../src/temporal/messages.ts";
import { createTestDatabase } from "../database.ts";
import { openNamespace, registerWhenReady } from "../own-namespace.ts";
import { startDepots, TOKENS, type DepotProcess, PATIENT } from "../processes/depot-process.ts";
import { ownServices } from "../own-services.ts";
import { bundleOf } from "../workflows/bundles.ts";
import { eventually } from "../eventually.ts";
import { quietRuntime } from "../workflows/quiet-runtime.ts";

export type ArtifactWorld = {
  url: string;
  pool: Pool;
  client: Client;
  listener: Listener;
  depots: DepotProcess[];
  authority: SigningAuthority;
  mirror: string;
  stagingDir: string;
  holder: string;
  /** Publishes an archive of random bytes; its SHA-256 is in the mirror's checksum file. */
  publish(version: string, signing?: object, bytes?: number): Promise<ArtifactRef>;
  /** Runs the `artifact-fetch` workflow, and waits for its result. */
  fetch(ref: ArtifactRef): Promise<unknown>;
  startFetch(ref: ArtifactRef): Promise<void>;
  startWorker(): Promise<{ stop(): Promise<void> }>;
  register(depots?: readonly DepotProcess[]): Promise<void>;
  until<T>(what: string, holds: () => Promise<T | false | undefined>, deadlineMs?: number): Promise<T>;
  close(): Promise<void>;
};

export async function createArtifactWorld(
  options: {
    depots?: number;
    minCopies?: number;
    sourceBaseUrl?: string;
    /** Also runs the rollout engine: all workflows, and the rollout activities. */
    rollouts?: boolean;
    /** The rollout engine's clock. */
    now?: () => Date;
  } = {},
): Promise<ArtifactWorld> {
  quietRuntime();
  const database = await createTestDatabase();
  const { pool } = database;
  const root = await mkdtemp(join(tmpdir(), "myriarch-artifacts-"));
  const [mirror, stagingDir] = [join(root, "mirror"), join(root, "staging")];
  const authority = await openSigningAuthority(join(root, "authority"));
  const address = ownServices().temporalAddress;
  const { namespace, connection } = await openNamespace(address);
  const client = new Client({ connection, namespace });
  const listener = await createListener({
    url: database.url,
    channels: Object.values(CHANNELS),
    onError: () => undefined,
  });
  const native = await NativeConnection.connect({ address });
  const group = await startDepots(options.depots ?? 3);
  const holder = `host-${randomBytes(4).toString("hex")}`;
  const source = createArtifactSource({ idleTimeoutMs: 60_000 });
  const clients = createDepotClients(TOKENS, PATIENT);
  const quiet = (): undefined => undefined;
  const log = { info: quiet, warn: quiet, error: quiet };
  const staging = createStaging({ folder: stagingDir, holder, pool, maxBytes: CONTRACT_DEFAULTS.maxArchiveBytes });
  await staging.prepare();
  const settings = {
    sourceBaseUrl: options.sourceBaseUrl ?? pathToFileURL(mirror).href,
    trustedRootFile: authority.trustedRootFile,
    certificateIdentityRegexp: CONTRACT_DEFAULTS.identityPattern,
    certificateOidcIssuer: CONTRACT_DEFAULTS.oidcIssuer,
  };
  const activities = {
    ...createArtifactActivities({ pool, client, now: () => new Date(), log, staging, source, settings, secretOf }),
    ...createReplicationActivities({
      pool,
      listener,
      client,
      depots: clients,
      staging,
      minCopies: options.minCopies ?? 3,
      log,
    }),
  };
  if (options.rollouts === true) {
    const { now = () => new Date() } = options;
    const engine = { pool, listener, client, now, log, minCopies: options.minCopies ?? 3 };
    Object.assign(activities, createRolloutActivities({ ...engine, fetchesRollbackArchives: true }));
    await registerWhenReady(connection, namespace);
  }
  const stops: (() => Promise<void>)[] = [];
  const world: ArtifactWorld = {
    url: database.url,
    pool,
    client,
    listener,
    depots: group.depots,
    authority,
    mirror,
    stagingDir,
    holder,
    publish: async (version, signing = {}, bytes = 200_000) => {
      const ref = { distribution: "otelcol-contrib", version, os: "linux", arch: "amd64" };
      const content = await packArchive([{ name: "otelcol-contrib", content: randomBytes(bytes), mode: 0o755 }]);
      await publishRelease(mirror, authority, [{ name: assetName(ref), content }], { tag: `v${version}`, ...signing });
      return ref;
    },
    startFetch: async (ref) => {
      await client.workflow.start("artifactFetch", { workflowId: idOf(ref), taskQueue: QUEUES.control, args: [ref] });
    },
    fetch: (ref) =>
      client.workflow.execute("artifactFetch", { workflowId: idOf(ref), taskQueue: QUEUES.control, args: [ref] }),
    startWorker: async () => {
      const shared = {
        connection: native,
        namespace,
        activities,
        maxHeartbeatThrottleInterval: "1s",
        shutdownGraceTime: 1,
      } as const;
      const workflowBundle = await bundleOf(
        options.rollouts === true ? undefined : "test/support/workflows/artifact-workflows.ts",
      );
      const queues = [QUEUES.io, QUEUES.observe, stagingQueue(holder)];
      const workers = [
        await Worker.create({ ...shared, taskQueue: QUEUES.control, workflowBundle }),
        ...(await Promise.all(queues.map((taskQueue) => Worker.create({ ...shared, taskQueue })))),
      ];
      const runs = Promise.all(workers.map((worker) => worker.run()));
      const stop = async (): Promise<void> => {
        for (const worker of workers) if (worker.getState() === "RUNNING") worker.shutdown();
        await runs;
      };
      stops.push(stop);
      return { stop };
    },
    register: async (depots = group.depots) => {
      for (const { nodeId, controlUrl, readUrl } of depots)
        await registerDepot(pool, { nodeId, zone: "", controlUrl, readUrl });
    },
    until: (what, holds, timeoutMs) =>
      eventually(what, holds, timeoutMs, { pause: () => listener.next(CHANNELS.artifacts, 100) }),
    close: async () => {
      for (const stop of stops) await stop();
      await group.remove();
      await Promise.all([native.close(), connection.close(), listener.close(), clients.close(), source.close()]);
      await database.drop();
      await rm(root, { recursive: true, force: true });
    },
  };
  return world;
}

const idOf = (ref: ArtifactRef): string => WORKFLOW_IDS.artifactFetch(ref.distribution, ref.version, platformText(ref));
