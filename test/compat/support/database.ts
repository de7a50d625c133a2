/** Restores the recorded database. It is stored as a dump, because the cluster's data folder is 40 MB. */
import pg from "pg";
import { openDataFolder } from "../../../src/embedded/data-folder.ts";
import { startPostgres } from "../../../src/embedded/postgres.ts";
import { readFixture } from "./releases.ts";

/**
 * Creates a PostgreSQL cluster in `dataDir` from the dump, and then runs the SQL in `afterward`. The cluster runs until
 * `stop` is called.
 */
export async function restoreDatabase(
  release: string,
  dataDir: string,
  dump = "database.sql.gz",
  afterward = "",
): Promise<{ url: string; bin: string; stop: () => Promise<void> }> {
  const log = (): void => undefined;
  const folder = await openDataFolder(dataDir, log);
  const postgres = await startPostgres({ dataDir, ports: folder.ports, log, settings: { fsync: "off" } });
  const stop = (): Promise<void> => postgres.stop().finally(() => folder.release());
  const client = new pg.Client({ connectionString: postgres.url });
  try {
    await client.connect();
    await client.query(readFixture(release, dump) + afterward);
    await client.end();
  } catch (error) {
    await client.end();
    await stop();
    throw error;
  }
  return { url: postgres.url, bin: postgres.program.bin, stop };
}
