/**
 * Classifies an agent: as an updater by its name, else as a managed or watched collector by its capabilities, else as
 * unknown. The OpenTelemetry Operator's bridge has a collector's capabilities, but is unknown.
 */
import { BRAND } from "../brand.ts";

export const AGENT_KINDS = ["collector", "updater", "unknown", "watched"] as const;
export type AgentKind = (typeof AGENT_KINDS)[number];
export type Classified = { kind: AgentKind; reason: string };

const ACCEPTS_REMOTE_CONFIG = 0x2n;
const ACCEPTS_PACKAGES = 0x8n;
const REPORTS_REMOTE_CONFIG = 0x1000n;
/**
 * What the `opamp` extension alone can report: status, effective configuration, restart, health, heartbeat and
 * components. A supervisor always has more, such as its own metrics.
 */
const EXTENSION_CAPABILITIES = 0x1n | 0x4n | 0x400n | 0x800n | 0x2000n | 0x4000n;

type Attributes = Readonly<Record<string, unknown>>;

const BRIDGE_NAME = "io.opentelemetry.operator-opamp-bridge";
const BRIDGE_MODE = "opentelemetry.io/opamp.bridge.mode";
/** In standalone mode the bridge takes its workload's name, and its first releases do not report the mode. */
const STANDALONE_BRIDGE = ["opentelemetry.io/agent.type", "k8s.workload.type", "os.family"];

/** The bridge deletes each managed collector that a remote configuration does not name, and ours names none. */
export const isOperatorBridge = (serviceName: string, attributes: Attributes): boolean =>
  serviceName === BRIDGE_NAME ||
  attributes[BRIDGE_MODE] !== undefined ||
  STANDALONE_BRIDGE.every((key) => attributes[key] !== undefined);

/** Excludes applications, whose OpenTelemetry SDK may also use OpAMP. */
const isCollector = (attributes: Attributes): boolean =>
  attributes["service.name"] !== undefined && attributes["telemetry.sdk.language"] === undefined;

/**
 * `serviceName` is the identifying attribute `service.name`, empty when absent. The returned reason also names any
 * missing capability.
 */
export function classifyAgent(
  serviceName: string,
  capabilities: bigint,
  attributes: Attributes = {},
  watchOnly = false,
): Classified {
  const has = (bit: bigint): boolean => (capabilities & bit) !== 0n;
  if (serviceName === BRAND.updaterServiceName && watchOnly)
    return {
      kind: "unknown",
      reason: "it is an updater, but its token is limited to watching; use an enrollment token",
    };
  if (serviceName === BRAND.updaterServiceName) {
    const lacks = has(ACCEPTS_PACKAGES) ? "" : ", but it does not accept packages, so it cannot be updated";
    return { kind: "updater", reason: `its service.name is ${BRAND.updaterServiceName}${lacks}` };
  }
  if (isOperatorBridge(serviceName, attributes)) {
    const reason =
      "it is the OpenTelemetry Operator's OpAMP bridge, which would delete every collector that it manages if it got the server's configuration";
    return { kind: "unknown", reason };
  }
  if (!has(~EXTENSION_CAPABILITIES) && isCollector(attributes))
    return { kind: "watched", reason: "it has only the opamp extension, so it is listed and never changed" };
  if (watchOnly && isCollector(attributes))
    return { kind: "watched", reason: "its token is limited to watching, so it is listed and never changed" };
  if (watchOnly) return { kind: "unknown", reason: "it is not a collector, and its token is limited to watching" };
  if (has(ACCEPTS_REMOTE_CONFIG)) {
    const lacks = has(REPORTS_REMOTE_CONFIG)
      ? ""
      : ", but it does not report the result; set capabilities.reports_remote_config in its supervisor";
    return { kind: "collector", reason: `it accepts remote configuration${lacks}` };
  }
  return {
    kind: "unknown",
    reason:
      "remote configuration is off (the supervisor's default): the agent does not report AcceptsRemoteConfig; set capabilities.accepts_remote_config",
  };
}
