/**
 * The first API token of an installation, with the role admin: `myriarch-first-token --config FILE NAME`.
 * Prints the token, once. Every other token is created through the API. This one needs only the database,
 * so it is refused when an admin token that still works exists, unless `--recover` gives a reason for the audit log.
 */
import { hostname } from "node:os";
import { parseArgs } from "node:util";
import { loadSettings } from "../server/load.ts";
import { databaseUrlOf } from "../server/secrets.ts";
import { appendAudit } from "../store/auth/audit.ts";
import { openPool, transaction } from "../store/database.ts";
import { migrate } from "../store/migrate.ts";
import { createApiToken, listApiTokens } from "../store/auth/tokens.ts";
import { ownVersion } from "../cli/own-files.ts";

const USAGE = "usage: myriarch-first-token --config FILE [--recover REASON] NAME";
type Options = { config?: string; recover?: string; help?: boolean; version?: boolean };
const { values, positionals } = readArguments();
const [name] = positionals;
if (values.help === true) console.log(USAGE);
else if (values.version === true) console.log(ownVersion());
else if (values.config === undefined || name === undefined || values.recover?.trim() === "") {
  console.error(USAGE);
  process.exitCode = 2;
} else process.exitCode = await firstToken(values.config, name, values.recover).catch(report);

function readArguments(): { values: Options; positionals: string[] } {
  try {
    return parseArgs({
      options: {
        config: { type: "string" },
        recover: { type: "string" },
        help: { type: "boolean" },
        version: { type: "boolean", short: "V" },
      },
      allowPositionals: true,
    });
  } catch (error) {
    report(error);
    return { values: {}, positionals: [] };
  }
}

function report(error: unknown): number {
  // A refused connection to a name with several addresses has a code, but no message.
  const { message, code } = error as NodeJS.ErrnoException;
  console.error(`myriarch-first-token: ${message || code}`);
  return 1;
}

async function firstToken(configFile: string, owner: string, reason: string | undefined): Promise<number> {
  const settings = await loadSettings(configFile);
  const pool = openPool(await databaseUrlOf(settings), (error) => console.error(error.message), 1);
  try {
    await migrate(pool);
    const now = new Date();
    const token = await transaction(pool, async (tx) => {
      const works = (it: { role: string; revokedAt: Date | null; expiresAt: Date | null }): boolean =>
        it.role === "admin" && it.revokedAt === null && (it.expiresAt === null || it.expiresAt > now);
      const valid = (await listApiTokens(tx)).filter(works).map((it) => it.name);
      if (valid.length > 0 && reason === undefined) return undefined;
      if (valid.length > 0) console.error(`These admin tokens stay valid until you revoke them: ${valid.join(", ")}`);
      const created = await createApiToken(tx, {
        name: `${reason === undefined ? "first" : "recovered"}-admin-${now.getTime()}`,
        owner,
        role: "admin",
        createdBy: "installation",
        expiresAt: null,
        at: now,
      });
      if (created === undefined) return undefined;
      const recovery = reason && { reason, machine: hostname(), uid: process.getuid?.() };
      const detail = { id: created.id, role: "admin", owner, expiresAt: null, ...recovery };
      const entry = { principal: "installation", action: "tokens.create", outcome: "accepted" } as const;
      await appendAudit(tx, { ...entry, object: `api/${created.name}`, detail }, now);
      return created.token;
    });
    if (token !== undefined) {
      console.log(token);
      if (!settings.auth.apiTokens) console.error("The token works only after you set auth.apiTokens to true.");
      return 0;
    }
    console.error("a valid admin token already exists: use it to create more. If it is lost, add --recover REASON");
    return 1;
  } finally {
    await pool.end();
  }
}
