/** Finds the CA that a host must be given before it trusts this server. */
import { X509Certificate } from "node:crypto";
import { rootCertificates } from "node:tls";

/**
 * The self-signed certificate in a chain, unless it is a public root. `chain` may also contain the private key, which
 * is ignored.
 */
export function privateCaOf(chain: string): string | undefined {
  const root = (chain.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [])
    .map((pem) => new X509Certificate(pem))
    .find((certificate) => certificate.verify(certificate.publicKey));
  if (root === undefined || rootCertificates.some((pem) => new X509Certificate(pem).raw.equals(root.raw)))
    return undefined;
  return root.toString();
}
