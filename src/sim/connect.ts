/** Connects a simulated agent over its host's transport, and counts its messages. */
import {
  createAgentClient,
  type AgentClientOptions,
  type CustomSender,
  type CuttableClient,
} from "../protocol/agent-client.ts";
import type { SimContext } from "./context.ts";
import type { HostProfile } from "./plan.ts";
import { createPollingClient } from "./polling-client.ts";

type Agent = Pick<AgentClientOptions, "instanceUid" | "capabilities" | "state" | "onMessage" | "onDisconnected">;

export function connectCollector(context: SimContext, host: HostProfile, agent: Agent): CuttableClient {
  const options = optionsOf(context, host, agent);
  return host.transport === "http" ? createPollingClient(options, context.http) : createAgentClient(options);
}

/** An updater uses only WebSocket, as the real one does. */
export const connectUpdater = (context: SimContext, host: HostProfile, agent: Agent): CuttableClient & CustomSender =>
  createAgentClient(optionsOf(context, host, agent));

function optionsOf(context: SimContext, host: HostProfile, agent: Agent): AgentClientOptions {
  const { endpoint, tls, heartbeatMs, traffic, log } = context;
  const localAddress = context.localAddressOf(host.index);
  return {
    ...agent,
    endpoint,
    headers: context.headersOf(host.group),
    tls,
    ...(localAddress !== undefined && { localAddress }),
    heartbeatIntervalMs: heartbeatMs,
    log,
    state: () => {
      traffic.sent += 1; // `state` is called once for each message
      return agent.state();
    },
    onMessage: (message) => {
      traffic.received += 1;
      return agent.onMessage(message);
    },
  };
}

/**
 * An address pair has about 28,000 ports. Finding a free one slows down long before they run out, and closed
 * connections keep theirs for a minute.
 */
const HOSTS_PER_ADDRESS = 250;

/**
 * Spreads hosts over the given source addresses, or over Linux's loopback range for a local server. Otherwise the
 * system chooses.
 */
export function localAddresses(
  endpoint: string,
  given: readonly string[],
  platform: NodeJS.Platform,
): (host: number) => string | undefined {
  if (given.length > 0) return (host) => given[host % given.length];
  if (platform !== "linux" || !new URL(endpoint).hostname.startsWith("127.")) return () => undefined;
  return (host) => `127.0.0.${1 + Math.floor(host / HOSTS_PER_ADDRESS)}`;
}
