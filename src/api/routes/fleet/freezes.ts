/** Freezes: list, set, lift. These routes need only the database, so they work while Temporal is down. */
import type { FastifyBaseLogger } from "fastify";
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import type { z } from "zod";
import { failure } from "../../../domain/errors.ts";
import * as schemas from "../../../domain/api-schemas/freeze.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import { isActive } from "../../../domain/rollout/freeze.ts";
import { transaction, type Db, type Pool } from "../../../store/database.ts";
import { liftFreezes, lockAppliedFleet, setFreeze, readCarried } from "../../../store/freeze/freeze-changes.ts";
import { readFreezes } from "../../../store/freeze/freezes.ts";
import { openRolloutsOf, refreshRollout } from "../../../store/freeze/frozen-rollouts.ts";
import { principalOf } from "../../auth/auth.ts";
import { showFreeze, showFreezes } from "../../views/show-freezes.ts";
import { within } from "../../http/timeout.ts";
import { visibleFleets } from "../../auth/authorize.ts";
import { isWithin } from "../../../domain/fleet/fleet-patterns.ts";

type Deps = { pool: Pool; now: () => Date };
const tags = ["rollouts"];

export const freezeRoutes =
  (deps: Deps): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "GET",
      url: "/freezes",
      schema: {
        tags,
        summary: "List active and scheduled freezes",
        response: { ...problems, 200: schemas.freezeList },
      },
      handler: async (request) => {
        const visible = visibleFleets(request);
        const at = deps.now();
        const all = await readFreezes(deps.pool, at);
        const shown = all.filter(({ fleet }) => fleet === null || isWithin(visible, fleet));
        return { items: showFreezes(shown, at) };
      },
    });
    app.route({
      method: "POST",
      url: "/freezes",
      schema: {
        tags,
        summary: "Freeze one fleet or all fleets",
        description:
          "No new update starts after the response. Updates in progress finish. Rollbacks, reverts and the first configuration of a host without traffic are still sent.",
        body: schemas.freezeBody,
        response: { ...problems, 200: schemas.freezeSet },
      },
      handler: async (request) => {
        const answer = await freeze(deps, request.body, principalOf(request).name);
        await refreshRollouts(deps, request.body.fleet ?? null, request.log, REFRESH_MS.freeze);
        return answer;
      },
    });
    app.route({
      method: "POST",
      url: "/freezes/lift",
      schema: {
        tags,
        summary: "Lift the freezes of one fleet, or the freezes of all fleets",
        description:
          "Freezes with a different scope and freezes scheduled by a policy stay active. The response lists them.",
        body: schemas.liftBody,
        response: { ...problems, 200: schemas.freezesLifted },
      },
      handler: async (request) => {
        const answer = await lift(deps, request.body, principalOf(request).name);
        if (answer.changed) await refreshRollouts(deps, request.body.fleet ?? null, request.log, REFRESH_MS.lift);
        return answer;
      },
    });
  };

async function freeze(
  { pool, now }: Deps,
  body: z.output<typeof schemas.freezeBody>,
  by: string,
): Promise<z.output<typeof schemas.freezeSet>> {
  const at = now();
  const fleet = body.fleet ?? null;
  const until = body.until === undefined ? null : new Date(body.until);
  if (until !== null && until <= at)
    throw failure("invalid_request", { message: `until ${body.until} is in the past, so nothing was frozen` });
  const set = await transaction(pool, async (tx) => {
    await requireFleet(tx, fleet);
    return setFreeze(tx, { fleet, by, reason: body.reason, until }, at);
  });
  return { changed: set.changed, freeze: showFreeze(set.freeze, at) };
}

async function lift(
  { pool, now }: Deps,
  body: z.output<typeof schemas.liftBody>,
  by: string,
): Promise<z.output<typeof schemas.freezesLifted>> {
  const at = now();
  const fleet = body.fleet ?? null;
  return transaction(pool, async (tx) => {
    const before = await readFreezes(tx, at, fleet === null ? undefined : [fleet]);
    // The freeze of a fleet that has left Git can still be lifted.
    if (!before.some((it) => it.fleet === fleet)) await requireFleet(tx, fleet);
    const lifted = await liftFreezes(tx, { fleet, by, reason: body.reason ?? "" }, at);
    const remaining = before.filter((it) => isActive(it, at.getTime()) && !lifted.some(({ id }) => id === it.id));
    return {
      changed: lifted.length > 0,
      lifted: lifted.map((it) => ({ ...showFreeze(it, at), active: false })),
      remaining: showFreezes([...remaining, ...(await readCarried(tx, lifted, at))], at),
    };
  });
}

/** Rejects an unknown fleet, so that a freeze with a misspelled name does not appear to have worked. */
async function requireFleet(tx: Db, fleet: string | null): Promise<void> {
  if (fleet !== null && !(await lockAppliedFleet(tx, fleet))) throw failure("not_found", { what: `fleet ${fleet}` });
}

/** How long a response waits for the refresh, which then continues. A freeze is urgent, and many rollouts take seconds. */
const REFRESH_MS = { freeze: 250, lift: 2_000 };

/**
 * Updates the state of open rollouts after a freeze is set or lifted. A failure is only logged, because the change is
 * already in effect and a worker repeats the update.
 */
async function refreshRollouts(
  { pool, now }: Deps,
  fleet: string | null,
  log: FastifyBaseLogger,
  waitMs: number,
): Promise<void> {
  const refreshAll = async (): Promise<void> => {
    for (const rollout of await openRolloutsOf(pool, [fleet])) await refreshRollout(pool, rollout, now());
  };
  const refreshing = refreshAll().catch((error: unknown) =>
    log.warn({ err: error }, "failed to refresh some rollouts after a freeze change"),
  );
  await within(waitMs, refreshing).catch(() => undefined);
}
