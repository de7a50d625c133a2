/** The addresses under which agents last reached the server. */
import type pg from "pg";
import type { AgentAddress } from "../../domain/agents/server-urls.ts";
import { BRAND } from "../../domain/brand.ts";
import type { Db } from "../database.ts";

export async function readAgentAddresses(db: Db | pg.Client): Promise<AgentAddress[]> {
  const { rows } = await db.query<AgentAddress>(
    `select coalesce(nullif(host_name, ''), uid::text) as "hostName", connected, server_address as address,
       attributes->>$1::text as endpoint from agents`,
    [BRAND.attributes.serverEndpoint],
  );
  return rows;
}
