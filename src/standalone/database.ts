import type { ServerSettings } from "../domain/config/server-config.ts";
import { databaseUrlOf } from "../server/secrets.ts";
import { openPool, type Pool } from "../store/database.ts";

/** Runs `work` on a short-lived pool, for the server's database or the one at a URL. */
export async function withDatabase<T>(of: ServerSettings | string, work: (pool: Pool) => Promise<T>): Promise<T> {
  // The loss of an idle connection does no harm, and that of another one fails `work`.
  const pool = openPool(typeof of === "string" ? of : await databaseUrlOf(of), () => undefined, 2);
  try {
    return await work(pool);
  } finally {
    await pool.end();
  }
}
