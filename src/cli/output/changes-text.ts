/** What a rollout changes, for a terminal. */
import type { RolloutChanges } from "../../domain/api-schemas/rollout-pages.ts";
import { paintPatch } from "./patch.ts";
import { visible, type Paint } from "./terminal.ts";

type Group = RolloutChanges["configuration"]["groups"][number];

const hostCount = (count: number): string => `${count} ${count === 1 ? "host" : "hosts"}`;
const lineIf = (count: number, text: string): string[] => (count > 0 ? [`${text}: ${hostCount(count)}`] : []);

export function changesText({ commit, origin, version, configuration }: RolloutChanges, paint: Paint): string {
  const versions = version.changes.map(({ from, to, hosts, isDowngrade, releaseNotesUrl }) =>
    [
      `Version: ${from ?? "unknown"} → ${to} on ${hostCount(hosts)}`,
      ...(isDowngrade ? ["(downgrade)"] : []),
      ...(releaseNotesUrl === null ? [] : [releaseNotesUrl]),
    ].join(" "),
  );
  const summary = [
    `Commit: ${commit.slice(0, 7)}${origin === null ? "" : ` "${origin.subject}" by ${origin.author}`}`,
    ...(version.hosts === 0 ? ["Version: no change"] : versions),
    ...lineIf(version.other, "Other version changes"),
    `Configuration: ${configuration.hosts === 0 ? "no change" : `changes on ${hostCount(configuration.hosts)}`}`,
    ...lineIf(configuration.other, "Other changes, not shown"),
    ...lineIf(configuration.pending + configuration.unavailable, "Not compared"),
  ];
  return [...summary.map(visible), ...configuration.groups.flatMap((group) => groupLines(group, paint))].join("\n");
}

function groupLines({ hosts, examples, varies, truncated, diff }: Group, paint: Paint): string[] {
  const names = examples.map(({ host, hostName }) => visible(hostName === "" ? host : hostName));
  return [
    "",
    paint("bold", `${hostCount(hosts)}: ${names.join(", ")}${hosts > names.length ? ", …" : ""}`),
    ...(varies ? ["Host names, UIDs or masked values differ; these are the lines of the first host."] : []),
    paintPatch(diff.trimEnd().split("\n").map(visible).join("\n"), paint),
    ...(truncated ? ["This diff is too long and is shown only in part."] : []),
  ];
}
