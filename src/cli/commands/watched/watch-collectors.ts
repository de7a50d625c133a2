/** `myrctl watch`: collectors that the server lists, but never changes. */
import type { Command } from "commander";
import type { Context } from "../../command.ts";
import { addWatchReport } from "./watch-report.ts";
import { addWatchSnippet } from "./watch-snippet.ts";

export function addWatchCollectors(program: Command, context: Context): void {
  const watch = program.command("watch").description("Watch existing collectors without managing them");
  addWatchSnippet(watch, context);
  addWatchReport(watch, context);
}
