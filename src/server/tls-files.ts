/** Reads the certificate files that the configuration names. Any problem with one throws `config_invalid`. */
import type { Server } from "node:net";
import type { Logger } from "pino";
import type { TLSConfig } from "@temporalio/client";
import type { ListenerTls } from "../api/listener.ts";
import type { ServerSettings } from "../domain/config/server-config.ts";
import { failure } from "../domain/errors.ts";
import { certificateProblem, pairProblem } from "../files/pem.ts";
import { readPem } from "../files/read.ts";
import { DIRECT } from "../temporal/direct.ts";
import { secretOf } from "./secrets.ts";
import { followCertificate } from "../files/follow-certificate.ts";

/** The files of `server.tls`. */
export async function readListenerTls(tls: ServerSettings["server"]["tls"]): Promise<ListenerTls | undefined> {
  if (tls === undefined) return undefined;
  const pair = await readPair("server.tls", tls.certFile, tls.keyFile);
  if (tls.clientCaFile === undefined) return pair;
  return { ...pair, clientCa: await readAuthority("server.tls.clientCaFile", tls.clientCaFile) };
}

/**
 * Reloads the listener's certificate when its files change. Also updates `served`, from whose chain new hosts get their
 * CA.
 */
export function followListenerTls(
  server: Server,
  tls: ServerSettings["server"]["tls"],
  served: ListenerTls,
  log: Logger,
): void {
  const reread = async () => {
    const files = await readListenerTls(tls);
    Object.assign(served, files);
    return files && { cert: files.cert, key: files.key, ca: files.clientCa };
  };
  followCertificate(server, reread, (level, fields, message) => log[level](fields, message));
}

/** Address, TLS and API key, in the form that both Temporal's client and its worker take. */
export async function readTemporalAccess(
  temporal: ServerSettings["temporal"],
): Promise<{ address: string; tls: TLSConfig | false; apiKey?: string } & typeof DIRECT> {
  const { address, apiKey, caFile, certFile, keyFile, serverName } = temporal;
  if (!temporal.tls) return { ...DIRECT, address, tls: false };
  const pair = certFile && keyFile && (await readPair("temporal", certFile, keyFile));
  const tls = {
    ...(caFile && { serverRootCACertificate: Buffer.from(await readAuthority("temporal.caFile", caFile)) }),
    ...(pair && { clientCertPair: { crt: Buffer.from(pair.cert), key: Buffer.from(pair.key) } }),
    ...(serverName && { serverNameOverride: serverName }),
  };
  return { ...DIRECT, address, tls, ...(apiKey && { apiKey: await secretOf(apiKey) }) };
}

async function readPair(section: string, certFile: string, keyFile: string): Promise<{ cert: string; key: string }> {
  const pair = { cert: await read(`${section}.certFile`, certFile), key: await read(`${section}.keyFile`, keyFile) };
  refuse(section, pairProblem({ file: certFile, pem: pair.cert }, { file: keyFile, pem: pair.key }));
  return pair;
}

async function readAuthority(key: string, path: string): Promise<string> {
  const pem = await read(key, path);
  refuse(key, certificateProblem({ file: path, pem }));
  return pem;
}

async function read(key: string, path: string): Promise<string> {
  try {
    return await readPem(path);
  } catch (error) {
    throw failure("config_invalid", { issues: `${key}: ${path} cannot be read` }, error);
  }
}

function refuse(key: string, problem: string | undefined): void {
  if (problem !== undefined) throw failure("config_invalid", { issues: `${key}: ${problem}` });
}
