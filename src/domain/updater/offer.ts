/**
 * What a host does with an offered set of packages. A set is always complete, only one attempt runs at a time, and a
 * set that equals the installed one is only confirmed.
 */
import { BRAND } from "../brand.ts";

/** Hashes in hex; empty when the offer has none. */
export type OfferedPackage = {
  name: string;
  topLevel: boolean;
  version: string;
  contentHash: string;
  packageHash: string;
};
export type OfferedSet = { allPackagesHash: string; packages: readonly OfferedPackage[] };

export type PackageSituation = {
  /** The running attempt's set, and whether that attempt has requested the supervisor's stop. */
  running: { set: OfferedSet; supervisorStopped: boolean } | undefined;
  /** The set that was installed last, if the install marker and the binary on disk still match it. */
  installed: { allPackagesHash: string; packageHash: string } | undefined;
  /** Why this content failed recently, and until when it is not tried again. */
  backoffOf: (contentHash: string) => { cause: string; notBefore: string } | undefined;
  /** Whether only the container's image sets the version. */
  imageOnly?: boolean;
};

const IMAGE_ONLY =
  "policy_refused: container.versionSource is image, so this host installs no packages; deploy an image with this version";

export type OfferDecision =
  /** The running attempt's set was offered again. Only its download token may be new. */
  | { do: "refresh_token" }
  /** Another set was offered before the supervisor's stop: end the attempt, then evaluate the set again. */
  | { do: "withdraw" }
  /** Another set was offered after the supervisor's stop: evaluate it when the attempt has ended. */
  | { do: "queue" }
  | { do: "forget" }
  | { do: "refuse"; because: string }
  | { do: "confirm" }
  | { do: "back_off"; cause: string; notBefore: string }
  | { do: "begin"; offered: OfferedPackage };

export function decideOffer(set: OfferedSet, situation: PackageSituation): OfferDecision {
  const { running, installed } = situation;
  if (running !== undefined) {
    if (isSameSet(set, running.set)) return { do: "refresh_token" };
    return { do: running.supervisorStopped ? "queue" : "withdraw" };
  }
  const [offered, ...others] = set.packages;
  if (offered === undefined) return { do: "forget" };
  if (situation.imageOnly === true) return { do: "refuse", because: IMAGE_ONLY };
  const foreign = set.packages.find(({ name, topLevel }) => name !== BRAND.packageName || !topLevel);
  if (foreign !== undefined || others.length > 0)
    return { do: "refuse", because: `${BRAND.unsupportedPackage} ${shown(foreign ?? offered)}` };
  if (installed !== undefined && isInstalled(set, offered, installed)) return { do: "confirm" };
  const failed = offered.contentHash === "" ? undefined : situation.backoffOf(offered.contentHash);
  return failed === undefined ? { do: "begin", offered } : { do: "back_off", ...failed };
}

const shown = ({ name, topLevel }: OfferedPackage): string =>
  `${JSON.stringify(name.slice(0, 64))}${topLevel ? "" : " (not top-level)"}: only the top-level package "" is accepted`;

function isInstalled(
  set: OfferedSet,
  offered: OfferedPackage,
  installed: NonNullable<PackageSituation["installed"]>,
): boolean {
  const same = (a: string, b: string) => a !== "" && a === b;
  return same(offered.packageHash, installed.packageHash) || same(set.allPackagesHash, installed.allPackagesHash);
}

/** Compares the server's all-packages hash, or the packages if there is none. Ignores tokens and URLs. */
function isSameSet(a: OfferedSet, b: OfferedSet): boolean {
  if (a.allPackagesHash !== "" || b.allPackagesHash !== "") return a.allPackagesHash === b.allPackagesHash;
  const key = ({ packages }: OfferedSet) =>
    packages.map((it) => JSON.stringify([it.name, it.topLevel, it.version, it.contentHash, it.packageHash])).toSorted();
  return key(a).join() === key(b).join();
}
