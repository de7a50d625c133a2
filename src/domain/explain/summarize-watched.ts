/** Condenses the report on watched collectors, so that it stays short with many groups. */
import type { WatchedReport, WatchedReportGroup as Group } from "../api-schemas/watched.ts";
import { compareVersions } from "../updater/version.ts";

export const hostsIn = (groups: readonly Group[]): number => groups.reduce((sum, { hosts }) => sum + hosts, 0);

export const buildOf = ({ serviceName, version }: Group): string =>
  `${serviceName || "unnamed collector"} ${version || "of unknown version"}`;

/** The most common build comes first. */
export const buildsOf = (groups: readonly Group[]): { build: string; hosts: number }[] =>
  Array.from(Map.groupBy(groups, buildOf), ([build, alike]) => ({ build, hosts: hostsIn(alike) })).toSorted(
    (a, b) => b.hosts - a.hosts,
  );

type Finding = Group["findings"][number] & { breaks?: boolean };
export type SharedFinding = Finding & { groups: Group[] };

/** Each finding once, with the groups that have it. Findings that stop a collector come first, then the most common. */
export function shareFindings(groups: readonly Group[], of: (group: Group) => readonly Finding[]): SharedFinding[] {
  const shared = new Map<string, SharedFinding>();
  for (const group of groups)
    for (const finding of of(group)) {
      const key = JSON.stringify([finding.code, finding.path, finding.message, finding.breaks]);
      const known = shared.get(key) ?? { ...finding, groups: [] };
      if (known.groups.at(-1) !== group) known.groups.push(group);
      shared.set(key, known);
    }
  return [...shared.values()].toSorted(
    (a, b) => Number(b.breaks === true) - Number(a.breaks === true) || hostsIn(b.groups) - hostsIn(a.groups),
  );
}

export type UpgradeOutcome = "breaks" | "deprecations" | "not checked" | "none found";

export function upgradeOutcome({ hasConfiguration, upgrade }: Group): UpgradeOutcome {
  if (upgrade.some(({ breaks }) => breaks)) return "breaks";
  if (upgrade.length > 0) return "deprecations";
  return hasConfiguration ? "none found" : "not checked";
}

export const isBeyondKnown = ({ upgradeTo, knownUpTo }: WatchedReport): boolean =>
  compareVersions(upgradeTo, knownUpTo) > 0;

/** For these groups, `upgradeTo` would be a downgrade. */
export const newerGroups = ({ groups, upgradeTo }: WatchedReport): Group[] =>
  groups.filter(({ version }) => compareVersions(version, upgradeTo) > 0);

/**
 * A group's differences from the group that it is compared with, including its build. `more` is the number of
 * differences that are not listed.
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

/** The group that most deserves a closer look. */
export const mostUrgent = (groups: readonly Group[]): Group | undefined =>
  groups.find(({ unhealthy }) => unhealthy > 0) ??
  groups.find((group) => upgradeOutcome(group) === "breaks") ??
  groups.find(({ isOutlier }) => isOutlier) ??
  groups.find(({ findings }) => findings.length > 0) ??
  groups[0];
