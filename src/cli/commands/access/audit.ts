import { Option, type Command } from "commander";
import type { z } from "zod";
import { answered, everyPage, given } from "../../../client/client.ts";
import type { auditVerdict } from "../../../domain/access/audit.ts";
import { plural } from "../../../domain/plural.ts";
import { limitOf, type Context } from "../../command.ts";
import { shortTime, table } from "../../output/print.ts";
import { limited } from "../../limited.ts";

type ListOptions = {
  action?: string;
  object?: string;
  principal?: string;
  byToken?: string;
  outcome?: "accepted" | "refused";
  limit: string;
};

/** `myrctl audit list|verify`. */
export function addAudit(program: Command, context: Context): void {
  const audit = program.command("audit").description("Read and verify the audit log");
  audit
    .command("list")
    .description("List audit log entries, newest first")
    .option("--action <action>", "Only this action, for example rollout.abort")
    .option("--object <object>", "Only this object, for example rollout/demo/3")
    .option("--principal <name>", "Only entries of this user or token owner")
    .option("--by-token <token>", "Only entries of the API token with this name or ID")
    .addOption(new Option("--outcome <outcome>", "Only this outcome").choices(["accepted", "refused"]))
    .option("--limit <n>", "Maximum number of rows", "50")
    .action(async (options: ListOptions) => list(context, options));
  audit
    .command("verify")
    .description("Verify the hash chain; exit 1 if an entry was changed or removed")
    .option("--head <hash>", "Head hash saved earlier from the log or metrics; also detects truncation")
    .action(async ({ head }: { head?: string }) => verify(context, head));
}

async function list(context: Context, { limit, byToken: token, ...filter }: ListOptions): Promise<void> {
  const max = limitOf(limit);
  const api = await context.api();
  const size = Math.min(max + 1, 500);
  const rows = await limited(context, max, (count) =>
    everyPage(
      (cursor) =>
        answered(
          api.GET("/api/v1/audit", { params: { query: { ...filter, ...given({ cursor, token }), limit: size } } }),
        ),
      count,
    ),
  );
  context.show(rows, (fit) =>
    table(
      rows,
      [
        ["SEQ", (it) => it.seq],
        ["TIME", (it) => shortTime(it.at)],
        ["PRINCIPAL", (it) => (it.claimed === null ? it.principal : `${it.principal} (claims ${it.claimed})`)],
        ["TOKEN", (it) => it.token?.name ?? null],
        ["ACTION", (it) => it.action],
        ["OBJECT", (it) => it.object],
        ["OUTCOME", (it) => (it.code === null ? it.outcome : `${it.outcome}: ${it.code}`)],
        ["DETAIL", (it) => JSON.stringify(it.detail)],
      ],
      "No audit log entries found.",
      fit,
    ),
  );
}

const BECAUSE = {
  changed: "the entry was changed after it was written",
  missing_before: "an earlier entry was removed",
  head_not_found:
    "the given head is not in the chain: the log was truncated, or the head is older than database.keepAuditFor",
} as const;

async function verify(context: Context, head: string | undefined): Promise<void> {
  const verdict = await answered(
    (await context.api()).GET("/api/v1/audit/verify", { params: { query: given({ head }) } }),
  );
  if (!verdict.ok) context.exitCode(1);
  context.show(verdict, () => verdictText(verdict));
}

const entries = (count: number): string => plural(count, "entry", "entries");

function verdictText({ rows, head, firstBad, pruned }: z.output<typeof auditVerdict>): string {
  const gap = pruned === undefined ? "" : `about ${entries(pruned.rows)} before ${shortTime(pruned.until)}`;
  if (firstBad === null)
    return `Audit log is intact: ${entries(rows)}, head ${head?.hash ?? "none"}${gap === "" ? "" : `\nPruned: ${gap}.`}`;
  if (pruned !== undefined)
    return (
      `Audit log verification FAILED: database.keepAuditFor does not explain the deletion of ${gap}.\n` +
      `If an earlier release or limit deleted them, set database.auditPrunedUntil to "${pruned.until}".`
    );
  return `Audit log verification FAILED${firstBad.seq === null ? "" : ` at entry ${firstBad.seq}`}, after ${entries(rows)}: ${BECAUSE[firstBad.because]}`;
}
