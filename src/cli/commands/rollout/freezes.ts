import type { Command } from "commander";
import { z } from "zod";
import { answered, type Schemas } from "../../../client/client.ts";
import { parseDuration } from "../../../domain/gitops/duration.ts";
import type { Context } from "../../command.ts";
import { freezeLine, scopeText, setByText } from "../../output/freeze-text.ts";
import { plain, shortTime, table, type Column } from "../../output/print.ts";
import { UsageError } from "../../usage-error.ts";

type Options = { fleet?: string; reason?: string; until?: string };

const EXEMPT = "Rollbacks, reverts and the first configuration of a host without traffic are still allowed.";

/** `myrctl freeze`, `myrctl unfreeze` and `myrctl freezes list`. */
export function addFreezes(program: Command, context: Context): void {
  program
    .command("freeze")
    .description(`Stop all new updates. ${EXEMPT}`)
    .summary("Stop new updates in all fleets or in one")
    .option("--fleet <name>", "Freeze only this fleet (default: all fleets)")
    .requiredOption("--reason <text>", "Reason, shown in the web UI and recorded in the audit log")
    .option("--until <time>", "End at an RFC 3339 time, or after a duration such as 2h (default: at unfreeze)")
    .action(async ({ until, ...options }: Options & { reason: string }) => {
      const body = { ...options, ...(until !== undefined && { until: instantOf(until) }) };
      const answer = await answered((await context.api()).POST("/api/v1/freezes", { body }));
      context.show(answer, () => frozenText(answer));
    });
  program
    .command("unfreeze")
    .description("Lift a freeze, so that waiting rollouts continue")
    .option("--fleet <name>", "Lift the freeze of this fleet (default: the freeze of all fleets)")
    .option("--reason <text>", "Reason, recorded in the audit log")
    .action(async (body: Omit<Options, "until">) => {
      const answer = await answered((await context.api()).POST("/api/v1/freezes/lift", { body }));
      context.show(answer, () => liftedText(answer, body.fleet));
    });
  program
    .command("freezes")
    .description("List freezes")
    .command("list", { isDefault: true })
    .description("List active and scheduled freezes")
    .action(async () => {
      const { items } = await answered((await context.api()).GET("/api/v1/freezes"));
      context.show(items, (fit) => table(items, COLUMNS, "No freezes.", fit));
    });
}

function instantOf(text: string): string {
  if (z.iso.datetime({ offset: true }).safeParse(text).success) return text;
  const ms = parseDuration(text);
  if (ms !== undefined && ms > 0) return new Date(Date.now() + ms).toISOString();
  throw new UsageError(
    "--until takes an RFC 3339 time such as 2027-01-04T08:00:00Z, or a duration such as 90m or 48h. Nothing was frozen.",
  );
}

const frozenText = ({ changed, freeze }: Schemas["FreezeSet"]): string =>
  [
    `${changed ? "Frozen" : "Already frozen"}: ${freezeLine(freeze)}`,
    `Updates in progress will finish. ${EXEMPT}`,
    `To lift the freeze, ${freeze.lift}`,
  ]
    .map(plain)
    .join("\n");

function liftedText({ lifted, remaining }: Schemas["FreezesLifted"], fleet: string | undefined): string {
  const scope = scopeText({ fleets: fleet === undefined ? null : [fleet] });
  return [
    ...(lifted.length === 0 ? [`Nothing lifted: no one has set a freeze for ${scope}.`] : []),
    ...lifted.map((it) => `Lifted: ${freezeLine(it)}`),
    ...remaining.flatMap((it) => [`Still frozen: ${freezeLine(it)}`, `  To lift this freeze, ${it.lift}`]),
  ]
    .map(plain)
    .join("\n");
}

const COLUMNS: Column<Schemas["Freeze"]>[] = [
  ["FLEETS", (it) => it.fleets?.join(", ") ?? "(all)"],
  ["STATE", (it) => (it.active ? "active" : "scheduled")],
  ["FROM", (it) => shortTime(it.since)],
  ["UNTIL", (it) => (it.until === null ? "unfreeze" : shortTime(it.until))],
  ["BY", setByText],
  ["REASON", (it) => it.reason],
];
