/** Problems as the API shows them. */
import type { z } from "zod";
import type { openProblem } from "../../domain/api-schemas/status.ts";
import type { Problem } from "../../domain/problems/problem.ts";
import type { Pool } from "../../store/database.ts";
import { readRolloutProblems } from "../../store/problems/fleet-problems.ts";
import type { StoppedRollout } from "../../domain/problems/stopped-rollout.ts";

type Shown = z.output<typeof openProblem>;

export const showProblem = ({ sinceMs, hosts, share: _share, ...it }: Problem): Shown => ({
  ...it,
  hosts: hosts.slice(0, 3).map(({ uid, hostName }) => ({ uid, hostName })),
  since: sinceMs === null ? null : new Date(sinceMs).toISOString(),
});

export async function showProblemsOf(pool: Pool, it: StoppedRollout, now: Date): Promise<{ problems?: Shown[] }> {
  const own = await readRolloutProblems(pool, it, now);
  return own.length === 0 ? {} : { problems: own.map(showProblem) };
}
