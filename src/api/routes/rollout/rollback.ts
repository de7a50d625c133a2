/** The rollback of a fleet, and the previews of rollbacks. */
import { randomUUID } from "node:crypto";
import type { FastifyRequest } from "fastify";
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { z } from "zod";
import { failure } from "../../../domain/errors.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import { rolloutParams } from "../../../domain/api-schemas/rollout.ts";
import { checkControl } from "../../../domain/rollout/check-control.ts";
import type { RollbackChoice } from "../../../domain/rollout/choose-rollback.ts";
import { groupReturns, type HostReturn } from "../../../domain/rollout/plan-rollback.ts";
import { audit } from "../../../store/auth/audit.ts";
import { indexTransaction, type Pool } from "../../../store/database.ts";
import { chooseRollback, recallRollback } from "../../../store/rollback/choose-rollback.ts";
import { readReturns } from "../../../store/rollback/read-returns.ts";
import { getRollout, readFleet } from "../../../store/rollout/rollouts.ts";
import type { RolloutName } from "../../../store/rollout/rollout-name.ts";
import { principalOf } from "../../auth/auth.ts";
import { showSiblings } from "../../views/show-siblings.ts";
import type { RolloutRouteDeps } from "./rollouts.ts";
import * as schemas from "../../../domain/api-schemas/rollback.ts";
import { readRollback } from "../../../store/rollback/read-rollback.ts";
import { refusedReturns } from "../../../store/rollback/refused-returns.ts";
import { strandingReturns } from "../../../store/rollback/stranding-returns.ts";
import { consentAsAdmin, isAdmin } from "./rollback-destinations.ts";

type Preview = z.output<typeof schemas.rollbackPreview>;
const tags = ["rollouts"];
const previewed = { ...problems, 200: schemas.rollbackPreview };

export const rollbackRoutes =
  (deps: RolloutRouteDeps): FastifyPluginAsyncZod =>
  async (app) => {
    const { pool } = deps;
    app.route({
      method: "GET",
      url: "/rollouts/:fleet/:n/rollback",
      schema: { tags, summary: "Preview the rollback of a rollout", params: rolloutParams, response: previewed },
      handler: async (request) => preview(request, deps, request.params, false),
    });
    app.route({
      method: "GET",
      url: "/fleets/:name/rollback",
      schema: {
        tags,
        summary: "Preview the rollback of a fleet",
        params: schemas.rollbackParams,
        querystring: schemas.rollbackQuery,
        response: previewed,
      },
      handler: async (request) => {
        const { to } = request.query;
        const choice = await choose(pool, request.params.name, to);
        return "because" in choice
          ? refusal(null, choice.because)
          : preview(request, deps, choice.rollout, to !== undefined);
      },
    });
    app.route({
      method: "POST",
      url: "/fleets/:name/rollback",
      config: { idempotency: "own" },
      schema: {
        tags,
        summary: "Roll back a fleet",
        description:
          "Offers of the change have stopped when it responds. Without Temporal or a worker it returns 202, and hosts return later.",
        params: schemas.rollbackParams,
        headers: z.object({ "idempotency-key": z.string().min(1).max(200).optional() }),
        body: schemas.rollbackBody,
        response: { ...problems, 200: schemas.rollbackAnswer, 202: schemas.rollbackAnswer },
      },
      handler: async (request, reply) => {
        const { body, params, headers } = request;
        const caller = { principal: principalOf(request).name, key: headers["idempotency-key"] ?? randomUUID() };
        const { fleet, n } = await mustChoose(deps, params.name, body, caller);
        request.subject = { fleet, n };
        await consentAsAdmin(request, deps, { fleet, n });
        const input = { reason: body.reason, isWhole: body.to !== undefined, sentMs: request.kept?.sentMs };
        const { principal, key } = caller;
        const { status, answer } = await deps.controls.control(fleet, n, "rollback", input, principal, key);
        const siblings = await showSiblings(request, pool, { fleet, n });
        return reply.code(status).send({ ...answer, ...siblings, rollout: `${fleet}/${n}` });
      },
    });
  };

async function choose(pool: Pool, fleet: string, to: number | undefined): Promise<RollbackChoice> {
  const { seenCommit, nextN } = await readFleet(pool, fleet);
  if (seenCommit === null && nextN === 1) throw failure("not_found", { what: `fleet ${fleet}` });
  return chooseRollback(pool, fleet, to);
}

