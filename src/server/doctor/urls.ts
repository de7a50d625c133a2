/** Reports the hosts that use another URL than `server.publicUrl`. */
import { describeUse, usesOf, type UrlUse } from "../../domain/agents/server-urls.ts";
import type { ServerSettings } from "../../domain/config/server-config.ts";
import { failed, ok, skipped, warning } from "../../domain/doctor/findings.ts";
import { coversUrl } from "../../files/pem.ts";
import { readAgentAddresses } from "../../store/agent/server-addresses.ts";
import { inspecting } from "../../store/inspect-database.ts";
import { pendingMigrations } from "../../store/migrate.ts";
import { databaseUrlOf } from "../secrets.ts";
import { readListenerTls } from "../tls-files.ts";
import type { Check } from "./check.ts";

const PAGE = "docs/operate/standalone.md#change-the-url";
const listed = (uses: readonly UrlUse[]): string => uses.map((use) => describeUse(use)).join("; ");

/** Undefined until a server of this release has migrated the database. */
export const readUrlUses = async (settings: ServerSettings): Promise<UrlUse[] | undefined> =>
  inspecting(await databaseUrlOf(settings), async (client) =>
    (await pendingMigrations(client)).length > 0
      ? undefined
      : usesOf(settings.server, await readAgentAddresses(client)),
  );

export const urlsCheck = (settings: ServerSettings, hasDatabase: boolean): Check => ({
  name: "urls",
  fix: "Check that PostgreSQL runs.",
  async run() {
    if (!hasDatabase) return skipped("it needs the check database");
    const used = ((await readUrlUses(settings)) ?? []).filter(({ hosts }) => hosts.length > 0);
    const earlier = used.filter(({ kind }) => kind === "earlier");
    const tls = await readListenerTls(settings.server.tls).catch(() => undefined); // the check certificate reports it
    const silent = used.filter(
      ({ kind, hosts, offline }) => (kind === "earlier" || kind === "other") && offline.length === hosts.length,
    );
    const uncovered = silent.filter(({ kind, url }) => kind === "earlier" && tls && !coversUrl(tls.cert, url));
    if (uncovered.length > 0)
      return failed(`the certificate is not valid for the ${listed(uncovered)}`, "Add that name to the certificate.");
    if (silent.length > 0)
      return warning(
        `no host is connected through the ${listed(silent)}`,
        `Serve that address again, or move or delete its hosts; see ${PAGE}.`,
      );
    if (earlier.length > 0) return warning(listed(earlier), `Move these hosts before you drop the URL; see ${PAGE}.`);
    return ok("no host is known to use an earlier URL");
  },
});
