/** The installation's own CA, and the server certificate that it signs. Hosts trust the CA, so renewal does not affect them. */
import "reflect-metadata";
import { createPrivateKey, KeyObject, randomBytes, webcrypto, X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import * as x509 from "@peculiar/x509";
import type { Layout } from "../domain/config/standalone.ts";
import { keptSecret, readKept, writeFileWhole } from "../embedded/files.ts";
import { coversUrl, hostOf, isKeyPair } from "../files/pem.ts";

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
const DAY_MS = 86_400_000;
const AUTHORITY_DAYS = 20 * 365;
/** Apple's systems reject certificates that are valid for more than 825 days. */
const SERVER_DAYS = 820;
const RENEW_DAYS = 550;
const crypto: typeof globalThis.crypto = webcrypto;

/**
 * Creates the CA if it is missing. Replaces a server certificate that is missing, damaged, aging, or for other names
 * than those of `urls`. Returns the certificate's expiry date.
 */
export async function ensureCertificate(layout: Layout, urls: readonly string[], now: Date): Promise<Date> {
  const hosts = [...new Set(urls.map(hostOf))];
  const authority = await keptSecret(layout.authority, () => createAuthority(now));
  const ca = new X509Certificate(authority);
  await writeFileWhole(layout.ca, ca.toString());
  const chain = (await readKept(layout.tls)) ?? "";
  if (isKeyPair(chain)) {
    const kept = new X509Certificate(chain);
    const isForHosts =
      urls.every((url) => coversUrl(chain, url)) && kept.subjectAltName?.split(", ").length === hosts.length;
    const isFresh = kept.validFromDate <= now && kept.validToDate.getTime() - now.getTime() > RENEW_DAYS * DAY_MS;
    if (isForHosts && isFresh && kept.verify(ca.publicKey) && chain.includes(ca.toString())) return kept.validToDate;
  }
  const issued = await issue(authority, hosts, now);
  // The API finds the CA in the chain, and puts it into the command that enrolls a host.
  await writeFileWhole(layout.tls, issued + ca.toString(), 0o600);
  return new X509Certificate(issued).validToDate;
}

/** Checks daily whether the certificate needs renewal. The server reloads the renewed file automatically. */
export function keepRenewing(layout: Layout, urls: readonly string[], log: (line: string) => void): void {
  const failed = (error: Error): void => log(`cannot renew the TLS certificate: ${error.message}`);
  setInterval(() => void ensureCertificate(layout, urls, new Date()).catch(failed), DAY_MS).unref();
}

async function createAuthority(now: Date): Promise<string> {
  const keys = await newKeys();
  const extensions = [
    new x509.BasicConstraintsExtension(true, 0, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true),
    await x509.SubjectKeyIdentifierExtension.create(keys.publicKey, false, crypto),
  ];
  const name = `CN=Myriarch CA ${randomBytes(4).toString("hex")}`;
  const params = { ...common(now, AUTHORITY_DAYS), name, keys, extensions };
  return pemOf(await x509.X509CertificateGenerator.createSelfSigned(params, crypto), keys.privateKey);
}

async function issue(authority: string, hosts: readonly string[], now: Date): Promise<string> {
  const ca = new x509.X509Certificate(new X509Certificate(authority).toString());
  const caKey = createPrivateKey(authority).export({ type: "pkcs8", format: "der" });
  const keys = await newKeys();
  const params = {
    ...common(now, SERVER_DAYS),
    issuer: ca.subject,
    subject: "O=Myriarch",
    publicKey: keys.publicKey,
    signingKey: await crypto.subtle.importKey("pkcs8", caKey, ALGORITHM, false, ["sign"]),
    extensions: [
      new x509.SubjectAlternativeNameExtension(
        hosts.map((value) => ({ type: isIP(value) === 0 ? "dns" : "ip", value })),
      ),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]),
      await x509.AuthorityKeyIdentifierExtension.create(ca.publicKey, false, crypto),
    ],
  };
  return pemOf(await x509.X509CertificateGenerator.create(params, crypto), keys.privateKey);
}

const newKeys = () => crypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);

/** Valid from yesterday, for hosts whose clock is behind. */
const common = (now: Date, days: number) => ({
  serialNumber: `01${randomBytes(15).toString("hex")}`,
  notBefore: new Date(now.getTime() - DAY_MS),
  notAfter: new Date(now.getTime() + days * DAY_MS),
  signingAlgorithm: ALGORITHM,
});

const pemOf = (certificate: x509.X509Certificate, key: webcrypto.CryptoKey): string =>
  `${certificate.toString("pem")}\n${KeyObject.from(key).export({ type: "pkcs8", format: "pem" }).toString()}`;
