/** The token and the TLS files with which the updater reaches the server. */
import { readFileSync } from "node:fs";
import { decodePem } from "../../domain/text/decode.ts";
import { decodeSecret, headerProblem } from "../../domain/text/secret-text.ts";
import { certificateProblem, pairProblem } from "../../files/pem.ts";
import type { UpdaterSettings } from "../config.ts";
import { CannotStart } from "../disk/host-folder.ts";

type Server = UpdaterSettings["server"];
type TlsKey = "caFile" | "certFile" | "keyFile";
export type CredentialProblem = { path: readonly string[]; message: string };

/** Reads the current token, or "" if none is configured. Throws when its file cannot be read. */
export const readToken = ({ token, tokenFile }: Server): string =>
  tokenFile === undefined ? (token ?? "").trim() : decodeSecret(readFileSync(tokenFile));

/** Throws `CannotStart` when a file cannot be read. */
export function readTls({ tls }: Server): Record<"ca" | "cert" | "key", Buffer | undefined> {
  const read = (key: TlsKey): Buffer | undefined => {
    const file = tls?.[key];
    try {
      return file === undefined ? undefined : Buffer.from(decodePem(readFileSync(file)));
    } catch (error) {
      throw new CannotStart(`server.tls.${key}: ${file} cannot be read (${(error as NodeJS.ErrnoException).code})`);
    }
  };
  return { ca: read("caFile"), cert: read("certFile"), key: read("keyFile") };
}

/**
 * Finds a token or TLS file whose content would make every connection fail. Files that cannot be read are reported
 * elsewhere.
 */
export function credentialProblems(server: Server): CredentialProblem[] {
  const pemOf = (key: TlsKey) => {
    const file = server.tls?.[key];
    return file === undefined ? undefined : ifReadable(() => ({ file, pem: decodePem(readFileSync(file)) }));
  };
  const token = headerProblem(ifReadable(() => readToken(server)) ?? "");
  const usesTls = /^(?:wss|https):/i.test(server.endpoint);
  const [ca, cert, key] = usesTls ? [pemOf("caFile"), pemOf("certFile"), pemOf("keyFile")] : [];
  const found: [path: string, message: string | undefined][] = [
    server.tokenFile === undefined
      ? ["server.token", token]
      : ["server.tokenFile", token && `${server.tokenFile} ${token}`],
    ["server.tls.caFile", ca && certificateProblem(ca)],
    ["server.tls", cert && key && pairProblem(cert, key)],
  ];
  return found.flatMap(([path, message]) => (message === undefined ? [] : [{ path: path.split("."), message }]));
}

function ifReadable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
