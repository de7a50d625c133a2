/**
 * Encodes and decodes a bare `AgentRemoteConfig`, the format in which a supervisor stores its last received
 * configuration.
 */
import { decodeServerToAgent } from "./codec.ts";
import { opamp as pb } from "./generated/opamp.js";
import type { AgentRemoteConfig } from "./messages.ts";
import { Malformed } from "./malformed.ts";
import { fromConfigMap } from "./wire.ts";

/** The frame header, followed by the tag of ServerToAgent's field 3 (`remote_config`, length-delimited). */
const AS_FIELD_OF_A_MESSAGE = [0, 0x1a];

/** Throws `Malformed` for invalid bytes. Empty input is an empty configuration. */
export function decodeRemoteConfig(bytes: Uint8Array): AgentRemoteConfig {
  // Wrap the bytes in a message, to reuse the strict message decoder.
  const length: number[] = [];
  for (let rest = bytes.byteLength; ; rest = Math.floor(rest / 128)) {
    length.push(rest >= 128 ? (rest % 128) + 128 : rest);
    if (rest < 128) break;
  }
  const { remoteConfig } = decodeServerToAgent(
    Buffer.concat([Buffer.from([...AS_FIELD_OF_A_MESSAGE, ...length]), bytes]),
  );
  if (remoteConfig === undefined) throw new Malformed("not a remote configuration");
  return remoteConfig;
}

export function encodeRemoteConfig({ config, configHash }: AgentRemoteConfig): Uint8Array {
  return pb.AgentRemoteConfig.encode({ config: fromConfigMap(config), configHash }).finish();
}
