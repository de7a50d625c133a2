/** The first event of a rollout's history: what changes, on how many hosts, and why. */
import { printableName } from "../explain/describe-headline.ts";
import { plural } from "../plural.ts";
import type { Line } from "./decisions.ts";

export type PlanFacts = {
  plannedMs: number;
  hosts: number;
  /** The names of the first few hosts. */
  names: string[];
  /** The current versions of the hosts whose version changes, most frequent first. */
  fromVersions: string[];
  version: string | null;
  changesConfig: boolean;
  isRevert: boolean;
  commit: string;
  subject: string | null;
  author: string | null;
  chosenBy: string | null;
  policy: string;
  waves: string[];
};

const SHOWN_VERSIONS = 3;

/** Versions are sanitized, because hosts report them. */
export function describeVersions(versions: readonly string[]): string {
  const shown = versions.slice(0, SHOWN_VERSIONS).map((it) => printableName(it) || "unknown");
  return `${shown.join(", ")}${versions.length > SHOWN_VERSIONS ? " and others" : ""}`;
}

export function describePlan(it: PlanFacts, link: string): Line {
  const { hosts, names, fromVersions, version, subject, author, chosenBy } = it;
  const changes = [
    ...(fromVersions.length > 0 ? [`${describeVersions(fromVersions)} → ${version ?? "another version"}`] : []),
    ...(it.changesConfig ? ["configuration"] : []),
  ];
  const parts = [
    plural(hosts, "host"),
    ...(changes.length > 0 ? [changes.join(" and ")] : []),
    ...(chosenBy === null ? [] : [`version chosen by ${chosenBy}`]),
    `${it.commit.slice(0, 7)}${subject === null ? "" : ` "${subject}"`}`,
  ];
  const more = hosts > names.length ? ` and ${hosts - names.length} more` : "";
  return {
    summary: `${it.isRevert ? "plan a revert" : "plan"}: ${parts.join(", ")}`,
    details: [
      `commit ${it.commit}${author === null ? "" : ` by ${author}`}`,
      `policy ${it.policy}, waves ${it.waves.join(", ")}`,
      `hosts ${names.map(printableName).join(", ") || "none"}${more}`,
      link,
    ],
  };
}
