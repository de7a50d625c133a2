/** Builds the updater's OpAMP health and package status messages. */
import { BRAND } from "../../domain/brand.ts";
import { toComponentHealth, type UpdateAttempt } from "../../domain/updater/health-report.ts";
import { boundedText } from "../../domain/updater/step-error.ts";
import { withV } from "../../domain/updater/version.ts";
import { PACKAGE_STATUS, type ComponentHealth, type PackageStatuses } from "../../protocol/messages.ts";
import type { PackageMemory } from "../disk/state.ts";

export type HealthParts = {
  startNanos: bigint;
  statusNanos: bigint;
  updating: boolean;
  lastFailure: string;
  attempt: UpdateAttempt | undefined;
  /** When the collector exited unexpectedly in the last hour, in milliseconds since 1970; undefined where that is not known. */
  crashesAt?: readonly number[] | undefined;
};

/** Unhealthy only when an update left the host without a healthy version. */
export function healthOf(parts: HealthParts): ComponentHealth {
  const { startNanos, statusNanos, updating, lastFailure, attempt, crashesAt } = parts;
  const components = new Map<string, ComponentHealth>();
  if (attempt !== undefined) components.set(BRAND.updateComponent, toComponentHealth(attempt));
  if (crashesAt !== undefined) components.set(BRAND.collectorComponent, collectorComponent(crashesAt));
  const healthy = attempt?.healthy ?? true;
  return {
    healthy,
    startTimeUnixNano: startNanos,
    lastError: lastFailure === "" ? "" : boundedText(`${BRAND.lastUpdateFailed}${lastFailure}`),
    status: updating ? BRAND.statusUpdating : healthy ? "StatusOK" : "StatusPermanentError",
    statusTimeUnixNano: statusNanos,
    componentHealthMap: components,
  };
}

function collectorComponent(crashesAt: readonly number[]): ComponentHealth {
  const blank = { healthy: true, startTimeUnixNano: 0n, lastError: "", status: "", statusTimeUnixNano: 0n };
  const restarts: ComponentHealth = {
    ...blank,
    status: String(crashesAt.length),
    statusTimeUnixNano: BigInt(crashesAt.at(-1) ?? 0) * 1_000_000n,
    componentHealthMap: new Map(),
  };
  return { ...blank, componentHealthMap: new Map([[BRAND.restartsChild, restarts]]) };
}

export type Progress = { percent: number; bytesPerSecond: number };

export function packageStatusesOf(
  memory: PackageMemory,
  activeVersion: string,
  progress: Progress | undefined,
): PackageStatuses {
  const { installed, answer } = memory;
  const hash = installed !== null && installed.version === activeVersion ? installed.packageHash : "";
  const packages = (answer?.packages ?? []).map((it) => {
    const own = it.name === BRAND.packageName;
    return {
      name: it.name,
      agentHasVersion: own ? withV(activeVersion) : "",
      agentHasHash: Buffer.from(own ? hash : "", "hex"),
      serverOfferedVersion: it.offeredVersion,
      serverOfferedHash: Buffer.from(it.offeredHash, "hex"),
      status: PACKAGE_STATUS[it.status],
      errorMessage: boundedText(it.error),
      ...(it.status === "downloading" && progress !== undefined
        ? { downloadDetails: { downloadPercent: progress.percent, downloadBytesPerSecond: progress.bytesPerSecond } }
        : {}),
    };
  });
  return {
    packages: new Map(packages.map((it) => [it.name, it])),
    serverProvidedAllPackagesHash: Buffer.from(answer?.allPackagesHash ?? "", "hex"),
    errorMessage: "",
  };
}
