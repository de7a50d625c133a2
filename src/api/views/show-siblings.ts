/**
 * Lists, for a rollback's preview or response, the other fleets of the same commit. The rollback does not change them.
 */
import type { FastifyRequest } from "fastify";
import { isWithin } from "../../domain/fleet/fleet-patterns.ts";
import type { SiblingFleet } from "../../domain/api-schemas/commit.ts";
import { readSiblingRollouts, readSiblings } from "../../store/commit/siblings.ts";
import type { Pool } from "../../store/database.ts";
import type { RolloutName } from "../../store/rollout/rollout-name.ts";
import { visibleFleets } from "../auth/authorize.ts";
import { within } from "../http/timeout.ts";

/** Kept short: myrctl reads the preview first, so a slow query would delay the rollback. */
const LIMIT_MS = 3_000;

/** Never fails, because a rollback that took effect must not look as if it had not. */
export async function showSiblings(
  request: FastifyRequest,
  pool: Pool,
  rollout: RolloutName,
): Promise<{ siblings?: SiblingFleet[] }> {
  try {
    const all = await within(LIMIT_MS, readSiblings(pool, rollout)).catch(() => readSiblingRollouts(pool, rollout));
    const siblings = all.filter(({ fleet }) => isWithin(visibleFleets(request), fleet));
    return siblings.length === 0 ? {} : { siblings };
  } catch (error) {
    request.log.warn({ err: error }, "the other fleets of the rollout's commit could not be read");
    return {};
  }
}
