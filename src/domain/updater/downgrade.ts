/** The anti-downgrade policy: which versions a host accepts. The host decides before it downloads anything. */
import { compareVersions, normalizeVersion } from "./version.ts";

export type DowngradePolicy = { minimumVersion?: string | undefined; allowDowngrade: boolean };
/** What is active now; `previousVersion` is what its install marker recorded, if it has one. */
export type ActiveVersion = { version: string; previousVersion?: string };
export type Verdict = { allowed: true } | { allowed: false; because: string };

/**
 * Checks an offered version. The minimum version applies to every offer; below the active version only the one-step
 * return to the marker's previous version is allowed, unless the host's configuration allows downgrades.
 */
export function evaluateVersion(offered: string, active: ActiveVersion | undefined, policy: DowngradePolicy): Verdict {
  const version = normalizeVersion(offered);
  if (version === undefined) return refuse(`the offered version ${quoted(offered)} is malformed`);
  if (policy.minimumVersion !== undefined && compareVersions(version, policy.minimumVersion) < 0)
    return refuse(`v${version} is below minimumVersion v${policy.minimumVersion}`);
  if (active === undefined || policy.allowDowngrade) return { allowed: true };
  const current = normalizeVersion(active.version);
  if (current === undefined)
    return refuse(`the active version ${quoted(active.version)} is malformed, so the downgrade check is not possible`);
  if (compareVersions(version, current) >= 0) return { allowed: true };
  if (active.previousVersion !== undefined && normalizeVersion(active.previousVersion) === version)
    return { allowed: true };
  return refuse(
    `v${version} is older than the active v${current} and is not the previous version (allowDowngrade is off)`,
  );
}

const refuse = (because: string): Verdict => ({ allowed: false, because });
/** Quotes and truncates text from the server. */
const quoted = (text: string): string => JSON.stringify(text.slice(0, 64));
