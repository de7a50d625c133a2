/** `myrctl explain agent`: a host's state in one sentence, then the origin of its version and configuration. */
import { capitalize } from "../../../domain/plural.ts";
import type { Command } from "commander";
import { answered, type Schemas } from "../../../client/client.ts";
import type { Context } from "../../command.ts";
import { uidOf } from "../../host-name.ts";
import { fields, plain, sections, type Field, type Fit } from "../../output/print.ts";
import { isFault, problemsText, type Problem } from "../../output/problem-text.ts";
import { statusForText } from "../../read-status.ts";
import { stepsText } from "../../output/steps-text.ts";
import { nextFields } from "../../output/target-text.ts";
import { lossField } from "../../output/rollout-text.ts";

type Explanation = Schemas["Explanation"];

export function addExplain(program: Command, context: Context): void {
  program
    .command("explain")
    .description("Explain why an agent is or is not up to date")
    .command("agent")
    .argument("<host>", "Host name or agent UID")
    .description("Explain why a host is not updated, and trace its version and configuration to their source")
    .action(async (host: string) => explainAgent(context, host));
}

export async function explainAgent(context: Context, host: string): Promise<void> {
  const api = await context.api();
  const uid = await uidOf(context, host);
  const answer = await answered(api.GET("/api/v1/agents/{uid}/explain", { params: { path: { uid } } }));
  const status = await statusForText(context, { agent: uid });
  context.show(answer, (fit) => explanationText(answer, fit, status?.problems));
}

/** The explanation itself says more about these problems. */
const isExplainedHere = ({ kind, action }: Problem): boolean =>
  kind === "host_offline" || action.command?.startsWith("myrctl explain agent") === true;

export function explanationText(it: Explanation, fit?: Fit, all: readonly Problem[] = []): string {
  const problems = all.filter((one) => !isExplainedHere(one));
  // With any other verdict, the sentence also says why the host is not updated.
  const isSaid = problems.some(isFault) && (it.verdict === "in_sync" || it.verdict === "unhealthy");
  const isAdvised = isSaid || problems.some(({ rollout }) => rollout !== null);
  const says = isSaid ? "" : sentenceBeside(it, problems);
  const said = [says, ...problems.flatMap(({ evidence }) => evidence)].join("\n");
  const details = fields(
    it.because.map((one) => detailField(one, said)),
    "  ",
  );
  return sections(
    problemsText(problems, fit),
    plain(says),
    fields([...(isAdvised ? [] : nextFields(it)), lossField(it)]),
    stepsText("To manage this host:", it.steps ?? [], fit),
    walkText("Version", it.version),
    walkText("Configuration", it.configuration),
    details === "" ? "" : `Details:\n${details}`,
  );
}

/** Leaves out the causes that the problems give. The hosts of one problem can have failed for different reasons. */
function sentenceBeside({ uid, says, verdict, update }: Explanation, problems: readonly Problem[]): string {
  if (update === undefined || !problems.some(isFault)) return says;
  const { outcome } = update;
  const own = problems.find(({ rollout }) => rollout !== null && `${rollout.fleet}/${rollout.n}` === outcome?.rollout);
  if (outcome === undefined || own === undefined) return update.says;
  return verdict === "paused"
    ? outcome.says
    : `${outcome.says}. For its attempts, run: myrctl rollouts targets ${outcome.rollout} ${uid}`;
}

/** Most statements have the form `Label: value`. A reason that repeats the statement or `said` is left out. */
function detailField({ what, why }: Explanation["because"][number], said: string): Field {
  const [, label = "Note", value = what] = /^([A-Z][\w ]{0,24}): (.+)$/s.exec(what) ?? [];
  // Two events can have the same time.
  const known = why.startsWith("since ") ? what : `${what}\n${said}`;
  return [label, known.toLowerCase().includes(why.toLowerCase()) ? value : `${value} (${why})`];
}

/** Consecutive lines of one step share a label. */
function walkText(title: string, lines: Explanation["version"]): string {
  const rows: [label: string, values: string[]][] = [];
  for (const { step, says } of lines) {
    const label = capitalize(step).replace("_", " ");
    const last = rows.at(-1);
    if (last?.[0] === label) last[1].push(says);
    else rows.push([label, [says]]);
  }
  return rows.length === 0 ? "" : `${title}:\n${fields(rows, "  ")}`;
}
