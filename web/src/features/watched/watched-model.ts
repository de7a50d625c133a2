/**
 * Derives findings and differences from the report on watched collectors. Pure. A test checks that myrctl derives the
 * same.
 */
import type { WatchedReport, WatchedReportGroup } from "../../../../src/domain/api-schemas/watched.ts";
import { plural } from "../../format/counts.ts";

export type Report = WatchedReport;
export type Group = WatchedReportGroup;
export type Finding = Group["findings"][number] & { breaks?: boolean };
export type SharedFinding = Finding & { groups: Group[] };

export const hostsIn = (groups: readonly Group[]): number => groups.reduce((sum, { hosts }) => sum + hosts, 0);

export const shareText = (groups: readonly Group[]): string =>
  `${plural(hostsIn(groups), "host")} in ${plural(groups.length, "group")}`;

export const buildOf = ({ serviceName, version }: Group): string =>
  `${serviceName || "unnamed collector"} ${version || "of unknown version"}`;

export const keyOfFinding = ({ code, path, message, breaks }: Finding): string =>
  JSON.stringify([code, path, message, breaks]);

/**
 * Lists each finding once, with the groups that have it. Findings that break a collector come first, then the most
 * common.
 */
export function shareFindings(groups: readonly Group[], of: (group: Group) => readonly Finding[]): SharedFinding[] {
  const shared = new Map<string, SharedFinding>();
  for (const group of groups)
    for (const finding of of(group)) {
      const known = shared.get(keyOfFinding(finding)) ?? { ...finding, groups: [] };
      if (known.groups.at(-1) !== group) known.groups.push(group);
      shared.set(keyOfFinding(finding), known);
    }
  return [...shared.values()].toSorted(
    (a, b) => Number(b.breaks === true) - Number(a.breaks === true) || hostsIn(b.groups) - hostsIn(a.groups),
  );
}

export const isBroken = ({ upgrade }: Group): boolean => upgrade.some(({ breaks }) => breaks);

/**
 * A group's differences from the group that it is compared with, including its build. `more` counts the differences
 * that are not listed.
 */
export function differencesOf(
  group: Group,
  groups: readonly Group[],
): { other: Group; rows: NonNullable<Group["comparison"]>["differences"]; more: number } | undefined {
  const { comparison } = group;
  const other = groups.find(({ id }) => id === comparison?.group);
  if (comparison === null || other === undefined) return undefined;
  const [here, there] = [buildOf(group), buildOf(other)];
  const rows = [...(here === there ? [] : [{ path: "build", here, there }]), ...comparison.differences];
  return { other, rows, more: comparison.count - comparison.differences.length };
}

export const isRelease = (text: string): boolean => /^v?\d+\.\d+\.\d+$/.test(text);

/** False if `version` is not a release. */
export const isNewer = (version: string, than: string): boolean =>
  isRelease(version) && version.replace("v", "").localeCompare(than, "en", { numeric: true }) > 0;

export const hostsLink = (group: string): string => `/agents?kind=watched&watchedGroup=${group}`;
