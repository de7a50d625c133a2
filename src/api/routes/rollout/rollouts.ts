/** Rollouts: list, read with waves and controls, targets, and the controls themselves. */
import { randomUUID } from "node:crypto";
import type { FastifyRequest } from "fastify";
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { z } from "zod";
import { failure } from "../../../domain/errors.ts";
import type { SignInRules } from "../../../domain/users/evaluate-sign-in.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import { uid } from "../../../domain/api-schemas/common.ts";
import * as schemas from "../../../domain/api-schemas/rollout.ts";
import type { SignIn } from "../../../domain/rollout/check-control.ts";
import type { Pool } from "../../../store/database.ts";
import { getRollout, listRollouts, listTargets, type RolloutDetail } from "../../../store/rollout/rollouts.ts";
import { readTargetOffers } from "../../../store/views/target-offers.ts";
import { showSiblings } from "../../views/show-siblings.ts";
import { principalOf, type Principal } from "../../auth/auth.ts";
import { readCursor, writeCursor } from "../../http/cursor.ts";
import type { RolloutControls } from "../../temporal/rollout-controls.ts";
import { linksFor, showDetail, showSummaries, type TemporalLinks } from "../../views/show-rollout.ts";
import { readExplainedRollout, showTarget, showTargetDetail, withAdmissions } from "../../views/show-target.ts";
import { visibleFleets } from "../../auth/authorize.ts";
import { consentAsAdmin, type Rules } from "./rollback-destinations.ts";
import { mayRepeatRollback } from "../../../store/rollback/failed-returns.ts";
import { serviceName } from "../../../domain/data-flow/services/counts.ts";

export type RolloutRouteDeps = Rules & {
  pool: Pool;
  controls: RolloutControls;
  temporalLinks: TemporalLinks;
  now: () => Date;
  identity?: { rules: SignInRules } | undefined;
};
const tags = ["rollouts"];
const place = z.object({ createdUs: z.string().regex(/^\d{1,17}$/), fleet: z.string(), n: z.int().max(2_147_483_647) });
const KEY = z.string().min(1).max(200);

/**
 * Only an OIDC session proves who the user is. An API token, or a session opened with one, does not, because an admin
 * can name any owner.
 */
const signInOf = ({ session }: Principal, { identity }: RolloutRouteDeps): SignIn => ({
  isOidc: session?.via === "oidc",
  account: session?.account ?? undefined,
  isOidcRequired: identity?.rules.requiredForTwoPerson === true,
});

export const rolloutRoutes =
  (deps: RolloutRouteDeps): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "GET",
      url: "/rollouts",
      schema: {
        tags,
        summary: "List rollouts, newest first",
        querystring: schemas.rolloutQuery,
        response: { ...problems, 200: schemas.rolloutPage },
      },
      handler: async (request) => {
        const { fleet, state, kind, limit, cursor } = request.query;
        const after = cursor === undefined ? undefined : readCursor(cursor, place);
        const visible = visibleFleets(request);
        const rows = await listRollouts(deps.pool, { visible, fleet, states: state, kind, after, limit: limit + 1 });
        const items = rows.slice(0, limit);
        const last = items.at(-1);
        return {
          items: await showSummaries(items, shownFor(deps, request)),
          next: rows.length > limit && last !== undefined ? writeCursor(last.place) : null,
        };
      },
    });
    app.route({
      method: "GET",
      url: "/rollouts/:fleet/:n",
      schema: {
        tags,
        summary: "Get a rollout with its waves and controls",
        params: schemas.rolloutParams,
        response: { ...problems, 200: schemas.rolloutDetail },
      },
      handler: async (request) => {
        const it = await must(deps.pool, request.params);
        const who = principalOf(request);
        return showDetail(it, { ...shownFor(deps, request), principal: who.name, signIn: signInOf(who, deps) });
      },
    });
    targetsRoute(app, deps);
    targetRoute(app, deps);
    controlRoute(app, deps);
  };

type App = Parameters<FastifyPluginAsyncZod>[0];

