import { Option, type Command } from "commander";
import { answered, everyPage, given } from "../../client/client.ts";
import { limitOf, type Context } from "../command.ts";
import { shortTime, table } from "../output/print.ts";

type ListOptions = {
  action?: string;
  object?: string;
  principal?: string;
  outcome?: "accepted" | "refused";
  limit: string;
};

/** `myrctl audit list|verify`. */
export function addAudit(program: Command, context: Context): void {
  const audit = program.command("audit").description("who changed or tried what");
  audit
    .command("list")
    .description("newest first")
    .option("--action <action>", "for example rollouts.abort")
    .option("--object <object>", "for example demo/3")
    .option("--principal <name>")
    .addOption(new Option("--outcome <outcome>", "what came of it").choices(["accepted", "refused"]))
    .option("--limit <n>", "at most so many", "50")
    .action(async (options: ListOptions) => list(context, options));
  audit
    .command("verify")
    .description("recompute the hash chain; exit 1 when a row was changed or removed")
    .option("--head <hash>", "a head written down before (log, metrics): finds a cut tail too")
    .action(async ({ head }: { head?: string }) => verify(context, head));
}

async function list(context: Context, { limit, ...filter }: ListOptions): Promise<void> {
  const max = limitOf(limit);
  const api = await context.api();
  const size = Math.min(max, 500);
  const rows = await everyPage(
    (cursor) =>
      answered(api.GET("/api/v1/audit", { params: { query: { ...filter, ...given({ cursor }), limit: size } } })),
    max,
  );
  context.show(rows, (fit) =>
    table(
      rows,
      [
        ["SEQ", (it) => it.seq],
        ["AT", (it) => shortTime(it.at)],
        ["WHO", (it) => (it.claimed === null ? it.principal : `${it.principal} (claims ${it.claimed})`)],
        ["ACTION", (it) => it.action],
        ["OBJECT", (it) => it.object],
        ["OUTCOME", (it) => (it.code === null ? it.outcome : `${it.outcome}: ${it.code}`)],
        ["DETAIL", (it) => JSON.stringify(it.detail)],
      ],
      "no rows",
      fit,
    ),
  );
}

const BECAUSE = {
  changed: "it was changed after it was written",
  missing_before: "a row before it was removed",
  head_not_found: "the given head is not in the chain: the tail was cut off",
} as const;

async function verify(context: Context, head: string | undefined): Promise<void> {
  const verdict = await answered(
    (await context.api()).GET("/api/v1/audit/verify", { params: { query: given({ head }) } }),
  );
  const { firstBad } = verdict;
  if (!verdict.ok) context.exitCode(1);
  context.show(verdict, () =>
    firstBad === null
      ? `whole: ${verdict.rows} rows, head ${verdict.head?.hash ?? "none"}`
      : `BROKEN after ${verdict.rows} rows${firstBad.seq === null ? "" : ` at row ${firstBad.seq}`}: ${BECAUSE[firstBad.because]}`,
  );
}
