/** Starts a depot from its settings: disks, node and listeners. */
import type { FastifyInstance } from "fastify";
import { openRotatingSecret, REREAD_MS, tokenValues, type SecretValues } from "../domain/config/rotation.ts";
import type { NodeStatus } from "../domain/depot/node-status.ts";
import { failure } from "../domain/errors.ts";
import { pairProblem } from "../files/pem.ts";
import { readPem, readSecretText } from "../files/read.ts";
import { createDepotClient, createDepotReader } from "./client.ts";
import type { DepotSettings } from "./config.ts";
import { nodeFs } from "./disk/files.ts";
import { createDepotNode } from "./node.ts";
import { buildMetricsServer } from "./metrics.ts";
import { createMeter } from "./transfer/meter.ts";
import { bandwidthOf, realSleep, type Bandwidth } from "./transfer/rate-limit.ts";
import { buildReadServer } from "./http/read-server.ts";
import type { ScrubOptions } from "./scrub.ts";
import { buildControlServer } from "./http/control-server.ts";
import { followCertificate } from "../files/follow-certificate.ts";

export type RunningDepot = {
  controlUrl: string;
  readUrl: string;
  /** Set if a separate metrics listener is configured. */
  metricsUrl: string | undefined;
  /** Rejects new work, stops running work, and closes the listeners. */
  close(): Promise<void>;
};
type Log = (message: string, fields: object) => void;
type Listener = DepotSettings["control"];

/** Resolves when the listeners accept connections. */
export async function runDepot(settings: DepotSettings, log: Log): Promise<RunningDepot> {
  const [controlToken, readToken] = await Promise.all([
    openToken(settings.control, log),
    openToken(settings.read, log),
  ]);
  const [controlTls, readTls] = [await tlsOf(settings.control), await tlsOf(settings.read)];
  const reader = createDepotReader({ token: () => readToken.values()[0] });
  const { idleTimeout: idleTimeoutMs } = settings;
  const scrubbing = bandwidthOf(settings.scrub.bytesPerSecond);
  const node = createDepotNode({
    disks: settings.disks,
    fs: nodeFs,
    readFrom: (origin) => (sha256, offset, signal) => reader.read(origin, sha256, offset, signal),
    log,
    monotonicMs: () => performance.now(),
    trashGraceMs: settings.trashGrace,
    reconcileEveryMs: settings.reconcileInterval,
    diskTimeoutMs: settings.diskTimeout,
    slots: settings.slots,
    queue: settings.slots,
    intake: bandwidthOf(settings.bandwidth.in),
    // Transfers count against the scrub's bandwidth, so that the scrub yields to them.
    meter: createMeter((bytes) => scrubbing.charge(bytes)),
    scrub: scrubOptions(settings.scrub, scrubbing),
  });
  await node.start();
  const common = { idleTimeoutMs, log };
  const control = buildControlServer(node, {
    token: controlToken.values,
    tls: controlTls,
    ...common,
  });
  const read = buildReadServer(node, {
    token: readToken.values,
    tls: readTls,
    slots: settings.readSlots,
    outlet: bandwidthOf(settings.bandwidth.out),
    ...common,
  });
  const metrics = buildMetricsServer(node, { log });
  const controlUrl = await listenOn(control, settings.control, log);
  const readUrl = await listenOn(read, settings.read, log);
  const metricsUrl = settings.metrics && (await listenOn(metrics, settings.metrics, log));
  const rereading = setInterval(() => void Promise.all([controlToken.reread(), readToken.reread()]), REREAD_MS);
  return {
    controlUrl,
    readUrl,
    metricsUrl,
    close: async () => {
      clearInterval(rereading);
      await node.close();
      await Promise.all([control.close(), read.close(), metrics.close()]);
      await reader.close();
    },
  };
}

/** Gets the status of the local depot. Fails with `depot_unreachable` if it is not running. */
export async function askStatus({ control, read }: DepotSettings): Promise<NodeStatus> {
  const tokens = { control: (await tokensOf(control))[0], read: (await tokensOf(read))[0] };
  const client = createDepotClient({ controlUrl: addressOf(control), readUrl: addressOf(read) }, { tokens });
  try {
    return await client.status();
  } finally {
    await client.close();
  }
}

/** The listener's URL for clients on the same machine. A wildcard address becomes loopback. */
function addressOf({ listen: { host, port }, tls }: Listener): string {
  const reached = host === "0.0.0.0" ? "127.0.0.1" : host === "::" ? "::1" : host;
  return `${tls ? "https" : "http"}://${reached.includes(":") ? `[${reached}]` : reached}:${port}`;
}

const LOOK_EVERY_MS = 60_000;

function scrubOptions({ lightEvery, deepEvery }: DepotSettings["scrub"], { take: pace }: Bandwidth): ScrubOptions {
  const every = { light: lightEvery, deep: deepEvery };
  return { every, lookEveryMs: LOOK_EVERY_MS, nowMs: Date.now, sleep: realSleep, pace };
}

async function listenOn(
  app: FastifyInstance,
  { listen, tls }: Pick<Listener, "listen" | "tls">,
  log: Log,
): Promise<string> {
  await app.listen({ host: listen.host, port: listen.port });
  followCertificate(
    app.server,
    () => tlsOf({ tls }),
    (_level, fields, message) => log(message, fields),
  );
  const address = app.server.address();
  if (address === null || typeof address === "string") throw new Error("the listener has no port");
  const host = listen.host.includes(":") ? `[${listen.host}]` : listen.host;
  return `${tls ? "https" : "http"}://${host}:${address.port}`;
}

const openToken = (listener: Listener, log: Log) =>
  openRotatingSecret(
    `file ${listener.tokenFile}`,
    () => tokensOf(listener),
    (_level, fields, message) => log(message, fields),
  );

async function tokensOf({ tokenFile }: Listener): Promise<SecretValues> {
  const tokens = tokenValues(await readNamed(tokenFile, readSecretText), tokenFile);
  if (tokens.some((token) => token.length < 16))
    throw failure("config_invalid", { issues: `${tokenFile}: a token must have at least 16 characters` });
  return tokens;
}

async function tlsOf({ tls }: Pick<Listener, "tls">): Promise<{ cert: Buffer; key: Buffer } | undefined> {
  if (tls === undefined) return undefined;
  const [cert, key] = [await readNamed(tls.certFile, readPem), await readNamed(tls.keyFile, readPem)];
  const problem = pairProblem({ file: tls.certFile, pem: cert }, { file: tls.keyFile, pem: key });
  if (problem !== undefined) throw failure("config_invalid", { issues: problem });
  return { cert: Buffer.from(cert), key: Buffer.from(key) };
}

async function readNamed(path: string, read: (path: string) => Promise<string>): Promise<string> {
  try {
    return await read(path);
  } catch (error) {
    throw failure("config_invalid", { issues: `${path} cannot be read` }, error);
  }
}
