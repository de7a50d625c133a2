/** Fetches a collector's metrics from an address of this host. */
import { get, type IncomingMessage } from "node:http";
import { connect } from "node:net";
import type { MetricsEndpoint } from "../../domain/data-flow/metrics-endpoint.ts";
import type { UnavailableReason } from "../../domain/data-flow/summary.ts";
import { readBody } from "../../net/read-body.ts";

export type Scraped = { text: string } | { unavailable: UnavailableReason };

export const SCRAPE_LIMITS = { maxBytes: 4 * 1024 ** 2, timeoutMs: 4_000 };
/** After a failure, a collector that is only busy gets longer before it is reported as not responding. */
export const RETRY_LIMITS = { ...SCRAPE_LIMITS, timeoutMs: 15_000 };
const TICKS = 20;

/** Never uses a proxy and follows no redirect. The time limit covers all addresses and the whole body. */
export async function scrape(endpoint: MetricsEndpoint, limits = SCRAPE_LIMITS): Promise<Scraped> {
  // Time in which this process was not scheduled says nothing about the collector, so only its own ticks count.
  const timeout = new AbortController();
  let ticks = 0;
  const timer = setInterval(() => (ticks += 1) >= TICKS && timeout.abort(), limits.timeoutMs / TICKS);
  return read(endpoint, limits.maxBytes, timeout.signal).finally(() => clearInterval(timer));
}

async function read({ addresses, port }: MetricsEndpoint, maxBytes: number, signal: AbortSignal): Promise<Scraped> {
  for (const address of addresses) {
    const response = await request(address, port, signal).catch(() => undefined);
    if (response === undefined) continue;
    try {
      if (response.statusCode !== 200) return { unavailable: "unreadable" };
      const body = await readBody(response, maxBytes);
      return body === undefined ? { unavailable: "too_large" } : { text: body.toString("utf8") };
    } catch {
      break; // cut off, or too slow
    } finally {
      response.destroy();
    }
  }
  return { unavailable: "unreachable" };
}

/** `node:http` is loaded anyway; undici would add to the idle updater's memory. */
const request = (host: string, port: number, signal: AbortSignal): Promise<IncomingMessage> =>
  new Promise((resolve, reject) => {
    const headers = { accept: "text/plain;version=0.0.4" };
    const createConnection = () => connect({ host, port });
    get({ host, port, path: "/metrics", headers, signal, createConnection }, resolve)
      .on("error", reject)
      // A switch of protocols closes the request without a response or an error.
      .on("close", () => reject(new Error("closed without a response")));
  });
