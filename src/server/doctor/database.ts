/** Checks PostgreSQL: version, poolers, rights, schema and notifications. */
import type { ServerSettings } from "../../domain/config/server-config.ts";
import { failed, ok, withClock } from "../../domain/doctor/findings.ts";
import { isFailure } from "../../domain/errors.ts";
import { checkDatabase } from "../../store/check-database.ts";
import {
  hearNotification,
  inspecting,
  readAccess,
  readRegisteredDepots,
  type RegisteredDepots,
  readClockSkewMs,
} from "../../store/inspect-database.ts";
import { pendingMigrations } from "../../store/migrate.ts";
import { databaseUrlOf } from "../secrets.ts";
import type { Check } from "./check.ts";

/** Calls `found` with the registered depots, if the database is usable. */
export const databaseCheck = (settings: ServerSettings, found: (depots: RegisteredDepots) => void): Check => ({
  name: "database",
  fix: "Check the database URL's host, port, role, password, database name and sslmode, and that PostgreSQL runs.",
  async run() {
    const url = await databaseUrlOf(settings);
    try {
      const { version } = await checkDatabase(url);
      return await inspecting(url, async (client) => {
        const { role, database: name, isReadOnly, canCreate } = await readAccess(client);
        if (isReadOnly) return failed(`${name} is read-only`, "Point the database URL at the primary.");
        if (!canCreate)
          return failed(
            `the role ${role} may not create tables in ${name}`,
            "Make the role the owner of the database, or grant it CREATE on the schema.",
          );
        const { length } = await pendingMigrations(client);
        found(await readRegisteredDepots(client));
        const schema = length === 0 ? "the schema is current" : `migrations for the next start: ${length}`;
        return withClock(`PostgreSQL ${version}; ${schema}`, await readClockSkewMs(client, Date.now));
      });
    } catch (error) {
      if (!isFailure(error)) throw error;
      const fix =
        error.code === "schema_too_new" ? "Upgrade this server." : "Use a database URL that meets this requirement.";
      return failed(error.message, fix);
    }
  },
});

export const listenCheck = (settings: ServerSettings): Check => ({
  name: "listen",
  fix: "Connect to PostgreSQL directly, or through a pooler in session mode.",
  async run(signal) {
    await hearNotification(await databaseUrlOf(settings), signal);
    return ok("a notification arrived on another connection");
  },
});
