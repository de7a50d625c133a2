/** Wires all Temporal activities to their real dependencies. */
import { hostname } from "node:os";
import type { Logger } from "pino";
import { createArtifactSource } from "../activities/artifact/artifact-source.ts";
import { createStaging } from "../activities/artifact/artifact-staging.ts";
import { createArtifactActivities } from "../activities/artifact/artifacts.ts";
import { createDepotClients } from "../activities/replication/depot-clients.ts";
import { createValidator, DEFAULT_BUDGET } from "../git/reader/run-validation.ts";
import { createExecutorCheck } from "../activities/executor/executor-check.ts";
import { createExecutorHttp } from "../activities/executor/executor-http.ts";
import { createExecutorActivities } from "../activities/executor/executor-run.ts";
import { createStatusActivities } from "../activities/git-host/post-statuses.ts";
import { createGitopsActivities } from "../activities/gitops/gitops.ts";
import { createHistoryActivities } from "../activities/history-retention.ts";
import { createNoticeActivities } from "../activities/notify/notice-watch.ts";
import { createNotifyActivities } from "../activities/notify/notify.ts";
import { createSender, type Sender } from "../activities/notify/notify-send.ts";
import { readCertificate } from "../activities/notify/read-certificate.ts";
import { createDiscoveryActivities } from "../activities/artifact/release-discovery.ts";
import { createReleaseIndex } from "../activities/artifact/release-index.ts";
import { createReplicationActivities } from "../activities/replication/replication.ts";
import { createRetentionActivities } from "../activities/artifact/retention.ts";
import { PARK_AFTER_MS } from "../activities/rollout/parked-waves.ts";
import type { RolloutDeps } from "../activities/rollout/rollout-deps.ts";
import { createRolloutActivities } from "../activities/rollout/rollouts.ts";
import { readEffective } from "../api/opamp/effective-config/effective-config.ts";
import { createConfigCipher } from "../api/opamp/effective-config/encryption.ts";
import { bandwidthOf } from "../depot/transfer/rate-limit.ts";
import { CONTRACT_DEFAULTS } from "../domain/brand.ts";
import type { SecretRules } from "../domain/gitops/checks/check-secret-names.ts";
import type { ServerSettings } from "../domain/config/server-config.ts";
import { queryProviderOf } from "./analysis.ts";
import { remoteOf, statusClientOf } from "./git-remote.ts";
import type { Shared } from "./load.ts";
import { pacedOpen } from "./paced-staging.ts";
import { validationOptionsOf } from "./validation-options.ts";
import { followDepotTokens, secretOf } from "./secrets.ts";
import { expiringIn } from "./expiring.ts";

const now = (): Date => new Date();

const decrypting = ({ keys }: Shared) => ({
  readEffective: (sealed: Buffer): unknown => readEffective(createConfigCipher(keys), sealed)?.merged,
});

export type WorkerActivities = {
  activities: Record<string, (...args: never[]) => unknown>;
  close: () => Promise<void>;
};

/** Opens staging and clients. `close` ends connections and threads, but deletes no files. */
export async function createActivities(
  settings: ServerSettings,
  shared: Shared,
  log: Logger,
): Promise<WorkerActivities> {
  const { pool, listener, client } = shared;
  const { analysis, artifacts, gitops, depots, ownership } = settings;
  const { minCopies } = artifacts;
  const { publicUrl } = settings.server;
  const staging = createStaging({
    folder: artifacts.stagingDir,
    holder: hostname(),
    pool,
    maxBytes: CONTRACT_DEFAULTS.maxArchiveBytes,
  });
  await staging.prepare();
  const [source, index] = [createArtifactSource(), createReleaseIndex()];
  const nodes = createDepotClients(await followDepotTokens(depots, log));
  const paced = { ...staging, open: pacedOpen(staging.open.bind(staging), bandwidthOf(depots.bytesPerSecond)) };
  const validator = createValidator({ revisionMs: gitops.validationTimeoutMs, fileMs: DEFAULT_BUDGET.fileMs });
  const executing = executors(settings.executors.secrets, { pool, listener, log });
  const checks = { executors: executing.executorCheck, queryProvider: queryProviderOf(analysis.providers) };
  const engine = { ...engineOf(settings), ...checks, ...decrypting(shared) };
  const sender = createSender({ publicUrl, secretOf, now });
  return {
    activities: {
      ...createGitopsActivities({
        ...shared,
        remote: remoteOf(settings),
        limits: limitsOf(gitops),
        pollIntervalMs: gitops.pollIntervalMs,
        ownership,
        validate: (files, at, signal) => validator.validate(files, at, { ...validationOptionsOf(settings), signal }),
        now,
        log,
      }),
      ...createArtifactActivities({ pool, client, now, log, staging, source, settings: artifacts, secretOf }),
      ...createDiscoveryActivities({ pool, now, log, index, source, secretOf, settings: artifacts }),
      ...createReplicationActivities({ pool, listener, client, depots: nodes, staging: paced, minCopies, log }),
      ...telling(settings, { pool, log, sender }),
      ...createStatusActivities({ pool, now, log }, statusClientOf(settings)),
      ...createRetentionActivities({ pool, now, log, keepForMs: artifacts.keepForMs }),
      ...createHistoryActivities({ pool, now, log, settings: settings.database }),
      ...executing.activities,
      ...createRolloutActivities({ pool, listener, client, now, log, ...engine }),
    },
    close: async () => {
      await Promise.all([
        source.close(),
        index.close(),
        nodes.close(),
        validator.close(),
        sender.close(),
        executing.close(),
      ]);
    },
  };
}

const limitsOf = ({ maxFiles, maxYamlBytes, path: base }: ServerSettings["gitops"]) => ({
  maxFiles,
  maxYamlBytes,
  maxFileBytes: CONTRACT_DEFAULTS.maxFileBytes,
  base,
});

/** Executors other than the updater, with the secrets that the configuration lets them use. */
function executors(rules: SecretRules, deps: Pick<Shared, "pool" | "listener"> & { log: Logger }) {
  const executorCheck = createExecutorCheck({ rules, secretOf });
  const http = createExecutorHttp(now);
  return {
    activities: createExecutorActivities({ ...deps, now, executorCheck, http }),
    executorCheck,
    close: () => http.close(),
  };
}

/** The activities that send notifications, and the periodic checks that raise notices. */
function telling(settings: ServerSettings, { sender, ...it }: Pick<Shared, "pool"> & { log: Logger; sender: Sender }) {
  const { notifications: targets, server, artifacts } = settings;
  const addresses = { publicUrl: server.publicUrl, agentBaseUrls: artifacts.agentBaseUrls };
  return {
    ...createNotifyActivities({ ...it, now, targets, sender }),
    ...createNoticeActivities({
      ...it,
      now,
      readCertificate,
      addresses,
      configured: expiringIn(settings, now),
      retention: settings.database,
    }),
  };
}

const engineOf = ({ artifacts, server, ownership, temporal }: ServerSettings): Partial<RolloutDeps> => ({
  minCopies: artifacts.minCopies,
  publicUrl: server.publicUrl,
  ownership,
  directControls: temporal.directControls,
  parkAfterMs: PARK_AFTER_MS,
  fetchesRollbackArchives: true,
});
