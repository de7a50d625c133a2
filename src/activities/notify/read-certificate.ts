/** Reads a certificate from PEM text, or from a TLS server without trusting it or sending any data. */
import { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { connect, type DetailedPeerCertificate, type PeerCertificate } from "node:tls";

type Certificate = { subject: string; fingerprint: string; startsAt: Date; expiresAt: Date };
/** `authority`: the CA in its chain that expires first. */
export type SeenCertificate = Certificate & { authority?: Certificate | undefined };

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
      const chain = new Set<DetailedPeerCertificate>();
      // A root is its own issuer, and an incomplete chain ends without one.
      for (let it = socket.getPeerCertificate(true); it?.raw !== undefined && !chain.has(it); it = it.issuerCertificate)
        chain.add(it);
      socket.destroy();
      const seen = chainOf(Array.from(chain, describe));
      if (seen === undefined) reject(new Error("the server presented no certificate"));
      else resolve(seen);
    });
  });
}

const describe = ({ subject, subjectaltname, fingerprint256, valid_from, valid_to }: PeerCertificate): Certificate => ({
  subject: [subject?.CN].flat()[0] ?? subjectaltname ?? "no name",
  fingerprint: fingerprint256,
  startsAt: new Date(valid_from),
  expiresAt: new Date(valid_to),
});
const byExpiry = (a: Certificate, b: Certificate): number => a.expiresAt.getTime() - b.expiresAt.getTime();
const chainOf = ([leaf, ...issuers]: Certificate[]): SeenCertificate | undefined =>
  leaf && { ...leaf, authority: issuers.toSorted(byExpiry)[0] };

/** Of a `bundle` of trusted CAs, the last to expire counts, because bundles keep CAs that have been replaced. */
export function parseCertificates(text: string, kind: "chain" | "bundle"): SeenCertificate {
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  const all = blocks.map((pem) => describe(new X509Certificate(pem).toLegacyObject()));
  const seen = kind === "chain" ? chainOf(all) : all.toSorted(byExpiry).at(-1);
  if (seen === undefined) throw new Error("the file contains no certificate");
  return seen;
}
