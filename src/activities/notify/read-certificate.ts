/** Reads the certificate that a TLS server presents, without trusting it or sending any data. */
import { isIP } from "node:net";
import { connect } from "node:tls";

export type SeenCertificate = { subject: string; fingerprint: string; startsAt: Date; expiresAt: Date };

/** Rejects when there is no connection, no TLS, or no answer in time. */
export function readCertificate(url: URL, timeoutMs = 10_000): Promise<SeenCertificate> {
  const host = url.hostname.replace(/^\[|\]$/g, "");
  const port = url.port === "" ? 443 : Number(url.port);
  return new Promise((resolve, reject) => {
    // Expired and privately signed certificates must be readable too. Validating them is up to the clients.
    const socket = connect({ host, port, rejectUnauthorized: false, ...(isIP(host) === 0 && { servername: host }) });
    socket.setTimeout(timeoutMs, () => socket.destroy(new Error(`no response within ${timeoutMs / 1_000} s`)));
    socket.once("error", reject);
    socket.once("secureConnect", () => {
      const { subject, fingerprint256, valid_from, valid_to, subjectaltname } = socket.getPeerCertificate();
      socket.destroy();
      const name = [subject?.CN].flat()[0] ?? subjectaltname ?? "no name";
      resolve({
        subject: name,
        fingerprint: fingerprint256,
        startsAt: new Date(valid_from),
        expiresAt: new Date(valid_to),
      });
    });
  });
}
