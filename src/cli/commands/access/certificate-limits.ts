/** The commands that limit client certificates to fleets. */
import type { Command } from "commander";
import { answered } from "../../../client/client.ts";
import { plural } from "../../../domain/plural.ts";
import type { Context } from "../../command.ts";
import { shortTime, table, type Column } from "../../output/print.ts";
import { UsageError } from "../../usage-error.ts";
import { readFleets } from "./token-rights.ts";

type Limit = { subject: string; fleets: string[]; hosts: number; setBy: string; setAt: string };

const fleetsText = (fleets: readonly string[]): string => fleets.join(",") || "no fleet";
const COLUMNS: Column<Limit>[] = [
  ["SUBJECT", (it) => it.subject],
  ["FLEETS", (it) => fleetsText(it.fleets)],
  ["HOSTS", (it) => it.hosts],
  ["SET", (it) => `${shortTime(it.setAt)} by ${it.setBy}`],
];

const readLimits = async (context: Context): Promise<Limit[]> =>
  (await answered((await context.api()).GET("/api/v1/tokens/certificate-limits"))).items;

export function addCertificateLimits(tokens: Command, context: Context): void {
  tokens
    .command("certificate-limits")
    .description("List the fleet limits of client certificates")
    .action(async () => {
      const items = await readLimits(context);
      context.show(items, () =>
        table(items, COLUMNS, "No limits. Without teams, a client certificate can join any fleet."),
      );
    });
  tokens
    .command("limit-certificate")
    .argument("<subject>", "A subject, a pattern such as '*.shop.example.com', or '*' for all other subjects")
    .option("--fleet <fleets...>", "Names or patterns of the only fleets that its hosts can join")
    .option("--none", "Its hosts can join no fleet")
    .description("Limit client certificates to fleets; their hosts leave other fleets")
    .action(async (subject: string, { fleet, none = false }: { fleet?: string[]; none?: boolean }) => {
      if (none === (fleet !== undefined)) throw new UsageError("pass either --fleet FLEETS or --none");
      const body = { subject, fleets: fleet?.flatMap(readFleets) ?? [] };
      const answer = await answered((await context.api()).POST("/api/v1/tokens/certificate-limits", { body }));
      const hosts = (await readLimits(context)).find((it) => it.subject === subject)?.hosts ?? 0;
      const state = `${answer.changed ? "" : "already "}limited to ${fleetsText(body.fleets)}`;
      context.show(answer, () => `${subject}: ${state}; applies to ${plural(hosts, "host")}`);
    });
  tokens
    .command("unlimit-certificate")
    .argument("<subject>", "Subject or pattern, as listed by myrctl tokens certificate-limits")
    .description("Remove a fleet limit of client certificates")
    .action(async (subject: string) => {
      const call = { params: { path: { subject } } };
      const answer = await answered((await context.api()).DELETE("/api/v1/tokens/certificate-limits/{subject}", call));
      context.show(answer, () => `${subject}: ${answer.changed ? "limit removed" : "had no limit of its own"}`);
    });
}
