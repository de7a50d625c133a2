import type { Command } from "commander";
import { answered, type Schemas } from "../../../client/client.ts";
import type { Context } from "../../command.ts";
import { shortTime, table, type Column } from "../../output/print.ts";

/** `myrctl releases list|revoke|unrevoke|accept`. */
export function addReleases(program: Command, context: Context): void {
  const releases = program.command("releases").description("List, revoke and accept collector releases");
  releases
    .command("list")
    .description("List all releases that have been requested")
    .action(async () => {
      const { items } = await answered((await context.api()).GET("/api/v1/releases"));
      context.show(items, (fit) => table(items, RELEASE_COLUMNS, NO_RELEASES, fit));
    });
  for (const [action, description, done] of [
    ["revoke", "Stop offering a release; its rollouts stop until you unrevoke it, roll back or abort", "revoked"],
    ["unrevoke", "Allow a revoked release again; rollouts that nothing else stops resume", "allowed"],
  ] as const)
    releases
      .command(action)
      .argument("<distribution>", "Distribution, for example otelcol-contrib")
      .argument("<version>", "Version, for example 0.162.0")
      .requiredOption("--reason <text>", "Reason, recorded in the audit log")
      .description(description)
      .action(async (distribution: string, version: string, { reason }: { reason: string }) => {
        const api = await context.api();
        const call = { params: { path: { distribution, version } }, body: { reason } };
        const answer = await answered(api.POST(`/api/v1/releases/{distribution}/{version}/${action}`, call));
        context.show(answer, () => {
          const what = `${answer.distribution} ${answer.version}: ${answer.changed ? done : `already ${done}`}`;
          const verb =
            action === "revoke" ? "Rollouts stopped" : "Rollouts that resume unless paused for another reason";
          return answer.rollouts.length === 0 ? what : `${what}\n${verb}: ${answer.rollouts.join(", ")}`;
        });
      });
  addAccept(releases, context);
}

const AFTER_ACCEPT = {
  started: "The server is fetching the new bytes. Retry the rollouts that failed without them.",
  not_started: "The fetch has not started, because Temporal did not answer. Run this command again.",
  none: "If an upload was refused, repeat it now.",
};

function addAccept(releases: Command, context: Context): void {
  releases
    .command("accept")
    .argument("<distribution>", "Distribution, for example otelcol-contrib")
    .argument("<version>", "Version, for example 0.162.0")
    .requiredOption("--sha256 <digest...>", "New digests, from the error artifact_changed")
    .requiredOption("--reason <text>", "Reason, recorded in the audit log")
    .description("Accept a release that was published again with other, validly signed bytes")
    .action(async (distribution: string, version: string, { sha256, reason }: { sha256: string[]; reason: string }) => {
      const api = await context.api();
      const call = { params: { path: { distribution, version } }, body: { sha256, reason } };
      const answer = await answered(api.POST("/api/v1/releases/{distribution}/{version}/accept", call));
      context.show(answer, () =>
        [
          `${answer.fileNames.join(", ")}: ${answer.changed ? "accepted" : "already accepted"}`,
          AFTER_ACCEPT[answer.fetch],
          `Hosts that run ${answer.version} keep their binary.`,
        ].join("\n"),
      );
    });
}

export const NO_RELEASES = "No releases yet. The server fetches them when a rollout needs them.";
export const RELEASE_COLUMNS: Column<Schemas["Release"]>[] = [
  ["RELEASE", (it) => `${it.distribution} ${it.version}`],
  ["PLATFORMS", (it) => it.platforms.join(", ") || "none"],
  ["HOSTS", (it) => it.hosts],
  [
    "REVOKED",
    ({ revoked }) => (revoked === null ? "no" : `${shortTime(revoked.at)} by ${revoked.by}: ${revoked.reason}`),
  ],
];
