/** Whether a host can count by service. One that cannot gets its configuration without the counting. */
import { compareVersions, isSemver } from "../../updater/version.ts";

/**
 * `build.names` are as `availableNames` returns them, with both names of a renamed type. `build` is `pending` until the
 * collector has sent its list, and `unreported` if it never will.
 */
export type CountingFacts = {
  hasListener: boolean;
  build: { names: readonly string[]; hasOtlpHttp: boolean } | "pending" | "unreported";
};

export const COUNTING_NEEDS = [
  "connectors/count",
  "connectors/forward",
  "processors/batch",
  "processors/filter",
  "processors/transform",
];
/** The first version whose filter has `metric_conditions`. */
const FIRST_VERSION = "0.146.0";
/** A custom build with a lower version has a numbering of its own. */
const OWN_NUMBERING_BELOW = "0.100.0";
const COMPLETE_DISTRIBUTIONS = new Set(["otelcol-contrib", "otelcol-k8s"]);

/** `versions`: the running and the desired one, because the configuration can reach a host before or after its package. */
export function hostObstacle(
  { hasListener, build }: CountingFacts,
  distribution: string,
  versions: readonly string[],
): string | undefined {
  if (!hasListener) return "the host has no updater of 0.6.0 or later";
  const isComplete = COMPLETE_DISTRIBUTIONS.has(distribution);
  const isOld = (it: string): boolean =>
    compareVersions(it, FIRST_VERSION) < 0 && (isComplete || compareVersions(it, OWN_NUMBERING_BELOW) >= 0);
  if (versions.some((it) => isSemver(it) && isOld(it))) return `the collector is older than ${FIRST_VERSION}`;
  if (typeof build === "string")
    return build === "unreported" && isComplete ? undefined : "the collector has not reported its components";
  const missing = COUNTING_NEEDS.filter((it) => !build.names.includes(it));
  if (!build.hasOtlpHttp) missing.push("exporters/otlp_http");
  return missing.length === 0 ? undefined : `the collector lacks ${missing.join(", ")}`;
}
