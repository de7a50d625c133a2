import type { Command } from "commander";
import { answered } from "../../../client/client.ts";
import type { Context } from "../../command.ts";
import { shortTime, table } from "../../output/print.ts";
import { rightsText } from "../../../domain/access/rights.ts";

/** `myrctl sessions list|end`: manages web UI sessions. Needs the admin role. */
export function addSessions(program: Command, context: Context): void {
  const group = program.command("sessions").description("List and end web UI sessions");
  group
    .command("list")
    .description("List active sessions, newest first")
    .action(async () => list(context));
  group
    .command("end")
    .argument("<id>", "Session ID")
    .description("End a session; its next request is refused")
    .action(async (id: string) => {
      const api = await context.api();
      const ended = await answered(api.DELETE("/api/v1/sessions/{id}", { params: { path: { id } } }));
      context.show(ended, () => `Ended the session of ${ended.principal}.`);
    });
}

async function list(context: Context): Promise<void> {
  const { items } = await answered((await context.api()).GET("/api/v1/sessions"));
  context.show(items, () =>
    table(
      items,
      [
        ["ID", (it) => it.id],
        ["USER", (it) => it.principal],
        ["ROLE", rightsText],
        ["SIGN-IN", (it) => (it.token === null ? (it.via ?? "unknown") : `token ${it.token}`)],
        ["ADDRESS", (it) => it.address ?? ""],
        ["STARTED", (it) => shortTime(it.createdAt)],
        ["LAST SEEN", (it) => shortTime(it.lastSeenAt)],
        ["EXPIRES", (it) => shortTime(it.expiresAt)],
      ],
      "No active sessions.",
    ),
  );
}
