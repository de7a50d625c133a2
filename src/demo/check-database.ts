/** Many projects use DATABASE_URL, so the one in a user's shell may not be meant for the quickstart. */
import { openPool, type Pool } from "../store/database.ts";
import { TOKEN_NAME } from "./stage/credentials.ts";

const ADVICE = "Run `unset DATABASE_URL` to use the embedded PostgreSQL";

/** Throws unless the database is empty or was set up by a quickstart. Changes nothing. */
export async function checkDemoDatabase(url: string): Promise<void> {
  let pool: Pool | undefined;
  try {
    pool = openPool(url, () => undefined, 1);
    if (await isFree(pool)) return;
  } catch (cause) {
    const { message, code } = cause as NodeJS.ErrnoException;
    throw new Error(`The database in DATABASE_URL cannot be used: ${message || code}. ${ADVICE}.`, { cause });
  } finally {
    await pool?.end();
  }
  throw new Error(`The database in DATABASE_URL belongs to another application or installation. ${ADVICE}.`);
}

async function isFree(pool: Pool): Promise<boolean> {
  const names = ({ rows }: { rows: { name: string }[] }): string[] => rows.map(({ name }) => name);
  const tables = names(await pool.query("select tablename as name from pg_tables where schemaname = current_schema"));
  // An interrupted first start may have created only the list of migrations, or no token yet.
  if (!tables.includes("gitops_state")) return tables.every((name) => name === "migrations");
  const tokens = names(await pool.query("select name from api_tokens union select name from enrollment_tokens"));
  return tokens.length === 0 || tokens.includes(TOKEN_NAME);
}
