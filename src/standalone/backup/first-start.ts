/** The part of a restore that needs Temporal and the depots, and so waits for the first start. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { ServerSettings } from "../../domain/config/server-config.ts";
import type { Layout } from "../../domain/config/standalone.ts";
import { shellWord } from "../../domain/shell-word.ts";
import { programPath } from "../../embedded/program.ts";
import { declareDepot } from "../../store/depot/declared-depots.ts";
import { countOtherListeners } from "../../store/listen.ts";
import { readRestoreHolds } from "../../store/restore.ts";
import { withDatabase } from "../database.ts";

/** Runs `after-restore` if `isFirst`, and returns the lines that say what the operator has left to do. */
export async function continueRestore(
  layout: Layout,
  server: ServerSettings,
  { isFirst, withoutDepot = [] }: { isFirst: boolean; withoutDepot?: readonly string[] | undefined },
  signal: AbortSignal,
): Promise<string[]> {
  if (isFirst) {
    await declareDepots(server);
    const args = [
      "after-restore",
      "--config",
      layout.serverConfig,
      ...withoutDepot.map((it) => `--without-depot=${it}`),
    ];
    await promisify(execFile)(process.execPath, [programPath("myriarchd"), ...args], { signal }).catch(
      ({ stderr, message }: Error & { stderr?: string }) => {
        throw new Error(stderr?.replace(/^myriarchd: /m, "").trim() || message);
      },
    );
  }
  if ((await withDatabase(server, readRestoreHolds)).operator === undefined) return [];
  return [
    "Rollouts are paused after a restore. Redo the changes since the backup (docs/operate/backup.md), then run:",
    `  myriarchd after-restore --finish --config ${shellWord(layout.serverConfig)}`,
  ];
}

/** The restored database has the port of the original depot, which may still be running. */
export const declareDepots = (server: ServerSettings): Promise<void> =>
  withDatabase(server, async (pool) => {
    // The original still uses this external database, and after-restore refuses that.
    if ((await countOtherListeners(pool, "")) > 0) return;
    for (const depot of server.depots.nodes) await declareDepot(pool, depot, new Date());
  });
