/** Checks certificates and keys before a connection needs them. Problems name the file, never its content. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { createSecureContext } from "node:tls";

export type PemFile = { file: string; pem: string };

/** Why the file has no usable certificate. Node.js itself accepts any text as a CA, and then trusts no certificate. */
export function certificateProblem({ file, pem }: PemFile): string | undefined {
  if (errorOf(() => new X509Certificate(pem)) === undefined) return undefined;
  return pem.includes("CERTIFICATE-----")
    ? `${file} contains no PEM certificate that can be read; it may be cut off or have lost its line breaks`
    : `${file} contains no PEM certificate (-----BEGIN CERTIFICATE-----); convert a DER or PKCS #12 file with openssl`;
}

/** Why TLS cannot use this certificate with this key. */
export function pairProblem(cert: PemFile, key: PemFile): string | undefined {
  const problem = certificateProblem(cert) ?? keyProblem(key);
  if (problem !== undefined) return problem;
  const error = errorOf(() => createSecureContext({ cert: cert.pem, key: key.pem }));
  return error && `the certificate and key cannot be used (${cert.file}, ${key.file}): ${error}`;
}

function keyProblem({ file, pem }: PemFile): string | undefined {
  // The empty passphrase stops OpenSSL from prompting for one.
  if (errorOf(() => createPrivateKey({ key: pem, passphrase: "" })) === undefined) return undefined;
  return pem.includes("ENCRYPTED")
    ? `${file} is protected by a passphrase; remove it with openssl pkey`
    : `${file} contains no PEM private key that can be read`;
}

function errorOf(parse: () => unknown): string | undefined {
  try {
    parse();
    return undefined;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/** The URL's host name, or its IP address without brackets. */
export const hostOf = (url: string): string => new URL(url).hostname.replaceAll(/^\[|\]$/g, "");

/** Whether the first certificate in `pem` names the URL's host. */
export function coversUrl(pem: string, url: string): boolean {
  const [certificate, host] = [new X509Certificate(pem), hostOf(url)];
  return (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) !== undefined;
}

/** Whether `pem` has a certificate and its private key. */
export const isKeyPair = (pem: string): boolean => pairProblem({ file: "", pem }, { file: "", pem }) === undefined;
