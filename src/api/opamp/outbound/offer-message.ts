/** Builds the OpAMP message for an open offer. Pure: the token and the base URL are arguments. */
import { BRAND } from "../../../domain/brand.ts";
import { withV } from "../../../domain/updater/version.ts";
import { handoverMessage } from "../../../protocol/config-handover.ts";
import { PACKAGE_TYPE } from "../../../protocol/messages.ts";
import type { AgentRemoteConfig, ServerToAgent } from "../../../protocol/messages.ts";
import type { OfferedArtifact, OpenOffer } from "../../../store/offer/offers-delivery.ts";
import { downloadUrl } from "../../downloads/base-url.ts";

type Config = { body: Buffer; configHash: Buffer };
type Download = { base: string; token: string };

/**
 * Builds a package offer, whose set always has exactly one package. Its hashes depend on neither the token nor the
 * time.
 */
export function packageMessage(
  uid: string,
  offer: { version: string; packagesHash: Uint8Array; artifact: OfferedArtifact; config?: Config },
  { base, token }: Download,
): ServerToAgent {
  const { artifact, packagesHash, version, config } = offer;
  const file = {
    downloadUrl: downloadUrl(base, artifact.id, artifact.fileName),
    contentHash: artifact.sha256,
    signature: Buffer.from(artifact.bundle, "utf8"),
    headers: [{ key: "Authorization", value: `Bearer ${token}` }],
  };
  const one = { type: PACKAGE_TYPE.topLevel, version: withV(version), hash: packagesHash, file };
  return message(uid, {
    packagesAvailable: { packages: new Map([[BRAND.packageName, one]]), allPackagesHash: packagesHash },
    ...(config && { customMessage: handoverMessage(remoteConfig(config.body, config.configHash)) }),
  });
}

export const configMessage = (uid: string, body: Uint8Array, configHash: Uint8Array): ServerToAgent =>
  message(uid, { remoteConfig: remoteConfig(body, configHash) });

/** A configuration is sent as a single file with an empty name. */
const remoteConfig = (body: Uint8Array, configHash: Uint8Array): AgentRemoteConfig => ({
  config: new Map([["", { body, contentType: "text/yaml" }]]),
  configHash,
});

const message = (instanceUid: string, offered: Partial<ServerToAgent>): ServerToAgent => ({
  instanceUid,
  flags: 0n,
  capabilities: 0n,
  ...offered,
});

export type Sendable =
  | ({ kind: "config" } & Config)
  | { kind: "package"; version: string; packagesHash: Buffer; artifact: OfferedArtifact; config?: Config };

/** The offer's content. Undefined if it has none, as for a withdrawal without an artifact. */
export function sendableOf(offer: OpenOffer): Sendable | undefined {
  const { version, packagesHash, artifact } = offer;
  const config = configOf(offer);
  if (offer.kind === "config") return config && { kind: "config", ...config };
  // Never send a package without its paired configuration.
  if (offer.configHash !== null && config === undefined) return undefined;
  if (version === null || packagesHash === null || packagesHash.length === 0 || artifact === null) return undefined;
  return { kind: "package", version, packagesHash, artifact, ...(config && { config }) };
}

/**
 * Undefined if the hash or the body is empty. An agent would never report an empty hash back, and an empty body stops a
 * collector.
 */
const configOf = ({ configHash, body }: OpenOffer): Config | undefined =>
  configHash === null || configHash.length === 0 || body === null || body.length === 0
    ? undefined
    : { body, configHash };
