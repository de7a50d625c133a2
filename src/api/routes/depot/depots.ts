/** Depots: list, add, drain, remove and explain. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { z } from "zod";
import { explainNode } from "../../../domain/depot/explain-node.ts";
import { failure } from "../../../domain/errors.ts";
import * as schemas from "../../../domain/api-schemas/depot.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import { appendAudit } from "../../../store/auth/audit.ts";
import { transaction } from "../../../store/database.ts";
import {
  costOfLeaving,
  drainDepot,
  lockDepot,
  removeDepot,
  undrainDepot,
  type Cost,
} from "../../../store/depot/depot-lifecycle.ts";
import { missingOn, runningTransfers, stocks } from "../../../store/depot/depot-view.ts";
import { depotById, listDepots, listExecutions, readWantedSet, registerDepot } from "../../../store/depot/depots.ts";
import { noteWords } from "../../../store/depot/replication-history.ts";
import { depotProblem } from "../../../domain/config/plaintext.ts";
import { principalOf, type Principal } from "../../auth/auth.ts";
import { isAnswering, leastFree, showDepot, showRunning } from "../../views/show-depot.ts";
import type { ArtifactRouteDeps } from "../artifact/artifact-deps.ts";

const tags = ["artifacts"];
const EXECUTIONS_SHOWN = 20;
const MISSING_SHOWN = 100;
const params = z.object({ nodeId: z.string().max(63) });
type App = Parameters<FastifyPluginAsyncZod>[0];

export function depotRoutes(deps: ArtifactRouteDeps, app: App): void {
  app.route({
    method: "GET",
    url: "/depots",
    schema: {
      tags,
      summary: "List depots",
      description: "Includes reachability, stored artifacts, running transfers and recent replication runs.",
      response: { ...problems, 200: schemas.depotList },
    },
    handler: () => list(deps),
  });
  app.route({
    method: "POST",
    url: "/depots",
    config: { access: "admin" },
    schema: {
      tags,
      summary: "Register a depot or update its addresses",
      description: "A depot that was removed is registered as new.",
      body: schemas.depotBody,
      response: { ...problems, 200: schemas.depotAdded },
    },
    handler: async (request) => addDepot(deps, request.body, principalOf(request)),
  });
  app.route({
    method: "GET",
    url: "/depots/:nodeId/explain",
    schema: {
      tags,
      summary: "Explain a depot's missing copies",
      description: "Explains why copies are missing, what happens next and when, and the effect of removing the depot.",
      params,
      response: { ...problems, 200: schemas.depotExplanation },
    },
    handler: async (request) => explain(deps, request.params.nodeId),
  });
  drainRoutes(deps, app);
}

function drainRoutes(deps: ArtifactRouteDeps, app: App): void {
  for (const [action, summary] of [
    ["drain", "Drain a depot: stop new copies and remove it once its artifacts are safe elsewhere"],
    ["undrain", "Stop draining a depot"],
  ] as const)
    app.route({
      method: "POST",
      url: `/depots/:nodeId/${action}`,
      config: { access: "admin" },
      schema: { tags, summary, params, body: schemas.drainBody, response: { ...problems, 200: schemas.drainAnswer } },
      handler: async (request) =>
        drain(deps, action, request.params.nodeId, request.body?.reason ?? "", principalOf(request)),
    });
  app.route({
    method: "DELETE",
    url: "/depots/:nodeId",
    config: { access: "admin" },
    schema: {
      tags,
      summary: "Remove a depot immediately",
      description:
        "Requires a reason. Also requires `force` if the depot is unreachable, or if artifacts would be lost or under-replicated.",
      params,
      body: schemas.removeBody,
      response: { ...problems, 200: schemas.depotRemoved },
    },
    handler: async (request) => remove(deps, request.params.nodeId, request.body ?? {}, principalOf(request)),
  });
}

async function list({ pool, minCopies, now }: ArtifactRouteDeps): Promise<z.output<typeof schemas.depotList>> {
  const { generation, artifacts } = await readWantedSet(pool);
  const [depots, executions, stock, running] = await Promise.all([
    listDepots(pool),
    listExecutions(pool, EXECUTIONS_SHOWN),
    stocks(pool),
    runningTransfers(pool),
  ]);
  return {
    generation,
    wanted: artifacts.length,
    minCopies,
    items: depots.map((depot) => showDepot(depot, stock.get(depot.nodeId))),
    running: running === undefined ? null : showRunning(running, now()),
    executions: executions.map((it) => ({
      ...it,
      startedAt: it.startedAt.toISOString(),
      finishedAt: it.finishedAt?.toISOString() ?? null,
    })),
  };
}

async function addDepot(
  { pool, now, plaintextHosts = [] }: ArtifactRouteDeps,
  body: z.output<typeof schemas.depotBody>,
  principal: Principal,
) {
  const message = depotProblem(body, plaintextHosts);
  if (message !== undefined) throw failure("invalid_request", { message });
  const changed = await transaction(pool, async (tx) => {
    if (!(await registerDepot(tx, body))) return false;
    const entry = { principal: principal.name, action: "depot.add", object: body.nodeId, outcome: "accepted" } as const;
    await appendAudit(tx, { ...entry, detail: { ...body } }, now());
    return true;
  });
  return { nodeId: body.nodeId, changed };
}

const unknown = (nodeId: string) => failure("not_found", { what: `depot ${nodeId}` });

async function drain(
  { pool, now, wakeReplication }: ArtifactRouteDeps,
  action: "drain" | "undrain",
  nodeId: string,
  reason: string,
  principal: Principal,
): Promise<z.output<typeof schemas.drainAnswer>> {
  const change = action === "drain" ? drainDepot : undrainDepot;
  const done = await transaction(pool, (tx) => change(tx, nodeId, { by: principal.name, reason }, now()));
  if (done === "unknown") throw unknown(nodeId);
  if (done === "last")
    throw failure("control_conflict", {
      control: "drain",
      because: "no other active depot is reachable; add one first",
    });
  const awake = await wakeReplication(`${action} of ${nodeId}`).then(
    () => true,
    () => false, // the workflow's watchdog starts replication later anyway
  );
  const when = awake
    ? "replication starts now"
    : "replication starts within minutes after Temporal and a worker are available";
  const note =
    action === "drain"
      ? `the depot keeps serving downloads and is removed once its artifacts are safe elsewhere; ${when}`
      : `the depot accepts copies again; ${when}`;
  return { nodeId, state: action === "drain" ? "draining" : "active", changed: done === "changed", note };
}

async function remove(
  { pool, now, minCopies }: ArtifactRouteDeps,
  nodeId: string,
  { reason = "", force = false }: { reason?: string | undefined; force?: boolean | undefined },
  principal: Principal,
): Promise<z.output<typeof schemas.depotRemoved>> {
  if (reason === "") throw failure("reason_required", { action: "removing a depot" });
  return transaction(pool, async (tx) => {
    if ((await lockDepot(tx, nodeId)) === undefined) throw unknown(nodeId);
    const cost = await costOfLeaving(tx, nodeId, minCopies);
    if (cost === undefined) throw unknown(nodeId);
    const { lost, rare } = namesOf(cost);
    const because = objection(cost, lost, rare);
    if (because !== undefined && !force) throw failure("depot_removal_unsafe", { node: nodeId, because });
    const detail = { force, lost: lost.slice(0, NAMED), rare: rare.length };
    await removeDepot(tx, nodeId, { by: principal.name, reason }, detail, now());
    await noteWords(tx, minCopies, now());
    return { nodeId, lost, rare };
  });
}
const NAMED = 20;

const namesOf = ({ lost, rare, names }: Cost) => ({
  lost: lost.flatMap((sha256) => names.get(sha256) ?? [sha256]).toSorted(),
  rare: rare.flatMap((sha256) => names.get(sha256) ?? [sha256]).toSorted(),
});

/** Why the depot cannot be removed safely. */
function objection({ answers, safe }: Cost, lost: readonly string[], rare: readonly string[]): string | undefined {
  if (answers && safe) return undefined;
  const parts = [
    ...(answers ? [] : ["it is unreachable and may come back"]),
    ...(lost.length > 0 ? [`it has the only known copy of ${shortList(lost)}`] : []),
    ...(rare.length > 0 ? [`too few other depots have ${shortList(rare)}`] : []),
  ];
  return parts.join("; ");
}
const shortList = (names: readonly string[]): string =>
  names.length > 3 ? `${names.slice(0, 3).join(", ")} and ${names.length - 3} more` : names.join(", ");

async function explain({ pool, minCopies }: ArtifactRouteDeps, nodeId: string) {
  const [depot, { lacks, missing }, [newest], cost] = await Promise.all([
    depotById(pool, nodeId),
    missingOn(pool, nodeId, MISSING_SHOWN),
    listExecutions(pool, 1),
    costOfLeaving(pool, nodeId, minCopies),
  ]);
  if (depot === undefined || cost === undefined) throw unknown(nodeId);
  const execution =
    newest === undefined
      ? null
      : { running: newest.state === "running", endedAtMs: newest.finishedAt?.getTime() ?? null };
  const facts = {
    ...depot,
    answering: isAnswering(depot),
    answeredAtMs: depot.answeredAt?.getTime() ?? null,
    unansweredSinceMs: depot.unansweredSince?.getTime() ?? null,
    freeBytes: leastFree(depot),
    lacks,
    missing,
    execution,
  };
  const { says, copies } = explainNode(facts, (ms) => new Date(ms).toISOString());
  return {
    nodeId,
    says,
    lacks,
    copies: copies.map(({ names, ...copy }) => ({ ...copy, artifacts: [...names] })),
    removal: { safe: cost.answers && cost.safe, ...namesOf(cost) },
  };
}
