/** The first tokens of a standalone installation, and the check that a database is still its own. */
import type { Layout } from "../domain/config/standalone.ts";
import { readKept, writeFileWhole } from "../embedded/files.ts";
import { appendAudit } from "../store/auth/audit.ts";
import { findEnrollments } from "../store/auth/credentials.ts";
import { createApiToken, createEnrollmentToken, findApiToken, hashSecret } from "../store/auth/tokens.ts";
import { transaction, type Pool } from "../store/database.ts";
import { readGeneration } from "../store/depot/depots.ts";
import { migrate } from "../store/migrate.ts";
import { refused } from "./state.ts";

export const ADMIN = "admin";
const TOKEN_NAME = "standalone";

/** Migrates the database, and returns its identity. `known` is undefined at the first start. */
export async function openInstallation(
  pool: Pool,
  layout: Layout,
  known: string | undefined,
  now: Date,
): Promise<string> {
  if (known !== undefined) await checkInstallation(pool, known);
  await migrate(pool);
  return known ?? (await install(pool, layout, now));
}

/** Creates both tokens, and returns the database's identity. Safe to repeat after a crash. */
async function install(pool: Pool, layout: Layout, now: Date): Promise<string> {
  const origin = { name: TOKEN_NAME, createdBy: "installation", expiresAt: null, at: now };
  const entry = { principal: "installation", action: "tokens.create", outcome: "accepted" } as const;
  await transaction(pool, async (tx) => {
    const tokens = [
      ["api", layout.adminToken, await createApiToken(tx, { ...origin, owner: ADMIN, role: "admin" })],
      ["enrollment", layout.enrollmentToken, await createEnrollmentToken(tx, { ...origin, labels: {} })],
    ] as const;
    for (const [kind, file, created] of tokens) {
      if (created === undefined) continue;
      // Write the file before the commit, so that a crash cannot leave a token that exists only in the database.
      await writeFileWhole(file, `${created.token}\n`, 0o600);
      await appendAudit(tx, { ...entry, object: `${kind}/${TOKEN_NAME}`, detail: { id: created.id } }, now);
    }
  });
  return (await readGeneration(pool)).epoch;
}

/**
 * Throws unless the database belongs to this installation. Writes nothing, so that a dump can still be restored into an
 * empty database.
 */
export async function checkInstallation(pool: Pool, installation: string): Promise<void> {
  const { rowCount } = await pool.query("select 1 where to_regclass('installation') is not null");
  if (rowCount !== 0 && (await readGeneration(pool)).epoch === installation) return;
  const problem = rowCount === 0 ? "is empty" : "belongs to another installation";
  throw refused(`database: it ${problem}. Restore a backup, or correct database.urlFile or DATABASE_URL`);
}

/** The server needs neither token file, but the start tells users to sign in and to enroll hosts with them. */
export async function validTokens(
  pool: Pool,
  layout: Layout,
  now: Date,
): Promise<{ admin: boolean; enrollment: boolean }> {
  const [admin = "", enrollment = ""] = await Promise.all([layout.adminToken, layout.enrollmentToken].map(readKept));
  const [found] = (await findEnrollments(pool, [hashSecret(enrollment.trim())], now)).values();
  return { admin: (await findApiToken(pool, admin.trim(), now)) !== undefined, enrollment: found?.isClosed === false };
}
