/**
 * A failure between this process and its proxy. The message names neither the proxy's credentials nor the destination,
 * which may be a secret too, so every caller can show it.
 */
export class ProxyError extends Error {
  override readonly name = "ProxyError";
  /** `PROXY_UNREACHABLE` also covers a proxy that cannot reach the destination. A retry may help only with that code. */
  readonly code: "PROXY_INVALID" | "PROXY_UNREACHABLE" | "PROXY_AUTHENTICATION" | "PROXY_REFUSED";

  constructor(code: ProxyError["code"], message: string) {
    super(message);
    this.code = code;
  }
}

/** Finds a `ProxyError` among the causes of an error, because `fetch` and most libraries wrap it. */
export function proxyErrorIn(error: unknown): ProxyError | undefined {
  for (let at = error, depth = 0; at instanceof Error && depth < 8; at = at.cause, depth++)
    if (at instanceof ProxyError) return at;
  return undefined;
}
