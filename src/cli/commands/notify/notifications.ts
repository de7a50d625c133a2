import { setTimeout as delay } from "node:timers/promises";
import { Option, type Command } from "commander";
import { answered, everyPage, given, type Api, type Schemas } from "../../../client/client.ts";
import { NOTIFICATION_KINDS } from "../../../domain/notify/kinds.ts";
import { limitOf, type Context } from "../../command.ts";
import { fields, shortTime, table, type Column } from "../../output/print.ts";
import { limited } from "../../limited.ts";

type Notification = Schemas["Notification"];
type ListOptions = { kind?: string; limit: string };
const WAIT_S = 30;
const ASK_MS = 500;

/** `myrctl notifications list|show|resend|targets|test`. */
export function addNotifications(program: Command, context: Context): void {
  const notifications = program.command("notifications").description("Inspect, resend and test notifications");
  notifications
    .command("list")
    .description("List notifications, newest first")
    .addOption(new Option("--kind <kind>", "Only notifications of this kind").choices(Object.keys(NOTIFICATION_KINDS)))
    .option("--limit <n>", "Maximum number of rows", "50")
    .action(async (options: ListOptions) => list(context, options));
  notifications
    .command("show")
    .argument("<id>", "Notification ID")
    .description("Show a notification and its delivery status for each receiver")
    .action(async (id: string) => {
      const it = await notificationOf(await context.api(), id);
      context.show(it, () => notificationText(it));
    });
  notifications
    .command("resend")
    .argument("<id>", "Notification ID")
    .description("Resend a notification to the receivers for which delivery failed (admin only)")
    .action(async (id: string) => {
      const call = { params: { path: { id } } };
      const it = await answered((await context.api()).POST("/api/v1/notifications/{id}/resend", call));
      context.show(
        it,
        () => `Resending to ${it.targets.join(", ")}. To check delivery, run: myrctl notifications show ${it.id}`,
      );
    });
  notifications
    .command("targets")
    .description("List the configured receivers")
    .action(async () => {
      const { items } = await answered((await context.api()).GET("/api/v1/notifications/targets"));
      context.show(items, () =>
        table(items, TARGETS, "No receivers are configured. See notifications in docs/reference/configuration.md."),
      );
    });
  notifications
    .command("test")
    .argument("<name>", "Receiver name")
    .description(`Send a test message and wait up to ${WAIT_S} s; exit 1 if it is not delivered (admin only)`)
    .action(async (name: string) => sendTest(context, name));
}

type Kind = Notification["kind"];
/** Reads at most `max` notifications, newest first. */
export function readNotifications(api: Api, kind: Kind | undefined, max: number): Promise<Notification[]> {
  const limit = Math.min(max, 500);
  return everyPage(
    (cursor) =>
      answered(api.GET("/api/v1/notifications", { params: { query: { ...given({ kind, cursor }), limit } } })),
    max,
  );
}

async function list(context: Context, { kind, limit }: ListOptions): Promise<void> {
  const rows = await limited(context, limitOf(limit), async (max) => readNotifications(await context.api(), kind, max));
  context.show(rows, (fit) => table(rows, NOTIFICATION_COLUMNS, NO_NOTIFICATIONS, fit));
}

async function sendTest(context: Context, name: string): Promise<void> {
  const api = await context.api();
  const call = { params: { path: { name } } };
  const { id } = await answered(api.POST("/api/v1/notifications/targets/{name}/test", call));
  const it = await outcome(api, id);
  if (it.state !== "delivered") context.exitCode(1);
  context.show(it, () => {
    if (it.state === "delivered") return `Test message delivered to ${name}.`;
    const why = it.deliveries[0]?.error?.message ?? "no worker has picked it up yet";
    const later =
      it.state === "waiting" ? `\nDelivery will be retried. To check it, run: myrctl notifications show ${id}` : "";
    return `Test message not delivered to ${name}: ${why}${later}`;
  });
}

export const notificationOf = (api: Api, id: string): Promise<Notification> =>
  answered(api.GET("/api/v1/notifications/{id}", { params: { path: { id } } }));

/** Waits for the result of the first delivery attempt. */
async function outcome(api: Api, id: string): Promise<Notification> {
  for (let left = (WAIT_S * 1_000) / ASK_MS; ; left -= 1) {
    const it = await notificationOf(api, id);
    const isTried = it.deliveries.some(({ error }) => error !== null);
    if (it.state !== "waiting" || isTried || left <= 0) return it;
    await delay(ASK_MS);
  }
}

const stateText = ({ state }: Notification): string => (state === "nobody" ? "no receivers" : state);

export const NO_NOTIFICATIONS = "No notifications.";

/** The notification and its delivery status at each receiver. */
export function notificationText(it: Notification): string {
  const head = fields([
    ["Message", it.title],
    ["Action", it.todo || null],
    ["Link", it.link || null],
    ["Kind", it.kind],
    ["Time", shortTime(it.at)],
    ["State", stateText(it)],
  ]);
  return it.deliveries.length === 0 ? head : `${head}\n\n${table(it.deliveries, DELIVERIES, "")}`;
}

export const NOTIFICATION_COLUMNS: Column<Notification>[] = [
  ["ID", (it) => it.id],
  ["TIME", (it) => shortTime(it.at)],
  ["STATE", stateText],
  ["RECEIVERS", (it) => it.deliveries.map(({ target, state }) => `${target} ${state}`).join(", ") || null],
  ["KIND", (it) => it.kind],
  ["MESSAGE", (it) => it.title],
];
const DELIVERIES: Column<Notification["deliveries"][number]>[] = [
  ["RECEIVER", (it) => `${it.target} (${it.type})`],
  ["STATE", (it) => it.state],
  ["ATTEMPTS", (it) => String(it.attempts)],
  ["LAST ATTEMPT", (it) => (it.lastAt === null ? "" : shortTime(it.lastAt))],
  ["NEXT ATTEMPT", (it) => (it.nextAt === null ? "" : shortTime(it.nextAt))],
  ["ERROR", (it) => (it.error === null ? "" : `${it.error.message} (${it.error.code})`)],
];
const TARGETS: Column<Schemas["NotificationTargets"]["items"][number]>[] = [
  ["NAME", (it) => it.name],
  ["TYPE", (it) => it.type],
  ["EVENTS", (it) => it.events.join(" ")],
];
