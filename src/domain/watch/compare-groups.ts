/** Compares a group of watched collectors with the others, and decides whether it is an outlier. */
import type { ReportedFile } from "../agents/mask-report.ts";
import { MAX_DIFFERENCES, type WatchedReportGroup } from "../api-schemas/watched.ts";
import { buildOf } from "../explain/summarize-watched.ts";
import { findDifferences, type Difference, type Differences } from "./differences.ts";
import { dumpOf, isExact, rawOf } from "./reported-config.ts";
import { isOutnumbered, type Spread } from "./resolved-values.ts";

export type Group = Pick<WatchedReportGroup, "id" | "serviceName" | "version" | "hosts" | "unhealthy" | "examples"> & {
  /** The group's configuration files, as `sharedFiles` returns them. */
  files: readonly ReportedFile[];
  spreads?: readonly Spread[];
};
/** `settings`: the differences that can make an outlier, with the build and without the `opamp` extension. */
type Compared = Differences & { other: Group; settings: Difference[] };

/** Each group is compared with this many of the largest ones. */
const MAX_CANDIDATES = 20;
/** Groups with more differences have another purpose, and are no peers. */
const MAX_PEER_DIFFERENCES = 5;

/** `configured`: the groups that have a configuration, largest first, including `group`. */
export function compareGroup(
  group: Group,
  configured: readonly Group[],
): Pick<WatchedReportGroup, "comparison" | "isOutlier" | "outlierPaths"> {
  const candidates = configured.slice(0, MAX_CANDIDATES).filter((other) => other !== group);
  const all = candidates
    .map((other) => compare(group, other))
    .toSorted((a, b) => a.settings.length - b.settings.length || a.uncertain - b.uncertain);
  const peers = all.filter(
    ({ settings }) => settings.filter(({ path }) => path !== BUILD).length <= MAX_PEER_DIFFERENCES,
  );
  const outlying = outlyingSettings(group, peers);
  const isOutlying = (difference: Difference): boolean => outlying.has(keyOf(difference));
  const nearest =
    peers.find(({ settings }) => settings.some(isOutlying)) ??
    all.find(({ other }) => configured.indexOf(other) < configured.indexOf(group));
  if (nearest === undefined) return { comparison: null, isOutlier: false, outlierPaths: [] };
  const { other, certain, uncertain, settings } = nearest;
  const differences = certain.toSorted((a, b) => Number(isOutlying(b)) - Number(isOutlying(a)));
  return {
    comparison: {
      group: other.id,
      differences: differences.slice(0, MAX_DIFFERENCES),
      count: certain.length,
      uncertain,
    },
    isOutlier: outlying.size > 0,
    outlierPaths: settings.filter(isOutlying).map(({ path }) => path),
  };
}

const BUILD = "build";
const keyOf = ({ path, there }: Difference): string => JSON.stringify([path, there]);

/**
 * The values that most peers share and this group lacks. Each setting is counted on its own, because peers are often in
 * several groups: each host may have its own rack name, and only one of them another endpoint.
 */
function outlyingSettings(group: Group, peers: readonly Compared[]): Set<string> {
  const hostsWith = (fits: (settings: readonly Difference[]) => boolean): number =>
    peers.reduce((sum, { other, settings }) => sum + (fits(settings) ? other.hosts : 0), 0);
  const outlying = peers
    .flatMap(({ settings }) => settings)
    .filter(({ path, there }) => {
      const alike = group.hosts + hostsWith((settings) => settings.every((it) => it.path !== path));
      const others = hostsWith((settings) => settings.some((it) => it.path === path && it.there === there));
      return isOutnumbered(alike, others);
    });
  return new Set(outlying.map(keyOf));
}

function compare(group: Group, other: Group): Compared {
  const [here, there] = [buildOf(group), buildOf(other)];
  const differences = differencesOf(group.files, other.files, here === there);
  const build = here === there ? [] : [{ path: BUILD, here, there }];
  return { ...differences, other, settings: [...build, ...differences.certain.slice(0, differences.telemetry)] };
}

/** Files as written have no defaults and no gaps, so they are preferred where both groups report them. */
function differencesOf(here: Group["files"], there: Group["files"], isSameBuild: boolean): Differences {
  const [rawHere, rawThere] = [rawOf(here), rawOf(there)];
  const written = rawHere && rawThere && findDifferences(rawHere, rawThere, { form: "written", isSameBuild });
  // Equal files of one build form two groups only if a reference resolves to another structure.
  if (written !== undefined && (written.certain.length > 0 || !isSameBuild)) return written;
  const form = isExact(here) || isExact(there) ? "mixed" : "dump";
  return findDifferences(dumpOf(here), dumpOf(there), { form, isSameBuild });
}
