/**
 * Decides whether a collector is healthy. `healthy: true` is not enough, because a supervisor reports it even when no
 * collector runs. The report must also list the expected pipelines and version.
 */
export type HealthFacts = {
  healthy: boolean;
  /** The pipelines in the health report, such as `traces`. Null means unknown, which does not count as unhealthy. */
  pipelines: readonly string[] | null;
  /** Pipelines of the expected configuration. Null if Myriarch sent none, or they are unknown. */
  expected: readonly string[] | null;
  version: string;
  /** Null if any version is acceptable. */
  wantedVersion: string | null;
};
export type HealthVerdict = { ok: true } | { ok: false; because: string };

export function evaluateHealth({ healthy, pipelines, expected, version, wantedVersion }: HealthFacts): HealthVerdict {
  if (!healthy) return no("the collector reports that it is unhealthy");
  if (wantedVersion !== null && version !== wantedVersion)
    return no(`the collector runs ${version || "an unknown version"}`);
  if (pipelines === null) return { ok: true };
  if (pipelines.length === 0) return no("the agent reports healthy but lists no pipelines, so no collector is running");
  const absent = (expected ?? []).filter((name) => !pipelines.includes(name));
  if (absent.length > 0) return no(`missing from the health report: pipeline ${absent.slice(0, MAX_NAMED).join(", ")}`);
  return { ok: true };
}

const MAX_NAMED = 5;
const no = (because: string): HealthVerdict => ({ ok: false, because });

const PIPELINE = "pipeline:";

/** Extracts the pipeline names from a health report's component keys: `pipeline:traces` becomes `traces`. */
export const pipelinesOf = (components: Iterable<string>, limit = 200): string[] =>
  Array.from(components)
    .filter((name) => name.startsWith(PIPELINE))
    .map((name) => name.slice(PIPELINE.length))
    .toSorted()
    .slice(0, limit);
