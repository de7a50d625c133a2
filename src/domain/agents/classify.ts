/** Classifies an agent: as an updater by its name, else as a collector by its capabilities, else as unknown. */
import { BRAND } from "../brand.ts";

export type AgentKind = "collector" | "updater" | "unknown";
export type Classified = { kind: AgentKind; reason: string };

const ACCEPTS_REMOTE_CONFIG = 0x2n;
const ACCEPTS_PACKAGES = 0x8n;
const REPORTS_REMOTE_CONFIG = 0x1000n;

/** `serviceName` is the identifying attribute `service.name`, empty when absent. The reason also names what it lacks. */
export function classifyAgent(serviceName: string, capabilities: bigint): Classified {
  const has = (bit: bigint): boolean => (capabilities & bit) !== 0n;
  if (serviceName === BRAND.updaterServiceName) {
    const lacks = has(ACCEPTS_PACKAGES) ? "" : ", but it does not accept packages, so it cannot be updated";
    return { kind: "updater", reason: `its service.name is ${BRAND.updaterServiceName}${lacks}` };
  }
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
