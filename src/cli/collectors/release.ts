/** Which collector a sample agent of a fleet runs. */
import { DEFAULT_DISTRIBUTION, DISTRIBUTION_NAME } from "../../domain/artifact/asset.ts";
import type { FleetAgent } from "../../domain/fleet/agent.ts";
import { desiredVersion } from "../../domain/fleet/desired-version.ts";
import type { Fleet } from "../../domain/gitops/kinds.ts";
import type { Context } from "../command.ts";
import { CannotRun } from "../repo/revision.ts";
import type { FetchOptions, Release } from "./options.ts";

export function releaseOf(fleet: Fleet, { serviceName, version }: FleetAgent): Release {
  const desired = desiredVersion(fleet);
  return {
    fleet: fleet.name,
    distribution: desired?.distribution ?? (DISTRIBUTION_NAME.test(serviceName) ? serviceName : DEFAULT_DISTRIBUTION),
    version: (desired?.version ?? version).replace(/^v/, ""),
  };
}

/** Fetches each release once, and hands its binary to `open`. The verifier is loaded on first use. */
export function releaseFetcher<T>(
  options: FetchOptions,
  context: Context,
  signal: AbortSignal,
  open: (binary: string) => Promise<T>,
): (release: Release) => Promise<T> {
  const opened = new Map<string, Promise<T>>();
  const fetchOne = async (release: Release): Promise<T> => {
    const { fetchCollector } = await import("./fetch-collector.ts");
    return open(await fetchCollector(release, options, context, signal));
  };
  return async (release) => {
    // Checked before the cache, which fleets without a version would share.
    const advice = "Set service.version in its sample agents, or pass --collector PATH.";
    if (release.version === "") throw new CannotRun(`fleet ${release.fleet} has no collector version. ${advice}`);
    const key = `${release.distribution} ${release.version}`;
    const found = opened.get(key) ?? fetchOne(release);
    opened.set(key, found);
    return found;
  };
}
