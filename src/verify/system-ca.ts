/** Node trusts only its built-in CAs by default. A private CA is usually installed in the system's store. */
import tls from "node:tls";

/** Adds the system's CAs to those that every later TLS connection of this process trusts by default. */
export function trustSystemCertificates(): void {
  // The updater's executable starts with this flag, which does the same with a third of the memory.
  if (process.execArgv.includes("--use-system-ca")) return;
  tls.setDefaultCACertificates([...new Set([...tls.getCACertificates("default"), ...tls.getCACertificates("system")])]);
}
