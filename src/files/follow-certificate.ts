/** Lets a TLS listener serve a renewed certificate without a restart. Open connections are not affected. */
import type { Server } from "node:net";
import { Server as TlsServer, type SecureContextOptions } from "node:tls";
import { isDeepStrictEqual } from "node:util";
import { REREAD_MS } from "../domain/config/rotation.ts";

type Report = (level: "info" | "warn", fields: object, message: string) => void;

/**
 * Calls `read` periodically until the server closes. While `read` throws, for example when only the certificate or only
 * the key has been replaced, the previous files are served.
 */
export function followCertificate(
  server: Server,
  read: () => Promise<SecureContextOptions | undefined>,
  report: Report,
): void {
  if (!(server instanceof TlsServer)) return;
  let served: SecureContextOptions | undefined;
  let reported: string | undefined;
  const reload = async (): Promise<void> => {
    try {
      const files = await read();
      if (files !== undefined && !isDeepStrictEqual(files, served)) {
        server.setSecureContext(files);
        if (served !== undefined) report("info", {}, "reloaded the TLS certificate");
        served = files;
      }
      reported = undefined;
    } catch (error) {
      const { message: problem } = error as Error;
      if (problem !== reported)
        report("warn", { problem }, "cannot reload the TLS certificate; serving the previous one");
      reported = problem;
    }
    timer.refresh();
  };
  const timer = setTimeout(() => void reload(), REREAD_MS).unref();
  server.once("close", () => clearTimeout(timer));
}
