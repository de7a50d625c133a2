/** The custom message that accompanies a package offer, and gives the updater the configuration for that package. */
import { BRAND } from "../domain/brand.ts";
import type { AgentRemoteConfig, CustomMessage, ServerToAgent } from "./messages.ts";
import { encodeRemoteConfig } from "./remote-config.ts";

export const handoverMessage = (config: AgentRemoteConfig): CustomMessage => ({
  ...BRAND.configHandover,
  data: encodeRemoteConfig(config),
});

/** The encoded `AgentRemoteConfig` in a handover message, not yet validated. Undefined for any other message. */
export function handedOverConfig({ customMessage }: Pick<ServerToAgent, "customMessage">): Uint8Array | undefined {
  const { capability, type } = BRAND.configHandover;
  return customMessage?.capability === capability && customMessage.type === type ? customMessage.data : undefined;
}
