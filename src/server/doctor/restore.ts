/** Reports whether the installation or a fleet is paused after a database restore. */
import type { ServerSettings } from "../../domain/config/server-config.ts";
import { failed, ok, skipped, warning } from "../../domain/doctor/findings.ts";
import { hasTable, inspecting } from "../../store/inspect-database.ts";
import { readRestoreNotice } from "../../store/restore-check/notice.ts";
import { databaseUrlOf } from "../secrets.ts";
import type { Check } from "./check.ts";

export const restoreCheck = (settings: ServerSettings, hasDatabase: boolean): Check => ({
  name: "restore",
  fix: "Check that PostgreSQL runs.",
  async run() {
    if (!hasDatabase) return skipped("it needs the check database");
    const notice = await inspecting(await databaseUrlOf(settings), async (client) =>
      (await hasTable(client, "restore_check")) ? readRestoreNotice(client) : undefined,
    );
    if (notice === undefined) return ok("no host or depot was found ahead of the database");
    if (notice.state === "checking") return ok(notice.message);
    return (notice.state === "detected" ? failed : warning)(notice.message, notice.action);
  },
});
