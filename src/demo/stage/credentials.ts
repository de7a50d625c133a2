/** First credentials of an embedded installation, kept in files that only their owner reads. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { Pool } from "../../store/database.ts";
import { createApiToken, createEnrollmentToken, hashSecret } from "../../store/auth/tokens.ts";
import { writeFileWhole } from "../../embedded/files.ts";

export type Credentials = { adminToken: string; adminTokenFile: string; enrollmentTokenFile: string };

export const TOKEN_NAME = "quickstart";

/** Ensures that both tokens are in their files and in the database, even after an interrupted start. */
export async function openCredentials(pool: Pool, folder: string, now: () => Date): Promise<Credentials> {
  const adminTokenFile = join(folder, "admin-token");
  const enrollmentTokenFile = join(folder, "enrollment-token");
  const origin = { name: TOKEN_NAME, createdBy: "system", expiresAt: null };
  const adminToken = await openToken(pool, "api_tokens", adminTokenFile, () =>
    createApiToken(pool, { ...origin, owner: "admin", role: "admin", at: now() }),
  );
  await openToken(pool, "enrollment_tokens", enrollmentTokenFile, () =>
    createEnrollmentToken(pool, { ...origin, labels: {}, at: now() }),
  );
  return { adminToken, adminTokenFile, enrollmentTokenFile };
}

async function openToken(
  pool: Pool,
  table: "api_tokens" | "enrollment_tokens",
  file: string,
  create: () => Promise<{ token: string } | undefined>,
): Promise<string> {
  const kept = await readFile(file, "utf8").catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") throw error;
  });
  if (kept !== undefined) {
    const known = await pool.query(`select 1 from ${table} where hash = $1`, [hashSecret(kept.trim())]);
    if (known.rowCount !== 0) return kept.trim();
  }
  // An earlier start may have stored the row but not the file. Nobody has that token.
  await pool.query(`delete from ${table} where name = $1`, [TOKEN_NAME]);
  const created = await create();
  if (created === undefined) throw new Error(`another process is creating the token in ${file}`);
  await writeFileWhole(file, `${created.token}\n`, 0o600);
  return created.token;
}
