/** Runs `myrctl forecast`. */
import { join } from "node:path";
import { answered, ApiProblem, NoAnswer } from "../../client/client.ts";
import { newWarnings } from "../../domain/forecast/new-warnings.ts";
import { fleets } from "../../domain/gitops/snapshot.ts";
import type { Verdict } from "../../domain/gitops/validate.ts";
import { suggestion } from "../../domain/pipeline-test/problem.ts";
import type { Context } from "../command.ts";
import { sections } from "../output/print.ts";
import { visible } from "../output/terminal.ts";
import { issueLine, type PlanPreview } from "../plan/plan-text.ts";
import { filesOf, PREVIEW_TIMEOUT_MS } from "../plan/request.ts";
import { CannotRun, readRevision, type ReadRevision } from "../repo/revision.ts";
import { requireValid, type Running } from "../repo/validation.ts";
import { UsageError, NoServer } from "../usage-error.ts";
import type { CommandOptions } from "./options.ts";
import { forecastText } from "./forecast-text.ts";
import { liveFleets, runningCommits } from "./live-fleets.ts";
import { readBase } from "./read-base.ts";
import { readGivenSamples } from "./read-samples.ts";
import { NOT_RUN, runForecast, UNDECLARED } from "./run-forecast.ts";
import { writeForecasts, type Written } from "./write-forecast.ts";
import { DECLARED } from "../../domain/data-flow/gate/forecasts.ts";
import { UNACCEPTED } from "../../domain/forecast/accepted-losses.ts";
import { COLLECTOR_FAILS } from "../../domain/forecast/collector-errors.ts";
import { reportLosses } from "./fail-on-loss.ts";
import { shortId } from "../../domain/commit/commit-state.ts";
import type { FleetForecast } from "../../domain/forecast/report.ts";

/** Returns the exit code. Throws CannotRun. */
export async function forecastFolder(
  folder: string,
  options: CommandOptions,
  context: Context,
  running: Running,
): Promise<number> {
  const { signal } = running;
  const given = await readGivenSamples(options.sample ?? []);
  const revision = await readRevision(folder, options, signal);
  const after = await requireValid(revision, context, running);
  if (after === undefined) return 1;
  const names = fleets(after).map(({ name }) => name);
  if (names.length === 0)
    throw new CannotRun(`${revision.label} has no fleet. Pass the folder that gitops.path points to.`);
  if (options.fleet !== undefined && !names.includes(options.fleet))
    throw new CannotRun(`there is no fleet ${options.fleet}. ${suggestion(options.fleet, names)}`);
  const plan = await askServer(revision, context);
  const base = await readBase(folder, options, plan?.baseCommit, context, signal);
  const before = await requireValid(base, context, running);
  if (before === undefined) return 1;
  // The server's effects are valid only against its applied commit. Its rates are valid for any base.
  const isSameBase = plan?.baseCommit === base.git?.commit;
  const live = new Map(
    [...(plan ? liveFleets(plan) : [])].map(([name, it]) => [name, isSameBase ? it : { rates: it.rates }]),
  );
  const root = join(folder, options.path ?? "");
  const unfinished = { commits: runningCommits(plan), read: commitReader(folder, options, context, running) };
  const job = { root, verdicts: { before, after }, live, unfinished, given };
  const forecasts = await runForecast({ ...job, options, context, signal });
  const warnings = newWarnings(before.issues, after.issues);
  const target = {
    folder,
    revision,
    verdict: after,
    margin: options.margin,
    accepted: options.acceptLoss ?? [],
    knowsHosts: plan !== undefined && options.against === undefined,
  };
  const written =
    options.write === true && hasRun(forecasts) ? await writeForecasts(forecasts, target, running) : undefined;
  const shown = forecasts.map((it) => ({
    ...it,
    effects: it.effects.filter(({ code }) => !written || (code !== DECLARED && code !== UNACCEPTED)),
    notes: it.notes.filter(({ code }) => !written || code !== UNDECLARED),
  }));
  context.show({ against: base.git?.commit, fleets: shown, newWarnings: warnings }, () =>
    sections(
      `Compared with ${visible(base.label)}:`,
      forecastText(shown) || "No fleet's pipelines, destinations or collector version differ from that revision.",
      warnings.map((it) => visible(`New warning: ${issueLine(it)}`)).join("\n"),
    ),
  );
  if (options.against === undefined) noteUnfinished(unfinished.commits, forecasts, options, context);
  const isLosing = options.write !== true && reportLosses(forecasts, context);
  return Math.max(conclude(forecasts, written, options, context), isLosing ? 1 : 0);
}

const hasRun = (forecasts: readonly FleetForecast[]): boolean =>
  !forecasts.some(({ notes }) => notes.some(({ code }) => code === NOT_RUN));

/** Says what was written, and returns the exit code. */
function conclude(
  forecasts: readonly FleetForecast[],
  written: Written | undefined,
  { write }: CommandOptions,
  { io }: Context,
): number {
  if (written !== undefined) {
    const lines = [...written.declared, ...written.refused];
    io.err(lines.length > 0 ? lines.map(visible).join("\n") : "No volume changes, so nothing was written.");
  } else if (write === true) io.err("Nothing was written, because a sample could not be compared.");
  if (!hasRun(forecasts)) return 2;
  if (forecasts.some(({ effects }) => effects.some(({ code }) => code === COLLECTOR_FAILS))) return 2;
  return written !== undefined && written.refused.length > 0 ? 1 : 0;
}

/** The server's commit already has a held change, so comparing with it would make that change look harmless. */
function noteUnfinished(
  commits: ReadonlyMap<string, string>,
  forecasts: readonly FleetForecast[],
  options: CommandOptions,
  { io }: Context,
): void {
  for (const [fleet, commit] of commits)
    if ((options.fleet ?? fleet) === fleet && !forecasts.some((it) => it.fleet === fleet))
      io.err(
        visible(
          `note: the last change of ${fleet} has not reached all hosts. To forecast that change, add: --fleet ${fleet} --against ${shortId(commit)}`,
        ),
      );
}

const commitReader =
  (folder: string, options: CommandOptions, context: Context, running: Running) =>
  async (against: string): Promise<Verdict> => {
    const revision = await readBase(folder, { ...options, against }, null, context, running.signal);
    const verdict = await requireValid(revision, context, running);
    if (verdict === undefined)
      throw new CannotRun(`commit ${against}, which hosts still run, is not valid in this folder.`);
    return verdict;
  };

/** The server's plan, or undefined if it is not available. The forecast also works without a server. */
async function askServer(revision: ReadRevision, context: Context): Promise<PlanPreview | undefined> {
  try {
    const api = await context.api(PREVIEW_TIMEOUT_MS);
    return await answered(api.POST("/api/v1/gitops/preview", { body: { files: filesOf(revision) } }));
  } catch (error) {
    if (!(error instanceof UsageError || error instanceof ApiProblem || error instanceof NoAnswer)) throw error;
    if (!(error instanceof NoServer)) context.io.err(`note: no live rates: ${visible(error.message)}`);
    return undefined;
  }
}
