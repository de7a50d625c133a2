/** What a rollout changes: its commit, versions and configurations. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { resolveDistribution, type DistributionSettings } from "../../../domain/artifact/distribution.ts";
import { releaseNotesUrl } from "../../../domain/changes/release-notes.ts";
import { failure } from "../../../domain/errors.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import { rolloutParams } from "../../../domain/api-schemas/rollout.ts";
import { rolloutChanges, type RolloutChanges } from "../../../domain/api-schemas/rollout-pages.ts";
import { compareVersions, normalizeVersion } from "../../../domain/updater/version.ts";
import type { Pool } from "../../../store/database.ts";
import { readRollout, type RolloutRow } from "../../../store/rollout/rollouts.ts";
import { readVersionChanges } from "../../../store/views/rollout-changes.ts";
import { readOrigin } from "../../../store/views/rollout-origin.ts";
import { createConfigComparer } from "../../views/compare-configs.ts";

type Deps = { pool: Pool; settings: { artifacts?: DistributionSettings } };

const MAX_VERSIONS = 10;

export const rolloutChangeRoutes =
  (deps: Deps): FastifyPluginAsyncZod =>
  async (app) => {
    const compareConfigs = createConfigComparer(deps.pool);
    app.route({
      method: "GET",
      url: "/rollouts/:fleet/:n/changes",
      schema: {
        tags: ["rollouts"],
        summary: "Get what a rollout changes",
        description:
          "The commit, the version changes, and the configuration diffs grouped by distinct change. Secrets are " +
          "masked. The counts cover all planned hosts, updated or not. A rollback reverses the change: the `from` " +
          "side of each host that it returns becomes the rollback target. Large rollouts are compared in steps, so " +
          "repeat the request while `configuration.pending` is above 0.",
        params: rolloutParams,
        response: { ...problems, 200: rolloutChanges },
      },
      handler: async ({ params: { fleet, n } }): Promise<RolloutChanges> => {
        const rollout = await readRollout(deps.pool, fleet, n);
        if (rollout === undefined) throw failure("not_found", { what: `rollout ${fleet}/${n}` });
        const [origin, version, configuration] = await Promise.all([
          readOrigin(deps.pool, rollout.commit),
          showVersions(deps, rollout),
          compareConfigs({ fleet, n }),
        ]);
        const { commit, distribution, isRevert } = rollout;
        return { commit, origin, distribution, isRevert, version, configuration };
      },
    });
  };

async function showVersions({ pool, settings }: Deps, rollout: RolloutRow): Promise<RolloutChanges["version"]> {
  const { hosts, items } = await readVersionChanges(pool, rollout, MAX_VERSIONS);
  const distribution =
    settings.artifacts === undefined || rollout.distribution === null
      ? undefined
      : resolveDistribution(settings.artifacts, rollout.distribution);
  const changes = items.map(({ isVerified, ...change }) => ({
    ...change,
    isDowngrade: isDowngrade(change.from, change.to),
    // A verified archive proves that the release exists.
    releaseNotesUrl: isVerified && distribution !== undefined ? releaseNotesUrl(distribution, change.to) : null,
  }));
  return { hosts, changes, other: hosts - changes.reduce((sum, change) => sum + change.hosts, 0) };
}

/** A host may report any text as its version. */
function isDowngrade(from: string | null, to: string): boolean {
  const [before, after] = [normalizeVersion(from ?? ""), normalizeVersion(to)];
  return before !== undefined && after !== undefined && compareVersions(after, before) < 0;
}
