/** The agents that each host credential serves. */
import { decideHostAgent, type Applicant, type EnrolledHost } from "../../domain/agents/host-agents.ts";
import { CHANNELS } from "../../domain/channels.ts";
import { notify, transaction, type Db, type Pool } from "../database.ts";
import { msOf } from "../epoch-ms.ts";
import { lockHost } from "./host-credentials.ts";

/** By host ID. The name and the token are those of the host's newest secret. */
export async function readEnrolledHosts(db: Db, hosts: readonly string[]): Promise<Map<string, EnrolledHost>> {
  const { rows } = await db.query<EnrolledHost & { host: string }>(
    `select distinct on (h.host) h.host, h.host_name as "enrolledName", t.closed_at is not null as "isTokenClosed",
        (select coalesce(jsonb_agg(jsonb_build_object('uid', m.uid, 'role', m.role, 'admittedMs', ${msOf("m.admitted_at")},
             'reported', (select jsonb_build_object('hostName', a.host_name, 'isConnected', a.connected)
               from agents a where a.uid = m.uid))), '[]')
           from host_agents m where m.host = h.host) as agents
       from host_credentials h join enrollment_tokens t on t.id = h.token_id
      where h.host = any($1::uuid[]) order by h.host, h.created_at desc`,
    [hosts],
  );
  return new Map(rows.map(({ host, ...facts }) => [host, facts]));
}

/** False if the agent is refused. The host is locked, so that two replicas cannot admit one agent each. */
export const admitHostAgent = (pool: Pool, host: string, applicant: Applicant, now: Date): Promise<boolean> =>
  transaction(pool, async (tx) => {
    await lockHost(tx, host);
    const facts = (await readEnrolledHosts(tx, [host])).get(host);
    if (facts === undefined) return false;
    const decision = decideHostAgent(facts, applicant, now.getTime());
    if (decision.do !== "add") return decision.do === "keep";
    await tx.query("delete from host_agents where host = $1 and uid in ($2, $3)", [
      host,
      applicant.uid,
      decision.replaces ?? null,
    ]);
    await tx.query("insert into host_agents (host, uid, role, admitted_at) values ($1, $2, $3, $4)", [
      host,
      applicant.uid,
      decision.role,
      now,
    ]);
    // The replaced agent may have returned since its row was written. That closes its connection.
    if (decision.replaces !== undefined) await notify(tx, CHANNELS.connections, `deleted ${decision.replaces}`);
    return true;
  });
