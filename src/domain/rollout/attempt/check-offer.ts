/** Checks whether a target can be offered its desired state. The error codes are listed in docs/reference/errors.md. */
import { platformOf } from "../../artifact/asset.ts";
import type { ErrorCode } from "../../errors.ts";
import { failure } from "../../errors.ts";
import { NEEDS_UPDATER, type CarrierKind } from "../../executor/executors.ts";
import { compareVersions } from "../../updater/version.ts";
import type { Goal } from "./attempt-facts.ts";
import { isPaired } from "./config-handover.ts";

/** AgentCapabilities of OpAMP. */
const ACCEPTS_REMOTE_CONFIG = 0x2n;
const ACCEPTS_PACKAGES = 0x8n;

export type OfferHost = {
  hostName: string;
  serviceName: string;
  os: string;
  arch: string;
  capabilities: bigint;
  /** The version that the collector currently reports. */
  version?: string;
  /** Components of the configuration to offer that its collector does not have. */
  missing?: readonly string[] | null;
  /** The features attribute of its updater. */
  updaterFeatures?: string | null;
  updater: { capabilities: bigint; link: "none" | "linked" | "mismatch"; linkReason: string } | null;
};
export type Refusal = { code: ErrorCode; message: string };

/**
 * Returns undefined if the goal can be offered. `distribution` is the fleet's distribution, and `carrier` is the
 * executor that would install the version.
 */
export function refuseOffer(
  host: OfferHost,
  goal: Goal,
  distribution: string | null,
  carrier: CarrierKind = "updater",
): Refusal | undefined {
  if (goal.config !== null && (host.capabilities & ACCEPTS_REMOTE_CONFIG) === 0n)
    return refusal("capability_off", { capability: "AcceptsRemoteConfig" });
  const { missing = null, hostName } = host;
  if (missing !== null && missing.length > 0 && !isPackageFirst(host, goal, carrier))
    return refusal("incompatible", { host: hostName, missing: missing.slice(0, MAX_NAMED).join(", ") });
  if (goal.version === null) return undefined;
  return (NEEDS_UPDATER[carrier] ? refuseUpdater(host) : undefined) ?? refusePackage(host, distribution, carrier);
}

const MAX_NAMED = 10;

/** Whether the version changes before or with the configuration. The new build may then have the missing components. */
function isPackageFirst({ version = "", updaterFeatures }: OfferHost, goal: Goal, carrier: CarrierKind): boolean {
  if (goal.version === null || goal.version === version) return false;
  return version === "" || compareVersions(goal.version, version) > 0 || isPaired(goal, updaterFeatures, carrier);
}

function refuseUpdater({ hostName, updater }: OfferHost): Refusal | undefined {
  if (updater === null || updater.link === "none") return refusal("updater_missing", { host: hostName });
  if (updater.link === "mismatch") return refusal("updater_mismatch", { host: hostName, because: updater.linkReason });
  return undefined;
}

function refusePackage(
  { updater, serviceName, os, arch }: OfferHost,
  distribution: string | null,
  carrier: CarrierKind,
): Refusal | undefined {
  if (distribution !== null && serviceName !== distribution)
    return refusal("wrong_distribution", { want: distribution, have: serviceName });
  if (NEEDS_UPDATER[carrier] && ((updater?.capabilities ?? 0n) & ACCEPTS_PACKAGES) === 0n)
    return refusal("capability_off", { capability: "AcceptsPackages" });
  if (platformOf(os, arch) === undefined) return refusal("unsupported_platform", { platform: `${os}_${arch}` });
  return undefined;
}

const refusal: <C extends ErrorCode>(...args: Parameters<typeof failure<C>>) => Refusal = (code, detail) => ({
  code,
  message: failure(code, detail).message,
});