const targetsRoute = (app: App, deps: RolloutRouteDeps): unknown =>
  app.route({
    method: "GET",
    url: "/rollouts/:fleet/:n/targets",
    schema: {
      tags,
      summary: "List a rollout's targets in plan order",
      params: schemas.rolloutParams,
      querystring: schemas.targetQuery,
      response: { ...problems, 200: schemas.targetPage },
    },
    handler: async (request) => {
      const { fleet, n } = request.params;
      const found = await must(deps.pool, request.params);
      const rollout = await readExplainedRollout(deps.pool, found, deps.now());
      const { cursor, limit, ...filter } = request.query;
      const afterOrd = cursor === undefined ? undefined : Number(cursor);
      const rows = await listTargets(deps.pool, fleet, n, { ...filter, limit, afterOrd });
      const last = rows.at(-1);
      const items = (await withAdmissions(deps.pool, found, rows, deps.now())).map((row) =>
        showTarget(row, rollout, deps.now()),
      );
      return { items, next: rows.length === limit && last ? String(last.ord) : null };
    },
  });

const targetRoute = (app: App, deps: RolloutRouteDeps): unknown =>
  app.route({
    method: "GET",
    url: "/rollouts/:fleet/:n/targets/:host",
    schema: {
      tags,
      summary: "Get a rollout target",
      description: "Explains the target's phase and next step, and lists all of its attempts and offers.",
      params: schemas.targetParams,
      response: { ...problems, 200: schemas.targetDetail },
    },
    handler: async (request) => {
      const { fleet, n, host } = request.params;
      const row = await must(deps.pool, request.params);
      const rollout = await readExplainedRollout(deps.pool, row, deps.now());
      const which = uid.safeParse(host).success ? { host } : { hostName: host };
      const [found, other] = await listTargets(deps.pool, fleet, n, { ...which, limit: 2 });
      if (found === undefined) throw failure("not_found", { what: `target ${host} of rollout ${fleet}/${n}` });
      if (other !== undefined)
        throw failure("invalid_request", {
          message: `${host} matches more than one target; use a UID, such as ${found.host} or ${other.host}`,
        });
      const offers = await readTargetOffers(deps.pool, fleet, n, found.host);
      const [shown = found] = await withAdmissions(deps.pool, row, [found], deps.now());
      return showTargetDetail(shown, offers, rollout, deps.now());
    },
  });

const controlRoute = (app: App, deps: RolloutRouteDeps): unknown =>
  app.route({
    method: "POST",
    url: "/rollouts/:fleet/:n/:control",
    config: { idempotency: "own" },
    schema: {
      tags,
      summary: "Approve, pause, resume, retry, roll back, abort or promote a rollout, or skip its windows",
      description:
        "Responds after the workflow accepts the control, or rejects it (409 with the reason). If no worker " +
        "is available, pause, abort and rollback return 202 and new offers are already stopped; other controls return " +
        "503 `control_unanswered`, or 202 with `waiting`. It is safe to retry with the same Idempotency-Key.",
      params: schemas.rolloutParams.extend({ control: z.enum(schemas.CONTROL_NAMES) }),
      headers: z.object({ "idempotency-key": KEY.optional() }),
      body: schemas.controlBody,
      response: { ...problems, 200: schemas.controlAnswer, 202: schemas.controlAnswer },
    },
    handler: async (request, reply) => {
      const { fleet, n, control } = request.params;
      request.subject = { fleet, n };
      const key = request.headers["idempotency-key"] ?? randomUUID();
      const { reason, wave, reapply, acceptLoss } = request.body ?? {};
      const input = { reason, wave, reapply, acceptLoss: acceptLoss?.map(serviceName), sentMs: request.kept?.sentMs };
      const who = principalOf(request);
      const isRollback =
        control === "rollback" || (control === "retry" && (await mayRepeatRollback(deps.pool, { fleet, n })));
      if (isRollback) await consentAsAdmin(request, deps, { fleet, n });
      const result = await deps.controls.control(fleet, n, control, input, who.name, key, signInOf(who, deps));
      const siblings = control === "rollback" ? await showSiblings(request, deps.pool, { fleet, n }) : {};
      return reply.code(result.status).send({ ...result.answer, ...siblings });
    },
  });

async function must(pool: Pool, { fleet, n }: { fleet: string; n: number }): Promise<RolloutDetail> {
  const found = await getRollout(pool, fleet, n);
  if (found === undefined) throw failure("not_found", { what: `rollout ${fleet}/${n}` });
  return found;
}

const shownFor = ({ pool, temporalLinks, now }: RolloutRouteDeps, request: FastifyRequest) => ({
  pool,
  temporalLinks: linksFor(temporalLinks, principalOf(request)),
  now: now(),
});
