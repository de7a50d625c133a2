import type { Command } from "commander";
import { answered, type Schemas } from "../../../client/client.ts";
import { plural } from "../../../domain/plural.ts";
import type { Context } from "../../command.ts";
import { fields, sections, shortTime } from "../../output/print.ts";

/** `myrctl gitops status|issues|sync`. */
export function addGitops(program: Command, context: Context): void {
  const gitops = program.command("gitops").description("Inspect and trigger the Git sync");
  gitops
    .command("status")
    .description(
      "Show the sync state, the applied commit and validation issues; exit 1 if the state is error or changes are withheld",
    )
    .action(async () => {
      const answer = await answered((await context.api()).GET("/api/v1/gitops/status"));
      if (answer.state === "error" || answer.withheld !== undefined) context.exitCode(1);
      context.show(answer, () => describe(answer));
    });
  gitops
    .command("issues")
    .description("List the validation issues of the latest revision")
    .action(async () => {
      const answer = await answered((await context.api()).GET("/api/v1/gitops/issues"));
      context.show(answer, () => [...answer.items.map(issueLine), ...hiddenLines(answer)].join("\n") || "No issues.");
    });
  gitops
    .command("sync")
    .description("Fetch, validate and apply the latest commit now")
    .action(async () => {
      const answer = await answered((await context.api()).POST("/api/v1/gitops/sync"));
      context.show(answer, () => `Sync requested: ${answer.note}`);
    });
}

const issueLine = (it: Schemas["GitIssue"]): string =>
  `${it.file}:${it.line}:${it.column}: ${it.severity}: ${it.message} (${it.code})${it.hint === undefined ? "" : `; ${it.hint}`}`;

const hiddenLines = ({ hiddenErrors }: { hiddenErrors?: number }): string[] =>
  hiddenErrors === undefined
    ? []
    : [`${plural(hiddenErrors, "error")} in the files of other fleets, so no commit is applied.`];

const short = (commit: string | null): string => commit?.slice(0, 7) ?? "none";

const NO_REPOSITORY = `No Git repository. Watching collectors needs none.
To manage hosts, create one with myrctl init DIR. Then restart myriarchd standalone with --git DIR, or set gitops.url.`;

function describe(it: Schemas["GitStatus"]): string {
  if (it.configured === false && it.state === "never") return NO_REPOSITORY;
  const objects = Object.entries(it.objects).map(([kind, count]) => `${count} ${kind}`);
  const subject = it.subject === null ? "" : ` "${it.subject}" by ${it.author}`;
  const head = fields([
    ["State", `${it.state}${it.error === null ? "" : `: ${it.error.message} (${it.error.code})`}`],
    ["Applied commit", `${short(it.appliedCommit)}${subject}`],
    ["Withheld", it.withheld?.flatMap(({ message, todo }) => [message, todo]) ?? null],
    ["Applied at", it.appliedAt && shortTime(it.appliedAt)],
    ["Latest commit", short(it.seenCommit)],
    ["Last checked", `${shortTime(it.checkedAt)}${it.deliveryWaiting ? " (a webhook delivery is pending)" : ""}`],
    ["Objects", objects.join(", ") || "none"],
  ]);
  const issues = [`Issues in ${short(it.issuesCommit)}:`, ...it.issues.map((one) => `  ${issueLine(one)}`)];
  return sections(head, it.issues.length === 0 ? "" : issues.join("\n"), ...hiddenLines(it));
}
