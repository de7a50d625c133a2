import type { Command } from "commander";
import { answered } from "../../client/client.ts";
import type { Context } from "../command.ts";
import { shortTime, table } from "../output/print.ts";

/** `myrctl sessions list|end`: who is signed in by a browser. Needs the role admin. */
export function addSessions(program: Command, context: Context): void {
  const group = program.command("sessions").description("who is signed in by a browser");
  group
    .command("list")
    .description("the live sessions, the newest first")
    .action(async () => list(context));
  group
    .command("end")
    .argument("<id>", "as list shows it")
    .description("end a session: it is refused from its next request on")
    .action(async (id: string) => {
      const api = await context.api();
      const ended = await answered(api.DELETE("/api/v1/sessions/{id}", { params: { path: { id } } }));
      context.show(ended, () => `the session of ${ended.principal} has ended`);
    });
}

async function list(context: Context): Promise<void> {
  const { items } = await answered((await context.api()).GET("/api/v1/sessions"));
  context.show(items, () =>
    table(
      items,
      [
        ["ID", (it) => it.id],
        ["WHO", (it) => it.principal],
        ["ROLE", (it) => it.role],
        ["BY", (it) => (it.token === null ? (it.via ?? "unknown") : `token ${it.token}`)],
        ["FROM", (it) => it.address ?? ""],
        ["SINCE", (it) => shortTime(it.createdAt)],
        ["SEEN", (it) => shortTime(it.lastSeenAt)],
        ["UNTIL", (it) => shortTime(it.expiresAt)],
      ],
      "nobody is signed in by a browser",
    ),
  );
}
