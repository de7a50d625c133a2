/** The stored answer to an offered set of packages. */
import type { UpdateAttempt } from "../../domain/updater/health-report.ts";
import type { OfferedSet } from "../../domain/updater/offer.ts";
import { boundedText, failureClassOf } from "../../domain/updater/step-error.ts";
import type { PackagesAvailable } from "../../protocol/messages.ts";
import type { DownloadHeaders } from "../install/download.ts";
import type { PackageAnswer, PackageMemory } from "../disk/state.ts";

export const headersOf = (offer: PackagesAvailable): DownloadHeaders =>
  Array.from(offer.packages.values()).flatMap(({ file }) => file?.headers ?? []);

const MAX_ANSWERED = 16;

export function answerOf(
  set: OfferedSet,
  status: PackageAnswer["status"],
  error: string,
): NonNullable<PackageMemory["answer"]> {
  const packages = set.packages.slice(0, MAX_ANSWERED).map(({ name, version, packageHash }) => ({
    name: name.slice(0, 256),
    offeredVersion: version.slice(0, 64),
    offeredHash: packageHash,
    status,
    error: boundedText(error),
  }));
  return { allPackagesHash: set.allPackagesHash, packages };
}

/**
 * Marks a package status that was in progress when the updater exited as failed, so that the server does not see it
 * stuck. Also replaces a `rollback_failed` error once the report shows that the host is healthy again.
 */
export function closeStale(memory: PackageMemory, report: UpdateAttempt | undefined): PackageMemory {
  const error = report?.error || "interrupted by a restart of the updater";
  let stale = false;
  const packages = memory.answer?.packages.map((it): PackageAnswer => {
    const isRepaired = failureClassOf(it.error) === "rollback_failed" && report?.healthy === true;
    if ((it.status === "installed" || it.status === "installFailed") && !isRepaired) return it;
    stale = true;
    return { ...it, status: "installFailed", error };
  });
  if (memory.answer === null || packages === undefined || !stale) return memory;
  return { ...memory, answer: { ...memory.answer, packages }, lastFailure: error };
}
