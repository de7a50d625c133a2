/** Assembles the OpAMP server: admission, registry, message handling, write buffer, delivery and liveness. */
import { randomBytes } from "node:crypto";
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Logger } from "pino";
import type { Keys } from "../../domain/config/rotation.ts";
import { uuidV7 } from "../../protocol/uid.ts";
import type { Pool } from "../../store/database.ts";
import type { Listener } from "../../store/listen.ts";
import { createClientAddress } from "../http/client-address.ts";
import { createAdmission } from "./admission/admission.ts";
import type { Connection } from "./transport/connection.ts";
import { createCredentials, type Credentials } from "./admission/credentials.ts";
import { createDelivery } from "./outbound/deliver-offers.ts";
import { createWriteBuffer } from "./ingest/write-buffer.ts";
import { createFollowUps } from "./outbound/follow-ups.ts";
import { createForgetOffline } from "./ingest/forget-offline.ts";
import { closeAll, spreadDisconnects } from "./transport/graceful-close.ts";
import { createIdentityAudit } from "./admission/identity-audit.ts";
import { createLiveness, type Liveness } from "./ingest/liveness.ts";
import { createPeers } from "./ingest/peers.ts";
import { serverCapabilities } from "./outbound/push-heartbeat.ts";
import { createReceive } from "./ingest/receive.ts";
import { createRefusalLog, whoOf, type Refused } from "./admission/refusal-log.ts";
import { createRegistry } from "./ingest/registry.ts";
import { createReports, throttledErrors } from "./admission/reports.ts";
import { createConfigCipher } from "./effective-config/encryption.ts";
import { createIntake, type Intake } from "./transport/intake.ts";
import { createUpgradeHandler } from "./transport/upgrade.ts";
import { createHttp, createWebSockets } from "./transport/transports.ts";
import { createConnectionIdentity } from "./admission/connection-identity.ts";
import { createCurrentStates, type CurrentStates } from "./ingest/current-state.ts";
import { createFindEarlierUid } from "./watched/earlier-uid.ts";
import { createForgetWatched } from "./watched/forget-watched.ts";
import { createMaskConfig, type MaskConfig } from "./effective-config/mask-config.ts";
import { createSealReports } from "./effective-config/seal-reports.ts";

/** The part of the server's settings that is used here. */
export type OpampSettings = {
  /** `trustedProxies`: default none. */
  server: { publicUrl: string; trustedProxies?: readonly string[] };
  artifacts: { downloadTokenTtlMs: number; agentBaseUrls: readonly string[] };
  /** `heartbeatIntervalMs` defaults to 30 s, the agents' own default. */
  agents: { offlineAfterMs: number; forgetAfterMs: number; acceptRate: number; heartbeatIntervalMs?: number };
};
export type OpampDeps = {
  pool: Pool;
  /** Must listen to all of CHANNELS. */
  listener: Listener;
  settings: OpampSettings;
  /** From `secrets.keyFile`. The first key signs and encrypts; all keys can verify and decrypt. */
  keys: Keys;
  log: Pick<Logger, "info" | "warn" | "error">;
  now: () => Date;
  /** No offer is sent while this rejects. */
  beforeSending?: () => Promise<void>;
  /** Interval of the check for silent agents and unsent offers. Default: 10 s. */
  sweepMs?: number;
  /** Memory limit for the incomplete messages of all connections. Default: 256 MiB. */
  maxPartialBytes?: number;
  /** Time limit for receiving one message. Default: one minute. */
  maxPartialMs?: number;
};
export type OpampServer = {
  /** Answers WebSocket upgrades at /v1/opamp of this HTTP server. */
  attach(server: Server): void;
  /** Answers a request at /v1/opamp that is not an upgrade: the plain HTTP transport. */
  answer(request: IncomingMessage, response: ServerResponse): void;
  /** Disconnects the agents gradually within 10 s, then flushes the buffered writes. */
  close(): Promise<void>;
  connections(): number;
  currentStates: CurrentStates;
  intake: Intake;
  /** Counters since this process started. */
  stats(): OpampStats;
};
export type OpampStats = {
  connections: number;
  connected: number;
  refused: number;
  /** `plain`: messages without changes, which took the fast path. */
  messages: Readonly<{ plain: number; full: number }>;
};

const DEFAULT_HEARTBEAT_MS = 30_000;
const LATE = { code: "malformed_message", because: "timed out waiting for the rest of a message" } as const;
const OUT_OF_BUFFER = { code: "server_busy", because: "too much memory is in use by incomplete messages" } as const;

