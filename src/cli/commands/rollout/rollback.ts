/** `myrctl rollback FLEET[/N]`: prints the preview, then sends the rollback. */
import { Option, type Command } from "commander";
import { answered, type Api, type Schemas } from "../../../client/client.ts";
import { plural } from "../../../domain/plural.ts";
import type { Context } from "../../command.ts";
import { describeSiblings } from "../../output/commit-text.ts";
import { fields, plain, sections } from "../../output/print.ts";
import { rolloutPath } from "../../rollout-name.ts";
import { UsageError } from "../../usage-error.ts";
import { COMMIT_OPTION, sendCommitControl } from "./commit-control.ts";
import { describeAnswer, sendControl, withKey, type ControlOptions } from "./send-control.ts";

type Preview = Schemas["RollbackPreview"];
type Options = ControlOptions & { to?: string; dryRun?: boolean };
type Subject = { fleet: string; n: number } | { fleet: string; query: { to?: number } };

/** Limits the wait for the preview, because the bad change keeps rolling out meanwhile. */
const PREVIEW_MS = 10_000;

export const asRollback = (command: Command, context: Context): Command =>
  command
    .argument("[fleet-or-rollout]", "Fleet, or rollout as FLEET/N, for example edge or edge/9")
    .option("--to <n>", "Return the fleet to the result of this successful rollout; 0 is the state before the first")
    .option("--dry-run", "Show what each group of hosts would run, and change nothing")
    .addOption(new Option(...COMMIT_OPTION).conflicts("to"))
    .action(async (name: string | undefined, options: Options & { commit?: string }) =>
      name === undefined || options.commit !== undefined
        ? sendCommitControl(context, "rollback", name, options)
        : rollBack(context, name, options),
    );

async function rollBack(context: Context, name: string, { to, dryRun, ...options }: Options): Promise<void> {
  const subject = subjectOf(name, to);
  const api = await context.api();
  const read = (client: Api): Promise<Preview> =>
    answered(
      "n" in subject
        ? client.GET("/api/v1/rollouts/{fleet}/{n}/rollback", { params: { path: subject } })
        : client.GET("/api/v1/fleets/{name}/rollback", { params: { path: { name }, query: subject.query } }),
    );
  if (dryRun === true) {
    const preview = await read(api);
    context.show(preview, () =>
      sections(describePreview(preview), describeSiblings(preview.siblings), "Dry run: nothing was changed."),
    );
    return context.exitCode(preview.allowed ? 0 : 1);
  }
  if ("n" in subject) {
    const preview = await announce(context, read);
    await sendControl(context, "rollback", name, options);
    return failIfIncomplete(context, preview);
  }
  const { reason, idempotencyKey } = options;
  if (reason === undefined) throw new UsageError("a rollback needs --reason; to see only the preview, add --dry-run");
  const preview = await announce(context, read);
  const rollout = preview?.rollout ?? null;
  const body = { reason, ...subject.query, ...(rollout !== null && { rollout }) };
  const answer = await withKey(context, idempotencyKey, (header) =>
    answered(api.POST("/api/v1/fleets/{name}/rollback", { params: { path: { name }, header }, body })),
  );
  context.show(answer, () => describeAnswer(plain(answer.rollout), answer));
  failIfIncomplete(context, preview);
}

/** The rollback still stops the change and returns the other hosts, but a script must not take it for a success. */
function failIfIncomplete(context: Context, preview: Preview | null): void {
  if (preview?.allowed !== true || preview.cannotReturn === 0) return;
  context.io.err(`The rollback is incomplete: ${plural(preview.cannotReturn, "host")} cannot return.`);
  context.exitCode(1);
}

function subjectOf(name: string, to: string | undefined): Subject {
  if (!/^[a-z0-9][a-z0-9-]{0,62}$/.test(name)) {
    const rollout = rolloutPath(name);
    if (to !== undefined) throw new UsageError(`--to needs a fleet, not a rollout: use ${rollout.fleet}`);
    return rollout;
  }
  if (to === undefined) return { fleet: name, query: {} };
  if (!/^\d{1,9}$/.test(to)) throw new UsageError(`invalid --to ${to}: use the number of a rollout, for example 4`);
  return { fleet: name, query: { to: Number(to) } };
}

/** Prints the preview and returns it. Only the control itself may refuse a rollback, so this never fails. */
async function announce(context: Context, read: (client: Api) => Promise<Preview>): Promise<Preview | null> {
  try {
    const preview = await read(await context.api(PREVIEW_MS));
    if (preview.allowed) context.io[context.format() === "table" ? "out" : "err"](`${describePreview(preview)}\n`);
    return preview;
  } catch (error) {
    context.io.err(`Sending the rollback without a preview: ${plain(error instanceof Error ? error.message : null)}`);
    return null;
  }
}

function describePreview({
  rollout,
  allowed,
  reason,
  commit,
  undoes,
  returning,
  cannotReturn,
  groups,
}: Preview): string {
  if (!allowed) return `No rollback would start: ${plain(reason)}`;
  return sections(
    fields([
      ["Rolls back", rollout],
      ["Also stops", undoes.length === 0 ? null : undoes.join(", ")],
      ["Returns to", commit && `commit ${commit.slice(0, 7)}; hosts from other fleets return to their own state`],
      ["Returning", plural(returning, "host")],
      ["Cannot return", cannotReturn === 0 ? null : plural(cannotReturn, "host")],
    ]),
    ...groups.map(({ message, count, hostNames }) => {
      const more = count > hostNames.length ? ` and ${count - hostNames.length} more` : "";
      return `${plain(message)}\n  ${plain(hostNames.join(", "))}${more}`;
    }),
  );
}
