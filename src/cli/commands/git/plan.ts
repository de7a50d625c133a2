/** `myrctl plan`: previews a revision or a local folder with the server's planner. Changes nothing on the server. */
import { Option, type Command } from "commander";
import { answered } from "../../../client/client.ts";
import type { MeasuredFleet } from "../../../domain/api-schemas/gate-prediction.ts";
import type { FleetForecast } from "../../../domain/forecast/report.ts";
import type { Context } from "../../command.ts";
import { effectsOnly } from "../../forecast/live-fleets.ts";
import { addForecastOptions, type ForecastOptions } from "../../forecast/options.ts";
import { postComment } from "../../plan/comment.ts";
import { failureMarkdown, planMarkdown } from "../../plan/plan-markdown.ts";
import { describePlan, isAtFault, planName, type PlanPreview } from "../../plan/plan-text.ts";
import { findPullRequest, GITHUB_MAX_BYTES } from "../../plan/pull-request.ts";
import { filesOf, PREVIEW_TIMEOUT_MS } from "../../plan/request.ts";
import { readRevision } from "../../repo/revision.ts";
import { UsageError } from "../../usage-error.ts";

type PlanOptions = ForecastOptions & {
  folder?: string;
  forecast: boolean;
  failOnLoss?: boolean;
  all?: boolean;
  format?: "text" | "markdown";
  comment?: boolean;
  commentKey?: string;
};

export function addPlan(program: Command, context: Context): void {
  const command = program
    .command("plan")
    .argument("[revision]", "Branch, tag or commit that the server can read (default: the head of its branch)")
    .description("Preview a revision's rollouts and its effect on the data")
    .option("--folder <folder>", "Plan the files in this local folder instead of a revision")
    .option("--path <folder>", "With --folder: read only this subfolder, like gitops.path")
    .option("--all", "Include fleets without changes")
    .addOption(new Option("--format <format>", "Print text, or Markdown with diffs").choices(["text", "markdown"]))
    .option("--comment", "In a GitHub, GitLab or Gitea job: keep the plan in one comment on the pull request")
    .option("--comment-key <name>", "With --comment: keep a separate comment under this name")
    .option("--no-forecast", "Do not run samples through a collector")
    .option("--fail-on-loss", "Also fail, with 2, if no sample could be compared. A measured loss always exits with 1");
  addForecastOptions(command, "the server's commit").action((revision: string | undefined, options: PlanOptions) =>
    runPlan(context, revision, options),
  );
}

async function runPlan(context: Context, revision: string | undefined, options: PlanOptions): Promise<void> {
  const { all = false, comment = false, commentKey: key = "default" } = options;
  const isMarkdown = options.format === "markdown";
  if (isMarkdown && context.format() !== "table") throw new UsageError("pass --format markdown or -o, not both");
  if (options.failOnLoss === true && !options.forecast)
    throw new UsageError("pass --fail-on-loss or --no-forecast, not both");
  if (options.commentKey !== undefined && !comment) throw new UsageError("--comment-key requires --comment");
  if (!/^\w[\w.-]{0,62}$/.test(key))
    throw new UsageError("--comment-key must be up to 63 letters, digits, dots and hyphens");
  if (comment && revision === undefined && options.folder === undefined)
    throw new UsageError(
      "--comment requires --folder or a revision; the default is the server's branch, not the pull request",
    );
  const pull = comment ? await findPullRequest(context.env) : undefined;
  const commit = `commit ${pull?.head.slice(0, 7) ?? ""}`;
  let plan: PlanPreview;
  try {
    const forecast = await prepareForecast(options, context);
    const body = { ...(await bodyOf(revision, options)), ...((isMarkdown || comment) && { diff: true }) };
    const api = await context.api(PREVIEW_TIMEOUT_MS);
    const preview: Previewer = (more) => answered(api.POST("/api/v1/gitops/preview", { body: { ...body, ...more } }));
    plan = await preview({});
    if (plan.valid) plan = { ...plan, forecast: await forecast(plan) };
    // Figures against another commit are not those that the hosts will show.
    if (options.against === undefined) plan = await withMeasuredGates(plan, preview);
  } catch (error) {
    // Replace the comment, so that reviewers do not mistake an earlier commit's plan for this one's.
    if (pull !== undefined) await postComment(context, pull, key, () => failureMarkdown(commit));
    throw error;
  }
  context.show(plan, () =>
    isMarkdown
      ? planMarkdown(plan, { name: planName(plan), all, maxBytes: GITHUB_MAX_BYTES - 1 })
      : describePlan(plan, all),
  );
  if (pull !== undefined)
    await postComment(context, pull, key, (maxBytes) => planMarkdown(plan, { name: commit, all, maxBytes }));
  if (!plan.valid || isAtFault(plan)) context.exitCode(1);
  else if (options.forecast) context.exitCode(await checkLosses(plan.forecast ?? [], options, context));
}

async function checkLosses(forecasts: FleetForecast[], { failOnLoss }: PlanOptions, context: Context): Promise<number> {
  const { reportLosses, reportUnknown } = await import("../../forecast/fail-on-loss.ts");
  if (reportLosses(forecasts, context)) return 1;
  return failOnLoss === true && reportUnknown(forecasts, context) ? 2 : 0;
}

type Previewer = (more: { measured?: MeasuredFleet[] }) => Promise<PlanPreview>;

/** The samples are here and the hosts' reports on the server, so the server plans again with the samples' figures. */
async function withMeasuredGates(plan: PlanPreview, preview: Previewer): Promise<PlanPreview> {
  const { forecast = [], fleets } = plan;
  const open = forecast.filter(({ fleet }) =>
    fleets.some((it) => it.fleet === fleet && it.gate?.verdict === "unknown"),
  );
  const measured = open.length === 0 ? [] : (await import("../../forecast/measured-fleets.ts")).measuredFleets(open);
  if (measured.length === 0) return plan;
  const next = await preview({ measured });
  return next.commit === plan.commit && next.baseCommit === plan.baseCommit ? { ...next, forecast } : plan;
}

/** Reads `--sample` first, so that a bad one is refused before any request. */
async function prepareForecast(
  options: PlanOptions,
  context: Context,
): Promise<(plan: PlanPreview) => Promise<FleetForecast[]>> {
  if (!options.forecast) return async (plan) => effectsOnly(plan, []);
  const { readGivenSamples } = await import("../../forecast/read-samples.ts");
  const given = await readGivenSamples(options.sample ?? []);
  return async (plan) =>
    (await import("../../forecast/forecast-plan.ts")).forecastPlan({ plan, given, options }, context);
}

type PreviewBody = { revision: string } | { files: { path: string; content: string }[] } | Record<string, never>;
async function bodyOf(revision: string | undefined, { folder, path }: PlanOptions): Promise<PreviewBody> {
  if (folder === undefined) {
    if (path !== undefined)
      throw new UsageError("--path requires --folder; for a revision, the server uses its own gitops.path");
    return revision === undefined ? {} : { revision };
  }
  if (revision !== undefined) throw new UsageError("pass a revision or --folder, not both");
  const read = await readRevision(folder, path === undefined ? {} : { path }, new AbortController().signal);
  return { files: filesOf(read) };
}