export function createOpampServer(deps: OpampDeps): OpampServer {
  const { pool, settings, log, now } = deps;
  const { acceptRate: acceptPerSecond, offlineAfterMs } = settings.agents;
  const count = { connected: 0, refused: 0 };
  const connections = new Set<Connection>();
  const onError = throttledErrors(log);
  const say = createRefusalLog(log);
  const onRefused = (refused: Refused): void => {
    count.refused++;
    say(refused);
  };
  const credentials = createCredentials(deps);
  const talk = createConversation(deps, credentials, () => void liveness.cutEnded().catch(onError), onRefused, onError);
  const { registry, fold, delivery, receive, intake } = talk;
  const liveness: Liveness = createLiveness({
    ...deps,
    connections,
    credentials,
    fold,
    onError,
    offlineAfterMs,
    onPartialCut: (it, isLate) => onRefused({ ...(isLate ? LATE : OUT_OF_BUFFER), ...whoOf(it) }),
    sweepOffers: talk.sweep,
    forgetAway: createForgetOffline({ pool, now, afterMs: settings.agents.forgetAfterMs }),
    forgetWatched: createForgetWatched(deps),
  });
  const addressOf = createClientAddress(settings.server.trustedProxies ?? []);
  const admission = createAdmission({ credentials, addressOf, acceptPerSecond, chance: Math.random, now, onError });
  const openWebSocket = createWebSockets({ connections, intake, receive, liveness, onRefused, log });
  const door = createUpgradeHandler({
    intake,
    admission,
    onError,
    onRefused: ({ code }, address) => onRefused({ code, address }),
    onAdmitted: (upgrade, entrant) =>
      openWebSocket(upgrade, entrant, (connection) => {
        count.connected++;
        connections.add(connection);
      }),
  });
  const http = createHttp({ admission, registry, receive, delivery, connections }, onRefused, onError);
  return {
    attach: (server) => door.attach(server),
    answer: http.answer,
    intake,
    currentStates: createCurrentStates(registry),
    connections: () => connections.size,
    stats: () => ({ connections: connections.size, ...count, messages: talk.handled }),
    async close() {
      admission.shut();
      await spreadDisconnects(connections, acceptPerSecond);
      await Promise.all([liveness.stop(), delivery.stop(), talk.stop()]);
      await closeAll(connections);
      await intake.resumed();
      await fold.stop();
    },
  };
}

function createConversation(
  { pool, listener, settings, keys, log, now, beforeSending: announce }: OpampDeps,
  credentials: Credentials,
  cutEnded: () => void,
  onRefused: (refused: Refused) => void,
  onError: (e: unknown) => void,
) {
  const replica = listener.id;
  const reports = createReports({ pool, log, now, onError });
  const registry = createRegistry(pool, replica);
  const seal = createConfigCipher(keys);
  const heartbeatIntervalMs = settings.agents.heartbeatIntervalMs ?? DEFAULT_HEARTBEAT_MS;
  const capabilities = serverCapabilities(heartbeatIntervalMs);
  const follow = createFollowUps({ pool, listener, registry, seal, heartbeatIntervalMs, now, onError });
  const written = { onLinks: reports.links, onWritten: follow.written };
  const maskConfig = createMaskConfig(keys);
  const fold = createWriteBuffer({
    pool,
    registry,
    replica,
    now,
    onError,
    ...written,
    sealReports: createSealReports({ pool, seal, maskConfig, onError }),
    beforeWrite: () => identity.told(),
  });
  const { downloadTokenTtlMs, agentBaseUrls } = settings.artifacts;
  const publicUrl = settings.server.publicUrl;
  const sending = { downloadTokenTtlMs, agentBaseUrls, publicUrl };
  const intake = createIntake();
  const beforeSending = (): Promise<void> => Promise.resolve(intake.resumed()).then(announce);
  const delivery = createDelivery({ pool, listener, registry, keys, now, onError, beforeSending, settings: sending });
  const identity = createIdentity(
    { pool, listener, now, onRefused },
    { registry, fold, replica, capabilities, onRenamed: reports.renamed, credentials, maskConfig, cutEnded, onError },
  );
  const handled = { plain: 0, full: 0 };
  const receive = createReceive({
    handled,
    who: identity.who,
    fold,
    capabilities,
    now,
    onError,
    onReport: follow.reported,
    onFlowFrame: follow.flowFrame,
    onAttached: (agent) => void delivery.wake(agent.uid),
    onRefused: (connection, code, because) => onRefused({ code, ...whoOf(connection), because }),
  });
  const stop = async (): Promise<void> => {
    await follow.stop();
    await identity.stop();
  };
  const sweep = (): Promise<void> => {
    follow.sweep();
    return delivery.sweep();
  };
  return { registry, fold, delivery, receive, intake, sweep, handled, stop };
}

type IdentityParts = Pick<
  Parameters<typeof createConnectionIdentity>[0],
  "registry" | "fold" | "capabilities" | "onRenamed"
> & {
  replica: string;
  credentials: Credentials;
  maskConfig: MaskConfig;
  cutEnded: () => void;
  onError: (error: unknown) => void;
};

function createIdentity(
  {
    pool,
    listener,
    now,
    onRefused,
  }: Pick<OpampDeps, "pool" | "listener" | "now"> & { onRefused: (refused: Refused) => void },
  parts: IdentityParts,
) {
  const { registry, fold, replica, capabilities, onRenamed, credentials, maskConfig, cutEnded, onError } = parts;
  const audited = createIdentityAudit({ pool, now, onError });
  const who = createConnectionIdentity({
    registry,
    fold,
    capabilities,
    now,
    newUid: () => uuidV7(now().getTime(), randomBytes(10)),
    findEarlierUid: createFindEarlierUid({ pool, registry, maskConfig, now }),
    onRenamed,
    credentials,
    onRefused: (connection, code) => onRefused({ code, ...whoOf(connection) }),
    onMoved: audited.moved,
    onTakenOver: (uid) => peers.took(uid),
  });
  const peers = createPeers({
    pool,
    listener,
    replica,
    onError,
    onMovedAway: (uid, by) => who.letGo(uid, by),
    onDeleted: (uid) => {
      credentials.forget();
      who.forget(uid);
    },
    onCredentials() {
      credentials.forget();
      cutEnded();
    },
  });
  const stop = async (): Promise<void> => {
    peers.stop();
    await audited.stop();
  };
  return { who, told: () => peers.told(), stop };
}
