import { Option, type Command } from "commander";
import { answered, everyPage, given, type Api, type Schemas } from "../../client/client.ts";
import { NOTICE_KINDS, NOTICE_STATES } from "../../domain/notices.ts";
import type { Context } from "../command.ts";
import { shortTime, table, type Column } from "../output/print.ts";

const MOST = 1_000;
type Page = Schemas["NoticePage"];
type ListOptions = { state: Page["items"][number]["state"] | "all"; kind?: Page["items"][number]["kind"] };

/** `myrctl notices list|ack`. */
export function addNotices(program: Command, context: Context): void {
  const notices = program
    .command("notices")
    .description(
      "what people should know: releases that are newer, revoked or unusable, certificates and tokens that end soon",
    );
  notices
    .command("list")
    .description("list notices, the newest first")
    .addOption(new Option("--state <state>", "which ones").choices([...NOTICE_STATES, "all"]).default("open"))
    .addOption(new Option("--kind <kind>", "only of this kind").choices(NOTICE_KINDS))
    .action(async (options: ListOptions) => {
      const { items, discovery } = await readNotices(await context.api(), options);
      const none = options.state === "open" ? "nothing new" : "no such notices";
      context.show({ items, discovery }, (fit) =>
        [table(items, NOTICE_COLUMNS, none, fit), "", lastLook(discovery)].join("\n"),
      );
    });
  notices
    .command("ack")
    .argument("<id>", "as list shows it")
    .description("acknowledge a notice: it is not open any more")
    .option("--comment <text>", "for whoever looks later")
    .action(async (id: string, { comment }: { comment?: string }) => {
      const call = { params: { path: { id } }, body: comment === undefined ? {} : { comment } };
      const answer = await answered((await context.api()).POST("/api/v1/notices/{id}/acknowledge", call));
      const done = answer.changed ? "acknowledged" : `was acknowledged by ${answer.notice.acknowledged?.by} already`;
      context.show(answer, () => `notice ${answer.notice.id} ${done}: ${answer.notice.text}`);
    });
}

export async function readNotices(api: Api, { state, kind }: ListOptions): Promise<Pick<Page, "items" | "discovery">> {
  let discovery: Page["discovery"] = null;
  const items = await everyPage(async (cursor) => {
    const page = await answered(
      api.GET("/api/v1/notices", { params: { query: { state, ...given({ kind, cursor }) } } }),
    );
    discovery = page.discovery;
    return page;
  }, MOST);
  return { items, discovery };
}

/** Without it "nothing new" could also mean that nobody could look. */
function lastLook(discovery: Page["discovery"]): string {
  if (discovery === null) return "nobody has looked for new releases yet";
  const { source, checkedAt, newest, error } = discovery;
  return error === null
    ? `looked for new releases ${shortTime(checkedAt)} at ${source}: the newest is ${newest ?? "none"}`
    : `could not look for new releases ${shortTime(checkedAt)} at ${source}: ${error.message} (${error.code})`;
}

export const NOTICE_COLUMNS: Column<Schemas["Notice"]>[] = [
  ["ID", (it) => it.id],
  ["SINCE", (it) => shortTime(it.at)],
  ["STATE", (it) => it.state],
  ["KIND", (it) => it.kind],
  ["WHAT", (it) => (it.settled === null ? it.text : `${it.text} (${it.settled})`)],
];
