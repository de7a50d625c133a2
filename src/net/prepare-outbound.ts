/** Process-wide outbound settings, for libraries that cannot be configured individually. */
import { hasProxy, logProxies } from "./proxy-settings.ts";
import { trustSystemCertificates } from "./system-ca.ts";

/** Trusts the system's CAs, and routes the global `fetch` through the proxy. Call it before the first connection. */
export async function prepareOutbound(log: Parameters<typeof logProxies>[0]): Promise<void> {
  trustSystemCertificates();
  logProxies(log);
  if (hasProxy()) (await import("./dispatcher.ts")).routeGlobalFetch();
}
