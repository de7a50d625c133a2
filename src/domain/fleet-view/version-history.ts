/** Turns recorded counts of hosts per version into the series of a chart. */

export const VERSION_HISTORY = {
  /** A change is recorded at most this long after a collector reported it. */
  everyMs: 30_000,
  keepDays: 30,
  /** A longer history is thinned to about this many points. */
  maxPoints: 500,
  /** Limited because hosts report their own version strings, so every host could have a different one. */
  maxSeries: 6,
} as const;

/** The counts apply until the next sample. The version of a collector that reports none is the empty string. */
export type VersionSample = { atMs: number; hosts: ReadonlyMap<string, number> };
/** `version` is null for the sum of the versions that have no series of their own. */
export type VersionSeries = { version: string | null; hosts: number[] };

/**
 * `samples` are oldest first and end with the present. A sample from before `fromMs` gives the counts at `fromMs`. The
 * series have no points before the first sample.
 */
export function versionSeries(
  samples: readonly VersionSample[],
  fromMs: number,
): { timesMs: number[]; series: VersionSeries[] } {
  const shown = samples.filter((_, i) => (samples[i + 1]?.atMs ?? Infinity) > fromMs);
  const ranked = rankVersions(shown);
  const others = ranked.length > VERSION_HISTORY.maxSeries ? ranked.splice(VERSION_HISTORY.maxSeries - 1) : [];
  const countsOf = (versions: readonly string[]): number[] =>
    shown.map(({ hosts }) => versions.reduce((sum, version) => sum + (hosts.get(version) ?? 0), 0));
  return {
    timesMs: shown.map(({ atMs }) => Math.max(atMs, fromMs)),
    series: [
      ...ranked
        .toSorted((a, b) => a.localeCompare(b, "en", { numeric: true }))
        .map((version) => ({ version: version === "" ? "unknown" : version, hosts: countsOf([version]) })),
      ...(others.length > 0 ? [{ version: null, hosts: countsOf(others) }] : []),
    ],
  };
}

/** Versions in use now come first, then the others by their highest count. */
function rankVersions(samples: readonly VersionSample[]): string[] {
  const peaks = new Map<string, number>();
  for (const { hosts } of samples)
    for (const [version, count] of hosts) peaks.set(version, Math.max(count, peaks.get(version) ?? 0));
  const current = (version: string): number => samples.at(-1)?.hosts.get(version) ?? 0;
  return [...peaks].toSorted(([a, x], [b, y]) => current(b) - current(a) || y - x).map(([version]) => version);
}
