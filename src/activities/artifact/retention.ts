/** Retention: removes unused releases from the depots, a few at a time. */
import type { Logger } from "pino";
import { chooseExpired } from "../../domain/artifact/retention.ts";
import { transaction, type Pool } from "../../store/database.ts";
import { readGeneration } from "../../store/depot/depots.ts";
import { keptReleases, noteNeeds, removeExpired } from "../../store/artifact/retention.ts";
import { withActivityFailures } from "./artifact-failure.ts";

export type RetentionDeps = {
  pool: Pool;
  now: () => Date;
  keepForMs: number;
  log: Pick<Logger, "info" | "error">;
};
export type RetentionActivities = ReturnType<typeof createRetentionActivities>;
export type RetentionRun = {
  /** The removed releases, each as `DISTRIBUTION VERSION`. */
  deleted: string[];
  kept: number;
  /** True if more releases have expired or the artifact set changed during the run. The next run then starts soon. */
  more: boolean;
};

/** The removal limit per run, which bounds the damage of a mistake. */
const AT_ONCE = 5;

export function createRetentionActivities(deps: RetentionDeps) {
  return withActivityFailures(
    {
      /** One idempotent run: records since when each release is unused, and removes the expired ones. */
      applyRetention: () => applyRetention(deps),
    },
    deps.log,
  );
}

async function applyRetention({ pool, now, keepForMs, log }: RetentionDeps): Promise<RetentionRun> {
  let { generation } = await readGeneration(pool);
  const facts = await noteNeeds(pool, await keptReleases(pool), now());
  const { chosen, more } = chooseExpired(facts, now().getTime(), { keepForMs, atOnce: AT_ONCE });
  const run: RetentionRun = { deleted: [], kept: facts.length, more };
  for (const { distribution, version } of chosen) {
    const release = { distribution, version };
    const removal = await transaction(pool, (tx) => removeExpired(tx, release, { generation, keepForMs, now: now() }));
    if (removal === "deleted") {
      log.info({ ...release, generation }, "release is no longer needed; removing it from depots");
      run.deleted.push(`${distribution} ${version}`);
      run.kept -= 1;
      generation += 1;
    }
    // the set changed concurrently; the next run rereads it
    if (removal === "moved") return { ...run, more: true };
  }
  return run;
}
