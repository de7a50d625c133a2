/** `myrctl watch report`. */
import { InvalidArgumentError, type Command } from "commander";
import { answered, given } from "../../../client/client.ts";
import { groupId, MAX_GROUPS, watchedReportQuery } from "../../../domain/api-schemas/watched.ts";
import type { Context } from "../../command.ts";
import { groupText, reportText } from "../../output/watched-text.ts";
import { UsageError } from "../../usage-error.ts";

type Options = { upgradeTo?: string; group?: string; all?: boolean };

const HELP = `
Hosts with the same distribution, version and configuration form a group. Values of a single host, such as its name,
do not split a group. The exit code is 0 even if the report has findings.

Examples:
  myrctl watch report
  myrctl watch report --upgrade-to 0.161.0
  myrctl watch report --group 3f2a9c0b71de`;

export function groupArgument(text: string): string {
  if (groupId.safeParse(text).success) return text;
  throw new InvalidArgumentError("Expected a group ID. To find it, run: myrctl watch report");
}

function versionArgument(upgradeTo: string): string {
  if (watchedReportQuery.safeParse({ upgradeTo }).success) return upgradeTo;
  throw new InvalidArgumentError("Expected a collector version, such as 0.161.0.");
}

export function addWatchReport(watch: Command, context: Context): void {
  watch
    .command("report")
    .description("Report the versions, differences, findings and upgrade risks of watched collectors")
    .option("--upgrade-to <version>", "Check an upgrade to this version (default: the newest known)", versionArgument)
    .option("--group <id>", "Show only this group, in full", groupArgument)
    .option("--all", "Show every group, difference and finding")
    .addHelpText("after", HELP)
    .action((options: Options) => showReport(context, options));
}

async function showReport(context: Context, { upgradeTo, group: id, all = false }: Options): Promise<void> {
  const api = await context.api();
  const report = await answered(api.GET("/api/v1/watched/report", { params: { query: given({ upgradeTo }) } }));
  const look = { fit: context.fit, paint: context.paint, self: context.self, all };
  if (id === undefined) return context.show(report, () => reportText(report, look));
  const group = report.groups.find((it) => it.id === id);
  if (group === undefined) {
    const limit = report.omitted.groups === 0 ? "" : `, which has only the ${MAX_GROUPS} largest groups`;
    throw new UsageError(
      `group ${id} is not in the report${limit}. An ID changes with the version or configuration. To list groups, run: myrctl watch report --all`,
    );
  }
  context.show({ ...report, groups: [group] }, () => groupText(group, report, look));
}
