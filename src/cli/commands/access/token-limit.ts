/** The command that changes an enrollment token's fleet limit. */
import type { Command } from "commander";
import { answered } from "../../../client/client.ts";
import type { Context } from "../../command.ts";
import { readFleets } from "./token-rights.ts";

export function addTokenLimit(tokens: Command, context: Context, idOf: (name: string) => Promise<string>): void {
  tokens
    .command("limit")
    .argument("<name>", "Name or ID of an enrollment token")
    .requiredOption("--fleet <fleets...>", "Names or patterns of the only fleets that its hosts can join")
    .description("Limit an enrollment token to fleets; its hosts leave other fleets")
    .action(async (name: string, { fleet }: { fleet: string[] }) => {
      const call = { params: { path: { id: await idOf(name) } }, body: { fleets: fleet.flatMap(readFleets) } };
      const it = await answered((await context.api()).POST("/api/v1/tokens/enrollment/{id}/limit", call));
      context.show(it, () => `${it.name}: ${it.changed ? "" : "already "}limited to ${call.body.fleets.join(",")}`);
    });
}
