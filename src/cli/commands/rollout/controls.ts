/**
 * `myrctl approve|pause|resume|retry|rollback|abort|promote|skip-window`, both at the top level and under `rollouts`.
 */
import { Option, type Command } from "commander";
import { CONTROL_NAMES, type ControlName } from "../../../domain/api-schemas/rollout.ts";
import type { Context } from "../../command.ts";
import { COMMIT_OPTION, sendCommitControl } from "./commit-control.ts";
import { asRollback } from "./rollback.ts";
import { sendControl, type ControlOptions } from "./send-control.ts";
import { answered } from "../../../client/client.ts";
import { isTrouble } from "../../../domain/flow-graph/answer.ts";
import { plain } from "../../output/print.ts";
import { rolloutPath } from "../../rollout-name.ts";

export function addControls(parent: Command, context: Context): void {
  for (const control of CONTROL_NAMES) {
    const command = parent
      .command(control)
      .summary(HELP[control])
      .description([HELP[control], DETAILS[control]].filter(Boolean).join("\n\n"))
      .option("--reason <text>", REASON_HELP[control] ?? "Reason, recorded in the audit log")
      .addOption(
        new Option("--wave <name>", "Fail unless this is the wave that is waiting").hideHelp(control !== "approve"),
      )
      .option("--idempotency-key <key>", "Repeat an earlier request; requests with the same key take effect once");
    if (control === "retry" || control === "resume")
      command.option("--reapply", "Roll out a change that was rolled back; needs --reason");
    if (control === "resume")
      command.option(
        "--accept-loss <service>",
        "Accept that the change loses this service; repeat for each one",
        (name: string, all?: string[]) => [...(all ?? []), name],
      );
    if (control === "rollback") asRollback(command, context);
    else if (control === "pause" || control === "abort")
      command
        .argument("[rollout]", "Rollout as FLEET/N, for example edge/9")
        .option(...COMMIT_OPTION)
        .action(async (name: string | undefined, options: ControlOptions & { commit?: string }) =>
          name === undefined || options.commit !== undefined
            ? sendCommitControl(context, control, name, options)
            : sendControl(context, control, name, options),
        );
    else
      command
        .argument("<rollout>", "Rollout as FLEET/N, for example edge/9")
        .action(async (name: string, options: ControlOptions) => {
          if (control === "approve" || control === "resume") await showEvidence(context, control, name, options);
          await sendControl(context, control, name, options);
        });
  }
}

const HELP: Record<ControlName, string> = {
  approve: "Approve the wave that is waiting for approval",
  pause: "Pause a rollout; updates in progress finish",
  resume: "Resume a paused rollout",
  retry: "Retry the hosts that did not succeed",
  rollback: "Roll updated hosts back to the last known good state",
  abort: "Abort a rollout; updated hosts keep the change",
  promote: "Skip a rollout's wait for the fleet that it follows",
  "skip-window": "Let a rollout run outside its maintenance windows",
};
const REASON_HELP: Partial<Record<ControlName, string>> = {
  resume: "Reason, recorded in the audit log; required if failed hosts or a check have paused the rollout",
  rollback: "Reason, recorded in the audit log (required)",
  abort: "Reason, recorded in the audit log (required)",
  promote: "Reason, recorded in the audit log (required)",
  "skip-window": "Reason, recorded in the audit log (required)",
};
/** Details that do not fit in the list of commands. */
const DETAILS: Partial<Record<ControlName, string>> = {
  approve: "It first prints whether the updated hosts deliver data. It does not ask for confirmation.",
  resume:
    "After a loss of data, it first prints the affected services. It is refused unless --accept-loss names each lost one.",
  pause: "No new offers are made until you resume. This also stops a rollback.",
  retry:
    "If a rollback has failed on some hosts, this repeats the rollback. A change that was rolled back is rolled out again only with --reapply.",
  promote: "This covers one rollout. A new stop in the leading fleet holds the rollout again.",
  "skip-window": "This covers one rollout, and lifts no freeze. The next rollout and the catch-up keep their windows.",
  rollback:
    "With a fleet, this undoes the newest change that reached a host. With a rollout, it undoes that rollout and all later ones. It prints a preview first, and does not ask for confirmation. It exits with 1 if a host cannot return.",
  abort:
    "Pending hosts are cancelled and offers are withdrawn where possible. The change stays blocked until a retry or a new commit.",
};

/** Prints what the change does to the services, and for an approval whether the hosts deliver and match the forecast. */
async function showEvidence(
  context: Context,
  control: "approve" | "resume",
  name: string,
  { acceptLoss = [] }: ControlOptions,
): Promise<void> {
  const path = rolloutPath(name);
  const api = await context.api();
  // Ignore an error here: the control would fail too, with a better message.
  const rollout = await answered(api.GET("/api/v1/rollouts/{fleet}/{n}", { params: { path } })).catch(() => undefined);
  const say = (line: string): void => context.io[context.format() === "table" ? "out" : "err"](plain(line));
  if (rollout?.services !== undefined) say(`Services: ${rollout.services.message}`);
  for (const warning of rollout?.warnings ?? []) context.io.err(`Warning: ${plain(warning)}`);
  for (const it of acceptLoss.filter((one) => rollout !== undefined && rollout.services?.lost.includes(one) !== true))
    context.io.err(`Warning: ${plain(it)} is not among the lost services, so its loss is not accepted.`);
  const isOneWay = rollout?.holds["no_rollback"] !== undefined;
  const resume = (isOneWay ? rollout : rollout?.services && rollout)?.controls.find(
    (it) => it.name === "resume" && it.allowed,
  );
  if (control === "resume") return resume && say(`Resume: ${resume.effect}`);
  const delivery = rollout?.delivery;
  const params = { path: { name: path.fleet } };
  const graphs =
    delivery && (await answered(api.GET("/api/v1/fleets/{name}/flow-graph", { params })).catch(() => undefined));
  // Hosts that count as delivering can still lose a part of their data, or queue it.
  const trouble = graphs?.groups.find(({ runs, answer }) => runs === "desired" && isTrouble(answer))?.answer;
  const warning = delivery?.verdict === "losing" ? delivery.message : trouble?.message;
  if (warning !== undefined)
    context.io.err(
      `Warning: ${plain(warning)}.${rollout?.state === "paused" ? "" : ` To stop the rollout, run: myrctl pause ${name}`}`,
    );
  else if (delivery !== undefined) say(`Delivery: ${delivery.message}`);
  for (const { message } of rollout?.forecasts ?? []) say(`Effect on ${message}`);
}
