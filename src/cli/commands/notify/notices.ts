import { Option, type Command } from "commander";
import { answered, everyPage, given, type Api, type Schemas } from "../../../client/client.ts";
import { NOTICE_KINDS, NOTICE_STATES } from "../../../domain/notices.ts";
import type { Context } from "../../command.ts";
import { shortTime, table, type Column } from "../../output/print.ts";

type Page = Schemas["NoticePage"];
type ListOptions = { state: Page["items"][number]["state"] | "all"; kind?: Page["items"][number]["kind"] };

/** `myrctl notices list|ack`. */
export function addNotices(program: Command, context: Context): void {
  const notices = program
    .command("notices")
    .description(
      "List and acknowledge notices about new, revoked or unusable releases, and expiring certificates and tokens",
    )
    .summary("List and acknowledge release and expiry notices");
  notices
    .command("list")
    .description("List notices, newest first")
    .addOption(
      new Option("--state <state>", "Only notices in this state").choices([...NOTICE_STATES, "all"]).default("open"),
    )
    .addOption(new Option("--kind <kind>", "Only notices of this kind").choices(NOTICE_KINDS))
    .action(async (options: ListOptions) => {
      const found = await readNotices(await context.api(), options);
      const none = options.state === "open" ? "No open notices." : "No notices found.";
      const checks = found.discoveries?.length ? found.discoveries : [found.discovery];
      context.show(found, (fit) =>
        [table(found.items, NOTICE_COLUMNS, none, fit), "", ...checks.map(lastLook)].join("\n"),
      );
    });
  notices
    .command("ack")
    .argument("<id>", "Notice ID")
    .description("Acknowledge a notice, which closes it")
    .option("--comment <text>", "Comment to store with the acknowledgment")
    .action(async (id: string, { comment }: { comment?: string }) => {
      const call = { params: { path: { id } }, body: comment === undefined ? {} : { comment } };
      const answer = await answered((await context.api()).POST("/api/v1/notices/{id}/acknowledge", call));
      const done = answer.changed ? "acknowledged" : `was already acknowledged by ${answer.notice.acknowledged?.by}`;
      context.show(answer, () => `Notice ${answer.notice.id} ${done}: ${answer.notice.text}`);
    });
}

export async function readNotices(api: Api, { state, kind }: ListOptions): Promise<Omit<Page, "next">> {
  let checks: Omit<Page, "items" | "next"> = { discovery: null };
  const items = await everyPage(async (cursor) => {
    const page = await answered(
      api.GET("/api/v1/notices", { params: { query: { state, ...given({ kind, cursor }) } } }),
    );
    checks = { discovery: page.discovery, ...(page.discoveries && { discoveries: page.discoveries }) };
    return page;
  }, Infinity);
  return { items, ...checks };
}

/** Describes the last check for new releases. Without it, an empty list of notices could hide a failed check. */
function lastLook(discovery: Page["discovery"]): string {
  if (discovery === null) return "The server has not checked for new releases yet.";
  const { source, checkedAt, newest, error } = discovery;
  return error === null
    ? `Newest release: ${newest ?? "none"} (checked ${source} at ${shortTime(checkedAt)})`
    : `Checking ${source} for new releases failed at ${shortTime(checkedAt)}: ${error.message} (${error.code})`;
}

export const NOTICE_COLUMNS: Column<Schemas["Notice"]>[] = [
  ["ID", (it) => it.id],
  ["SINCE", (it) => shortTime(it.at)],
  ["STATE", (it) => it.state],
  ["KIND", (it) => it.kind],
  ["MESSAGE", (it) => (it.settled === null ? it.text : `${it.text} (${it.settled})`)],
];
