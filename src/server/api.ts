/** The API process: REST, web UI, webhook, OpAMP and downloads. `kill -9` loses nothing that it has confirmed. */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import type { FastifyInstance } from "fastify";
import type { Logger } from "pino";
import { buildApi } from "../api/app.ts";
import { createEventHub } from "../api/observe/event-hub.ts";
import { createGitSyncWaker } from "../api/temporal/wake-workflows.ts";
import { alsoListen, LISTEN_BACKLOG } from "../api/listener.ts";
import { createMetrics, serveMetrics } from "../api/observe/metrics.ts";
import { keepRewriting } from "../api/opamp/effective-config/rewrite-stored.ts";
import { createOpampServer } from "../api/opamp/server.ts";
import { repeatDeliveries } from "../api/temporal/repeat-deliveries.ts";
import { opampRoutes } from "../api/routes/agent/opamp.ts";
import { createKeptStops } from "../api/stops/kept-stops.ts";
import { createRolloutControls } from "../api/temporal/rollout-controls.ts";
import type { ServerSettings } from "../domain/config/server-config.ts";
import type { Pool } from "../store/database.ts";
import { declareDepot } from "../store/depot/declared-depots.ts";
import { identityOf } from "./identity.ts";
import { keepVersionHistory } from "./keep-version-history.ts";
import { openShared, type Shared } from "./load.ts";
import { createPlugins } from "./plugins.ts";
import { endsGracefully, type Ending } from "./supervise.ts";
import { startTracing } from "./telemetry.ts";
import { followListenerTls, readListenerTls } from "./tls-files.ts";
import { followDepotTokens } from "./secrets.ts";
import { watchRestore } from "./watch-restore.ts";
import { logOutput } from "../files/log-output.ts";
import { watchDisks } from "./disks.ts";
import { keepNotifyingInOutage } from "./notify-in-outage.ts";
import { watchStalls } from "./watch-stalls.ts";
import { openPresence } from "../api/stops/presence.ts";
import { marksFolderOf } from "../api/stops/stop-marks.ts";
import { watchApiProcesses } from "./watch-api-processes.ts";

const ROOT = fileURLToPath(new URL("../../", import.meta.url));
const POOL_SIZE = 20;
const now = (): Date => new Date();

/** Serves until the process shuts down. Prints one ready line on stdout when it listens. */
export async function runApi(settings: ServerSettings, log: Logger): Promise<void> {
  const { onEnd, signal: ending } = endsGracefully(log);
  const shared = await openShared(settings, log, POOL_SIZE);
  onEnd(() => shared.close());
  const { pool, listener, client, keys } = shared;
  const recordWork = await startTracing(settings, "api", { pool, log, onEnd });
  await declareDepots(pool, settings, log);
  for (const stop of startBackgroundJobs(settings, shared, log)) onEnd(stop);
  const onEventError = (err: unknown): void => log.warn({ err }, "failed to read events");
  const hub = await createEventHub({ pool, listener, now, onError: onEventError });
  onEnd(() => hub.close());
  const keptStops = createKeptStops(log, await openPresence(pool, marksFolderOf(settings.artifacts), log));
  onEnd(() => keptStops.close());
  const opamp = createOpampServer({ pool, listener, settings, keys, log, now, beforeSending: keptStops.announce });
  const depotTokens = await followDepotTokens(settings.depots, log);
  onEnd(await watchRestore({ pool, opamp, log, depotTokens }));
  const plugins = await createPlugins(settings, { ...shared, depotTokens }, log);
  const deliveries = repeatDeliveries({
    pool,
    poke: createGitSyncWaker(client),
    now,
    onError: (err) => log.warn({ err }, "failed to start the Git sync for a pending webhook delivery; retrying"),
  });
  onEnd(() => deliveries.stop());
  const { version } = JSON.parse(readFileSync(`${ROOT}package.json`, "utf8")) as { version: string };
  const temporal = { reachable: shared.temporalReachable, hasWorker: shared.hasWorker };
  const onError = (err: Error): void => log.warn({ err }, "failed to read metrics");
  const metrics = createMetrics({ pool, version, temporal, opamp, onError });
  const tls = await readListenerTls(settings.server.tls);
  const app = await buildApi({
    settings,
    pool,
    hub,
    now,
    keys,
    log,
    version,
    controls: createRolloutControls({ pool, client, now, temporal }),
    keptStops,
    intake: opamp.intake,
    temporal,
    ending,
    onAnswered: metrics.answered,
    recordWork,
    webDir: `${ROOT}web/dist`,
    identity: await identityOf(settings),
    tls,
    plugins: { ...plugins, root: [...plugins.root, opampRoutes(opamp)] },
  });
  onEnd(() => app.close());
  if (tls !== undefined) followListenerTls(app.server, settings.server.tls, tls, log);
  opamp.attach(app.server);
  onEnd(() => opamp.close());
  const scraped = await serveMetrics(metrics, settings.telemetry.metricsListen, onError);
  onEnd(() => scraped.close());
  const url = await listen(app, settings.server, log, onEnd);
  log.info({ url, metrics: scraped.url }, "listening");
  logOutput("stdout").write(`${JSON.stringify({ ready: true, role: "api", url, metrics: scraped.url })}\n`);
}

/** Returns the URL of `server.listen`. */
async function listen(
  app: FastifyInstance,
  server: ServerSettings["server"],
  log: Logger,
  onEnd: Ending["onEnd"],
): Promise<string> {
  const url = await app.listen({ ...server.listen, backlog: LISTEN_BACKLOG });
  for (const address of server.alsoListen ?? [])
    onEnd(alsoListen(app.server, address, (err) => log.error({ err, ...address }, "cannot use server.alsoListen")));
  // Fastify does not know whether a custom server uses TLS.
  return server.tls === undefined ? url : url.replace(/^http:/, "https:");
}

const startBackgroundJobs = (settings: ServerSettings, shared: Shared, log: Logger) => [
  keepRewriting(shared.pool, shared.keys, log),
  keepVersionHistory(shared.pool, log),
  watchDisks(settings, "api", shared.pool, log),
  watchApiProcesses({ ...shared, folder: marksFolderOf(settings.artifacts), role: "api", log }),
  watchStalls({ ...shared, hasGit: settings.gitops.url !== undefined }, log),
  keepNotifyingInOutage(settings, shared.pool, log),
];

async function declareDepots(pool: Pool, { depots }: ServerSettings, log: Logger): Promise<void> {
  for (const depot of depots.nodes) {
    const result = await declareDepot(pool, depot, now());
    if (result === "registered") log.info(depot, "depot registered from depots.nodes");
    if (result === "removed")
      log.warn(depot, "depot stays removed; delete it from depots.nodes, or bring it back with myrctl depots add");
  }
}
