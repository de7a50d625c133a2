import { setTimeout as delay } from "node:timers/promises";
import { Option, type Command } from "commander";
import { answered, everyPage, given, type Api, type Schemas } from "../../client/client.ts";
import { NOTIFICATION_KINDS } from "../../domain/notify/kinds.ts";
import { limitOf, type Context } from "../command.ts";
import { shortTime, table, type Column } from "../output/print.ts";

type Notification = Schemas["Notification"];
type ListOptions = { kind?: string; limit: string };
const WAIT_S = 30;
const ASK_MS = 500;

/** `myrctl notifications list|show|resend|targets|test`. */
export function addNotifications(program: Command, context: Context): void {
  const notifications = program
    .command("notifications")
    .description("what people were told, to whom it was sent, and why it did not arrive");
  notifications
    .command("list")
    .description("list notifications, the newest first")
    .addOption(new Option("--kind <kind>", "only of this kind").choices(Object.keys(NOTIFICATION_KINDS)))
    .option("--limit <n>", "at most so many", "50")
    .action(async (options: ListOptions) => list(context, options));
  notifications
    .command("show")
    .argument("<id>", "as list shows it")
    .description("what it says, and each receiver: state, tries, when, why not")
    .action(async (id: string) => {
      const it = await notificationOf(await context.api(), id);
      context.show(it, () => notificationText(it));
    });
  notifications
    .command("resend")
    .argument("<id>", "as list shows it")
    .description(
      "send it again to the receivers for which it failed; who has it gets it no second time. Needs the role admin",
    )
    .action(async (id: string) => {
      const call = { params: { path: { id } } };
      const it = await answered((await context.api()).POST("/api/v1/notifications/{id}/resend", call));
      context.show(it, () => `sent again to ${it.targets.join(", ")}: myrctl notifications show ${it.id}`);
    });
  notifications
    .command("targets")
    .description("the receivers of the server's configuration")
    .action(async () => {
      const { items } = await answered((await context.api()).GET("/api/v1/notifications/targets"));
      context.show(items, () =>
        table(items, TARGETS, "no receiver is configured: see notifications in docs/reference/configuration.md"),
      );
    });
  notifications
    .command("test")
    .argument("<name>", "of a receiver")
    .description(
      `send it a message and wait up to ${WAIT_S} s for what becomes of it; exit 1 when it does not arrive. Needs the role admin`,
    )
    .action(async (name: string) => sendTest(context, name));
}

type Kind = Notification["kind"];
/** Newest first; at most `max`. */
export function readNotifications(api: Api, kind: Kind | undefined, max: number): Promise<Notification[]> {
  const limit = Math.min(max, 500);
  return everyPage(
    (cursor) =>
      answered(api.GET("/api/v1/notifications", { params: { query: { ...given({ kind, cursor }), limit } } })),
    max,
  );
}

async function list(context: Context, { kind, limit }: ListOptions): Promise<void> {
  const rows = await readNotifications(await context.api(), kind, limitOf(limit));
  context.show(rows, (fit) => table(rows, NOTIFICATION_COLUMNS, NO_NOTIFICATIONS, fit));
}

async function sendTest(context: Context, name: string): Promise<void> {
  const api = await context.api();
  const call = { params: { path: { name } } };
  const { id } = await answered(api.POST("/api/v1/notifications/targets/{name}/test", call));
  const it = await outcome(api, id);
  if (it.state !== "delivered") context.exitCode(1);
  context.show(it, () => {
    if (it.state === "delivered") return `${name} has it`;
    const why = it.deliveries[0]?.error?.message ?? "no worker has taken it yet";
    const later = it.state === "waiting" ? `; it is tried again: myrctl notifications show ${id}` : "";
    return `${name} does not have it: ${why}${later}`;
  });
}

export const notificationOf = (api: Api, id: string): Promise<Notification> =>
  answered(api.GET("/api/v1/notifications/{id}", { params: { path: { id } } }));

/** Until something became of it; a first try that failed is an answer. */
async function outcome(api: Api, id: string): Promise<Notification> {
  for (let left = (WAIT_S * 1_000) / ASK_MS; ; left -= 1) {
    const it = await notificationOf(api, id);
    const isTried = it.deliveries.some(({ error }) => error !== null);
    if (it.state !== "waiting" || isTried || left <= 0) return it;
    await delay(ASK_MS);
  }
}

export const NO_NOTIFICATIONS = "nothing was to be told";

/** What it says, and what became of it at each receiver. */
export function notificationText(it: Notification): string {
  const head = [it.title, it.todo, it.link, "", `${it.kind}, ${shortTime(it.at)}, ${it.state}`].join("\n");
  return it.deliveries.length === 0 ? head : `${head}\n\n${table(it.deliveries, DELIVERIES, "")}`;
}

export const NOTIFICATION_COLUMNS: Column<Notification>[] = [
  ["ID", (it) => it.id],
  ["AT", (it) => shortTime(it.at)],
  ["STATE", (it) => it.state],
  ["TO", (it) => it.deliveries.map(({ target, state }) => `${target} ${state}`).join(", ")],
  ["KIND", (it) => it.kind],
  ["WHAT", (it) => it.title],
];
const DELIVERIES: Column<Notification["deliveries"][number]>[] = [
  ["TO", (it) => `${it.target} (${it.type})`],
  ["STATE", (it) => it.state],
  ["TRIES", (it) => String(it.attempts)],
  ["LAST", (it) => (it.lastAt === null ? "" : shortTime(it.lastAt))],
  ["NEXT", (it) => (it.nextAt === null ? "" : shortTime(it.nextAt))],
  ["WHY", (it) => (it.error === null ? "" : `${it.error.message} (${it.error.code})`)],
];
const TARGETS: Column<Schemas["NotificationTargets"]["items"][number]>[] = [
  ["NAME", (it) => it.name],
  ["TYPE", (it) => it.type],
  ["EVENTS", (it) => it.events.join(" ")],
];