async function mustChoose(
  { pool, now }: RolloutRouteDeps,
  fleet: string,
  { to, rollout }: z.output<typeof schemas.rollbackBody>,
  { principal, key }: { principal: string; key: string },
): Promise<RolloutName> {
  const earlier = await recallRollback(pool, fleet, principal, key);
  if (earlier !== undefined) return earlier;
  const choice = await choose(pool, fleet, to);
  if ("rollout" in choice && (rollout === undefined || rollout === nameOf(choice.rollout))) return choice.rollout;
  const because =
    "because" in choice
      ? choice.because
      : `the rollback would now undo ${nameOf(choice.rollout)}, not ${rollout ?? ""}`;
  const entry = { principal, action: "rollout.rollback", object: `fleet/${fleet}`, detail: { because } };
  await audit(pool, { ...entry, outcome: "refused", code: "control_conflict" }, now());
  throw failure("control_conflict", { control: "rollback", because });
}

const nameOf = ({ fleet, n }: RolloutName): string => `${fleet}/${n}`;
const refusal = (rollout: string | null, reason: string): Preview => ({
  rollout,
  allowed: false,
  reason,
  commit: null,
  undoes: [],
  returning: 0,
  cannotReturn: 0,
  groups: [],
});

async function preview(
  request: FastifyRequest,
  deps: RolloutRouteDeps,
  name: RolloutName,
  isWhole: boolean,
): Promise<Preview> {
  const [own, siblings] = await Promise.all([
    readPreview(deps, name, isWhole, isAdmin(request)),
    showSiblings(request, deps.pool, name),
  ]);
  return { ...own, ...siblings };
}

function readPreview(
  deps: RolloutRouteDeps,
  name: RolloutName,
  isWhole: boolean,
  mayOverrule: boolean,
): Promise<Preview> {
  return indexTransaction(deps.pool, async (tx) => {
    const row = await getRollout(tx, name.fleet, name.n);
    if (row === undefined) throw failure("not_found", { what: `rollout ${nameOf(name)}` });
    const verdict = checkControl(row.control, { control: "rollback", principal: "", via: "api", isWhole });
    if (verdict.do !== "apply")
      return refusal(nameOf(name), verdict.do === "refuse" ? verdict.because : verdict.message);
    const { scope, plan } = await readRollback(tx, row);
    const found = await readReturns(tx, row, scope);
    const [{ returns }, refused] = [found, await refusedReturns(tx, deps, name.fleet, found)];
    const stranding = await strandingReturns(tx, found);
    const returned = new Set(scope.later.filter(({ state }) => state === "rolled_back").map(nameOf));
    const cannotReturn = returns.filter(
      ({ uid, obstacle }) => obstacle !== null || (refused.has(uid) && !mayOverrule),
    ).length;
    return {
      rollout: nameOf(name),
      allowed: true,
      reason: null,
      commit: scope.baseline?.commit ?? null,
      undoes: [...new Set([...plan.undo, ...plan.abort].map(nameOf))].filter((it) => !returned.has(it)),
      returning: returns.length - cannotReturn,
      cannotReturn,
      groups: [...Map.groupBy(returns, ({ uid }) => refused.get(uid))]
        .toSorted(([a], [b]) => Number(a === undefined) - Number(b === undefined))
        .flatMap(([because, same]) =>
          groupsOf(same, stranding).map((it) => (because === undefined ? it : withRefusal(it, because, mayOverrule))),
        ),
    };
  });
}

type Group = Preview["groups"][number];

const groupsOf = (returns: readonly HostReturn[], warnings: ReadonlyMap<string, string>): Group[] =>
  [...Map.groupBy(returns, ({ uid }) => warnings.get(uid))].flatMap(([warning, same]) =>
    groupReturns(same).map((it) =>
      warning === undefined ? it : { ...it, message: `${it.message} Warning: ${warning}.` },
    ),
  );

const withRefusal = (group: Group, because: string, mayOverrule: boolean): Group =>
  mayOverrule
    ? { ...group, needsAdmin: true, message: `${group.message} Warning: ${because}. As an admin, you overrule that.` }
    : {
        ...group,
        needsAdmin: true,
        restoresConfig: false,
        toVersion: group.fromVersion,
        message: `These hosts keep the change unless an admin rolls them back: ${because}.`,
      };
