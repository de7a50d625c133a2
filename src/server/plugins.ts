/** Creates the API routes that check their own credentials, or that need depots or Temporal. */
import type { Logger } from "pino";
import type { ApiDeps } from "../api/app.ts";
import { createStaging } from "../activities/artifact/artifact-staging.ts";
import { createUploadStore } from "../activities/artifact/artifact-upload.ts";
import { createDepotClients, type DepotClients } from "../activities/replication/depot-clients.ts";
import {
  createGitSyncWaker,
  createPlannerWaker,
  createReplicationWaker,
  needingWorker,
} from "../api/temporal/wake-workflows.ts";
import { createCorruptCopyReport } from "../api/downloads/report-corrupt-copy.ts";
import { createRefresh } from "../api/temporal/refresh-rollouts.ts";
import { distributionRoutes } from "../api/routes/artifact/distributions.ts";
import { releaseRoutes } from "../api/routes/artifact/releases.ts";
import { diagnosticsRoutes } from "../api/routes/agent/diagnostics.ts";
import { agentCommandRoutes } from "../api/routes/agent/agent-commands.ts";
import { watchedRoutes } from "../api/routes/agent/watched.ts";
import { agentConfigRoutes } from "../api/routes/agent/agent-config.ts";
import { artifactContentRoutes } from "../api/routes/artifact/artifact-content.ts";
import { artifactRoutes } from "../api/routes/artifact/artifacts.ts";
import { uploadRoutes } from "../api/routes/artifact/upload.ts";
import { gitopsWebhookRoutes } from "../api/routes/gitops/gitops-webhook.ts";
import { gitopsPreviewRoutes } from "../api/routes/gitops/gitops-preview.ts";
import { gitopsRoutes } from "../api/routes/gitops/gitops.ts";
import { versionChoiceRoutes } from "../api/routes/fleet/version-choice.ts";
import { createArtifactStreams } from "../api/downloads/stream-artifact.ts";
import { createDepotReader } from "../depot/client.ts";
import { CONTRACT_DEFAULTS } from "../domain/brand.ts";
import type { ServerSettings } from "../domain/config/server-config.ts";
import { downloadSources } from "../store/artifact/downloads.ts";
import type { Shared } from "./load.ts";
import { createPreview } from "./preview.ts";
import type { DepotTokens } from "../depot/client.ts";
import { followDepotTokens, secretOf } from "./secrets.ts";
import { sampleRoutes } from "../api/routes/fleet/samples.ts";
import { startFetch } from "../activities/start-workflows.ts";
import { republishedRoutes } from "../api/routes/artifact/republished.ts";
import type { ArtifactRef } from "../domain/artifact/asset.ts";

const START_WITHIN_MS = 5_000;
const createFetchStarter =
  ({ client }: Pick<Shared, "client">) =>
  (ref: ArtifactRef): Promise<void> =>
    client.withDeadline(Date.now() + START_WITHIN_MS, () => startFetch(client, ref));

export async function createPlugins(
  settings: ServerSettings,
  shared: Shared & { depotTokens?: DepotTokens },
  log: Logger,
): Promise<ApiDeps["plugins"]> {
  const { pool, client, keys, hasWorker } = shared;
  const { artifacts, depots, gitops, ownership } = settings;
  const now = (): Date => new Date();
  const tokens = shared.depotTokens ?? (await followDepotTokens(depots, log));
  const nodes = createDepotClients(tokens);
  const poke = needingWorker(hasWorker, createGitSyncWaker(client));
  const git = { pool, now, poke, isConfigured: gitops.url !== undefined, ownership };
  const { webhookSecret } = gitops;
  const depotClient: DepotClients["of"] = (address) => nodes.of(address);
  const wakeReplication = createReplicationWaker(client);
  const reportWrong = createCorruptCopyReport({ pool, depotClient, wakeReplication, log });
  const streams = createArtifactStreams({
    reader: createDepotReader({ token: tokens.read, transferClass: "install" }),
    sources: (sha256) => downloadSources(pool, sha256),
    stagingDir: artifacts.stagingDir,
    nowMs: Date.now,
    cacheBytes: artifacts.downloadCacheBytes,
    onFull: (archive) =>
      log.warn(archive, "no room in the download cache; streaming from depots (raise artifacts.downloadCacheSize)"),
    onSwitch: (fault) => log.warn(fault, "depot failed during a download; failing over"),
    onWrong: (fault) => void reportWrong(fault),
  });
  return {
    guarded: [
      gitopsRoutes(git),
      gitopsPreviewRoutes(createPreview(settings, pool, now)),
      versionChoiceRoutes({ pool, now, wake: needingWorker(hasWorker, createPlannerWaker(client)) }),
      agentConfigRoutes({ pool, keys }),
      watchedRoutes({ pool, keys }),
      diagnosticsRoutes({ pool, listener: shared.listener, now }),
      sampleRoutes({ pool, listener: shared.listener, now }),
      agentCommandRoutes({ pool, listener: shared.listener, now }),
      artifactRoutes({
        pool,
        now,
        minCopies: artifacts.minCopies,
        keepForMs: artifacts.keepForMs,
        plaintextHosts: settings.plaintextHosts,
        wakeReplication: needingWorker(hasWorker, wakeReplication),
        depotClient,
      }),
      releaseRoutes({ pool, now, refresh: createRefresh(client, log) }),
      republishedRoutes({ pool, now, startFetch: createFetchStarter(shared) }),
      distributionRoutes(artifacts.distributions),
      uploads(artifacts, shared, log),
    ],
    ownCredential: [
      gitopsWebhookRoutes({ ...git, secret: async () => webhookSecret && secretOf(webhookSecret) }),
      artifactContentRoutes({ pool, keys, streams, now, chance: Math.random, ...artifacts }),
    ],
    root: [],
  };
}

/** Uploads go into the staging folder that a worker of this host prepared, under that worker's name. */
function uploads(artifacts: ServerSettings["artifacts"], { pool, client }: Shared, log: Logger) {
  const { stagingDir: folder, minCopies } = artifacts;
  const maxBytes = CONTRACT_DEFAULTS.maxArchiveBytes;
  const staging = createUploadStore({
    folder,
    pool,
    stagingFor: (holder) => createStaging({ folder, holder, pool, maxBytes }),
  });
  const now = (): Date => new Date();
  return uploadRoutes({ pool, now, log, staging, signing: artifacts, minCopies, poke: createReplicationWaker(client) });
}
