/** Marks all hosts as running their desired configuration, so that a rollout does not treat them as new hosts. */
import { renderAll } from "../../../src/activities/plan/plan-render.ts";
import { assignAgents } from "../../../src/domain/fleet/assign.ts";
import type { GitObject } from "../../../src/domain/gitops/kinds.ts";
import type { Pool } from "../../../src/store/database.ts";
import { putConfigs, readPlanAgents } from "../../../src/store/fleet/desired-state.ts";

export async function configureHosts(pool: Pool, objects: GitObject[]): Promise<void> {
  const agents = await readPlanAgents(pool);
  const assigned = assignAgents({ objects }, agents);
  const { work, configs } = await renderAll({ objects }, new Map(), agents, assigned, () => undefined);
  await putConfigs(pool, configs);
  for (const { agent, want } of work.flatMap(({ hosts }) => hosts))
    await pool.query(
      "update agents set remote_config_hash = decode($2, 'hex'), remote_config_status = 1 where uid = $1",
      [agent.uid, want.config],
    );
}
