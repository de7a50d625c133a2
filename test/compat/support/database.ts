/** The recorded database. A dump stands in for the cluster's folder, which has 40 MB. */
import pg from "pg";
import { openDataFolder } from "../../../src/embedded/data-folder.ts";
import { startPostgres } from "../../../src/embedded/postgres.ts";
import { readFixture } from "./releases.ts";

/** Makes the data folder's cluster from the dump, and then runs the SQL of `afterward`. It runs until `stop`. */
export async function restoreDatabase(
  release: string,
  dataDir: string,
  dump = "database.sql.gz",
  afterward = "",
): Promise<{ url: string; stop(): Promise<void> }> {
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
  return { url: postgres.url, stop };
}
