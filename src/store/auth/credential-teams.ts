/** The teams of tokens and certificates that have no fleet limit. */
import type { CredentialTeam } from "../../domain/teams/credential-teams.ts";
import { transaction, type Db, type Pool } from "../database.ts";
import { appendAudits, type AuditEntry } from "./audit.ts";

export async function readCredentialTeams(db: Db, credentials: readonly string[]): Promise<Map<string, string[]>> {
  const { rows } = await db.query<{ credential: string; teams: string[] }>(
    "select credential, array_agg(team) as teams from credential_teams where credential = any($1::text[]) group by 1",
    [credentials],
  );
  return new Map(rows.map(({ credential, teams }) => [credential, teams]));
}

export const addCredentialTeams = (pool: Pool, gained: readonly CredentialTeam[], now: Date): Promise<void> =>
  transaction(pool, async (tx) => {
    const { rows } = await tx.query<{ team: string; tokens: string[]; certificates: number }>(
      `with added as (insert into credential_teams (credential, team)
           select * from unnest($1::text[], $2::text[]) order by 1, 2 on conflict do nothing returning credential, team)
       select team, array_remove(array_agg(t.name order by t.name), null) as tokens,
           count(*) filter (where credential like 'cert:%')::int as certificates
         from added left join enrollment_tokens t on credential = 'token:' || t.id::text group by team order by team`,
      [gained.map(({ credential }) => credential), gained.map(({ team }) => team)],
    );
    const entries = rows.map(({ team, ...detail }): AuditEntry => ({
      principal: "system",
      action: "tokens.assign_team",
      object: `team/${team}`,
      outcome: "accepted",
      detail,
    }));
    await appendAudits(tx, entries, now);
  });
