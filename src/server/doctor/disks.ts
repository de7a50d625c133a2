/**
 * Checks this machine's free space, and lists the disks that running servers have reported as nearly full, such as
 * their log disks.
 */
import { hostname } from "node:os";
import type { ServerSettings } from "../../domain/config/server-config.ts";
import { describeSpace, FREE_SPACE, spaceLevel } from "../../domain/disk-space.ts";
import { measureDisks } from "../../files/measure-disks.ts";
import { failed, ok, warning } from "../../domain/doctor/findings.ts";
import { hasTable, inspecting } from "../../store/inspect-database.ts";
import { readLowDisks } from "../../store/low-disks.ts";
import { databaseFolder, workFolders } from "../disks.ts";
import { databaseUrlOf } from "../secrets.ts";
import type { Role } from "../supervise.ts";
import type { Check } from "./check.ts";

const askDatabase = async (settings: ServerSettings) =>
  inspecting(await databaseUrlOf(settings), async (client) => ({
    folder: await databaseFolder(client),
    low: (await hasTable(client, "low_disks")) ? await readLowDisks(client) : [],
  }));

export const disksCheck = (settings: ServerSettings, role: Role | undefined, hasDatabase: boolean): Check => ({
  name: "disks",
  fix: FREE_SPACE,
  async run() {
    const stored = hasDatabase ? await askDatabase(settings) : undefined;
    const own = await measureDisks([...workFolders(settings, role), stored?.folder]);
    const reported = (stored?.low ?? [])
      .filter(({ machine, path }) => machine !== hostname() || !own.some((it) => it.path === path))
      .map((disk) => `${describeSpace(disk)} on ${disk.machine}`);
    const detail = [...own.map(describeSpace), ...reported].join("; ") || "no server reports a nearly full disk";
    const levels = new Set(own.map(spaceLevel));
    if (levels.has("full")) return failed(detail, FREE_SPACE);
    return levels.has("low") || reported.length > 0 ? warning(detail, FREE_SPACE) : ok(detail);
  },
});
