import { BRAND } from "../domain/brand.ts";
import { validateUrl } from "../domain/updater/allowed-url.ts";
import { evaluateVersion } from "../domain/updater/downgrade.ts";
import type { PackagesAvailable } from "../protocol/messages.ts";
import type { HostMemory } from "./memory.ts";

export const urlOf = (offer: PackagesAvailable): string =>
  offer.packages.get(BRAND.packageName)?.file?.downloadUrl ?? "";

export const headersOf = (offer: PackagesAvailable): Record<string, string> =>
  Object.fromEntries(
    (offer.packages.get(BRAND.packageName)?.file?.headers ?? []).map(({ key, value }) => [key, value]),
  );

/** Why the host's policy refuses the offer before any download, or undefined if it allows the offer. */
export function refusalOf(
  offeredVersion: string,
  { version, previousVersion }: HostMemory,
  url: string,
  allowedUrlPrefixes: readonly string[],
): string | undefined {
  const active = { version, ...(previousVersion !== undefined && { previousVersion }) };
  const verdicts = [
    evaluateVersion(offeredVersion, active, { allowDowngrade: false }),
    validateUrl(url, allowedUrlPrefixes),
  ];
  return verdicts.flatMap((verdict) => (verdict.allowed ? [] : [verdict.because]))[0];
}
