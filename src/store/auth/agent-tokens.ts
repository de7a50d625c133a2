/** Finds the enrollment tokens of agents, the tokens that those replaced by rotation, and their teams. */
import type { FleetAgent, TokenName } from "../../domain/fleet/agent.ts";
import type { Db } from "../database.ts";
import { readCredentialTeams } from "./credential-teams.ts";

type TokenFacts = Pick<FleetAgent, "credentialName" | "earlierTokens" | "credentialTeams">;

/** Adds the facts to the given rows. Each token's predecessors are read once, however many agents share it. */
export async function withTokens<T extends { credential: string }>(db: Db, agents: T[]): Promise<(T & TokenFacts)[]> {
  const credentials = [...new Set(agents.map(({ credential }) => credential))];
  if (credentials.length === 0) return [];
  const tokens = await readTokens(db, credentials);
  const lineOf = (own: string): string[] => [own, ...(tokens.get(own)?.earlierTokens ?? []).map((it) => it.credential)];
  const teams = await readCredentialTeams(db, credentials.flatMap(lineOf));
  const found = new Map(
    credentials.map((it): [string, TokenFacts] => [
      it,
      { ...tokens.get(it), credentialTeams: lineOf(it).flatMap((one) => teams.get(one) ?? []) },
    ]),
  );
  return agents.map((agent) => Object.assign(agent, found.get(agent.credential)));
}

/** Returns a lookup of the credentials that each of these succeeds. */
export async function readPredecessors(db: Db, credentials: string[]): Promise<(credential: string) => string[]> {
  const found = credentials.length === 0 ? undefined : await readTokens(db, [...new Set(credentials)]);
  return (credential) => found?.get(credential)?.earlierTokens?.map((it) => it.credential) ?? [];
}

async function readTokens(db: Db, credentials: readonly string[]): Promise<Map<string, TokenFacts>> {
  const { rows } = await db.query<{ credential: string; credentialName: string; earlierTokens: TokenName[] }>(
    `with recursive line as (
       select credential, t.id, t.name, t.successor_of, true as is_own from unnest($1::text[]) as credential
         join enrollment_tokens t on t.id = case when credential like 'token:________-%' then substr(credential, 7)::uuid end
       union select l.credential, t.id, t.name, t.successor_of, false from line l join enrollment_tokens t on t.id = l.successor_of)
     select credential, min(name) filter (where is_own) as "credentialName",
         coalesce(jsonb_agg(jsonb_build_object('credential', 'token:' || id, 'name', name)) filter (where not is_own), '[]')
           as "earlierTokens"
       from line group by credential`,
    [credentials],
  );
  return new Map(rows.map(({ credential, ...facts }) => [credential, facts]));
}
