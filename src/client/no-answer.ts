/** Turns a network error into a message that says what to do. */

/** `isUnseen`: the request cannot have reached a server. `isLate`: it timed out. */
export type Why = { text: string; isUnseen: boolean; isLate: boolean };

const NOT_TRUSTED = new Set([
  "DEPTH_ZERO_SELF_SIGNED_CERT",
  "SELF_SIGNED_CERT_IN_CHAIN",
  "UNABLE_TO_GET_ISSUER_CERT",
  "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
  "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
]);

/** `error` is what fetch threw for `url`. */
export function whyNoAnswer(error: unknown, { origin, hostname, protocol }: URL, timeoutMs: number): Why {
  const { code, message } = rootOf(error);
  const unseen = (text: string): Why => ({ text, isUnseen: true, isLate: false });
  if (code === "TimeoutError")
    return {
      text: `${origin} did not respond within ${timeoutMs / 1000} s. The request may have taken effect.`,
      isUnseen: false,
      isLate: true,
    };
  if (code.startsWith("PROXY_")) return unseen(`cannot connect to ${origin}: ${message}.`);
  if (code === "ECONNREFUSED")
    return unseen(`cannot connect to ${origin}: connection refused. Check the address and that the server is running.`);
  if (code === "ENOTFOUND" || code === "EAI_AGAIN")
    return unseen(`cannot resolve ${hostname}. Check the address and DNS.`);
  if (["ENETUNREACH", "EHOSTUNREACH", "UND_ERR_CONNECT_TIMEOUT"].includes(code))
    return unseen(`${origin} is unreachable: ${message}`);
  if (NOT_TRUSTED.has(code))
    return unseen(
      `the certificate of ${origin} is not trusted (${code}). Pass its CA certificate with --ca-file or NODE_EXTRA_CA_CERTS.`,
    );
  if (code === "CERT_HAS_EXPIRED") return unseen(`the certificate of ${origin} has expired. Renew it on the server.`);
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID")
    return unseen(`the certificate of ${origin} is for another host name. Use a name that the certificate lists.`);
  if (code === "ERR_SSL_WRONG_VERSION_NUMBER" || (code === "EPROTO" && protocol === "https:"))
    return unseen(`${origin} does not use TLS. Check whether the URL should start with http://.`);
  return { text: `request to ${origin} failed: ${message}`, isUnseen: false, isLate: false };
}

/** Finds the root cause behind the generic "fetch failed". For an AggregateError, it uses the first error. */
function rootOf(error: unknown): { code: string; message: string } {
  let at: unknown = error;
  for (let depth = 0; depth < 5; depth += 1) {
    const inner = at instanceof AggregateError ? (at.errors[0] as unknown) : at instanceof Error ? at.cause : undefined;
    if (!(inner instanceof Error)) break;
    at = inner;
  }
  if (!(at instanceof Error)) return { code: "", message: String(at) };
  const { code } = at as NodeJS.ErrnoException;
  return { code: at.name === "TimeoutError" ? at.name : (code ?? ""), message: at.message };
}
