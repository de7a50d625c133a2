/** Agents: list, read, explain, delete. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { z } from "zod";
import { isStarting, type NewCollector } from "../../../domain/first-install/starting.ts";
import { isUnconfigured } from "../../../domain/agents/unconfigured.ts";
import { HOST_PROGRAMS, versionNotice } from "../../../domain/agents/host-programs.ts";
import { maskSpec } from "../../../domain/gitops/mask-spec.ts";
import { BRAND } from "../../../domain/brand.ts";
import { silenceText } from "../../../domain/data-flow/describe/delivery.ts";
import { logAccessOf } from "../../../domain/agents/log-access.ts";
import { failure } from "../../../domain/errors.ts";
import * as schemas from "../../../domain/api-schemas/agent.ts";
import { uid } from "../../../domain/api-schemas/common.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import {
  countFacets,
  countMatching,
  listAgents,
  readAgent,
  readRelatedAgents,
  type AgentDetailView,
  type AgentView,
} from "../../../store/agent/agent-list.ts";
import { transaction, type Pool } from "../../../store/database.ts";
import { readHostAttempts, type ShownAttempt } from "../../../store/views/host-attempts.ts";
import { principalOf, type Principal } from "../../auth/auth.ts";
import { chooseBaseUrl } from "../../downloads/base-url.ts";
import { readCursor, writeCursor } from "../../http/cursor.ts";
import { deliveryUnknown, healthOf, restartsOf, stallOf, stateOf, whyNow } from "../../views/explain-agent.ts";
import { explainWhole } from "../../views/explain-host.ts";
import { showFirstInstall } from "../../views/show-first-install.ts";
import { deleteAgents } from "./delete-agents.ts";
import { visibleFleets } from "../../auth/authorize.ts";
import type { FleetLimit } from "../../../domain/fleet/fleet-patterns.ts";
import { showHostLoss } from "../../views/show-queue-loss.ts";

type AgentDeps = {
  pool: Pool;
  now: () => Date;
  settings: { server: { publicUrl: string }; artifacts?: { agentBaseUrls: readonly string[] } };
};
const params = z.object({ uid });
const tags = ["agents"];

export const agentRoutes =
  (deps: AgentDeps): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "GET",
      url: "/agents",
      schema: {
        tags,
        summary: "List agents",
        querystring: schemas.agentQuery,
        response: { ...problems, 200: schemas.agentPage },
      },
      handler: (request) => list(deps, { ...request.query, visible: visibleFleets(request) }),
    });
    app.route({
      method: "GET",
      url: "/agents/:uid",
      schema: { tags, summary: "Get an agent", params, response: { ...problems, 200: schemas.agentDetail } },
      handler: (request) => read(deps, request.params.uid, visibleFleets(request)),
    });
    app.route({
      method: "GET",
      url: "/agents/:uid/explain",
      schema: {
        tags,
        summary: "Explain an agent's state",
        description:
          "Explains why the agent is not updated or what it is waiting for, and traces what it runs back to the artifact, commit and Git object.",
        params,
        response: { ...problems, 200: schemas.explanation },
      },
      handler: async (request) => {
        const agent = await must(deps.pool, request.params.uid);
        return explainWhole(deps.pool, agent, deps.now());
      },
    });
    attemptsRoute(app, deps.pool);
    app.route({
      method: "DELETE",
      url: "/agents/:uid",
      config: { access: "admin" },
      schema: {
        tags,
        summary: "Delete an agent",
        description:
          "Frees the agent's rollout slot. Requires a reason, and `force` if the host is connected and being " +
          "updated. An agent that reconnects is registered as new.",
        params,
        body: schemas.deleteBody,
        response: { ...problems, 200: schemas.deleted },
      },
      handler: async (request) => remove(deps, request.params.uid, request.body ?? {}, principalOf(request)),
    });
  };

const attemptsRoute = (app: Parameters<FastifyPluginAsyncZod>[0], pool: Pool): unknown =>
  app.route({
    method: "GET",
    url: "/agents/:uid/attempts",
    schema: {
      tags,
      summary: "List an agent's update attempts",
      description: "Covers all rollouts and catch-ups. Open attempts come first, then the newest.",
      params,
      response: { ...problems, 200: schemas.agentAttempts },
    },
    handler: async (request) => {
      const { uid: host } = await must(pool, request.params.uid);
      return { items: (await readHostAttempts(pool, host)).map(showAttempt) };
    },
  });

async function list(
  deps: AgentDeps,
  {
    cursor,
    limit,
    facets: isCounted = false,
    ...filter
  }: z.output<typeof schemas.agentQuery> & { visible: FleetLimit },
): Promise<z.output<typeof schemas.agentPage>> {
  const [hostName, id] = cursor === undefined ? [] : readCursor(cursor, place);
  const after = hostName === undefined || id === undefined ? undefined : { hostName, uid: id };
  const [rows, matching, facets] = await Promise.all([
    listAgents(deps.pool, { ...filter, after, limit: limit + 1 }),
    countMatching(deps.pool, filter),
    isCounted ? countFacets(deps.pool, filter) : undefined,
  ]);
  const items = rows.slice(0, limit);
  const last = items.at(-1);
  return {
    items: items.map((it) => showAgent(it, deps)),
    next: rows.length > limit && last !== undefined ? writeCursor([last.hostName, last.uid]) : null,
    matching,
    ...(facets !== undefined && { facets }),
  };
}

async function read(deps: AgentDeps, id: string, visible: FleetLimit): Promise<z.output<typeof schemas.agentDetail>> {
  const agent = await must(deps.pool, id);
  const rows = await readRelatedAgents(deps.pool, agent, schemas.MAX_RELATED, visible);
  const related = rows.map((row) => ({ ...row, lastSeenAt: row.lastSeenAt.toISOString() }));
  return { ...showDetail(agent, deps), ...(await showHostLoss(deps.pool, id)), ...(related.length > 0 && { related }) };
}

async function must(pool: Pool, id: string): Promise<AgentDetailView> {
  const agent = await readAgent(pool, id);
  if (agent === undefined) throw failure("not_found", { what: `agent ${id}` });
  return agent;
}

async function remove(
  deps: AgentDeps,
  id: string,
  { reason = "", force = false }: { reason?: string | undefined; force?: boolean | undefined },
  by: Principal,
) {
  if (reason === "") throw failure("reason_required", { action: "deleting an agent" });
  return transaction(deps.pool, async (tx) => {
    const [deleted] = await deleteAgents(tx, [id], { principal: by.name, reason, force, now: deps.now() });
    if (deleted === undefined) throw failure("not_found", { what: `agent ${id}` });
    return { uid: deleted.uid, hostName: deleted.hostName };
  });
}

const place = z.tuple([z.string(), uid]);

const CONFIG_STATUS = ["unset", "applied", "applying", "failed"] as const;

function showDelivery({
  stall,
  silence,
  unresponsiveSince,
}: AgentView): Pick<z.output<typeof schemas.agent>, "notResponding" | "notDelivering" | "notReceiving" | "idle"> {
  if (unresponsiveSince !== null) return { notResponding: { since: unresponsiveSince.toISOString() } };
  if (stall !== null)
    return { notDelivering: { since: new Date(stall.sinceMs).toISOString(), message: stallOf(stall) } };
  if (silence === null) return {};
  const message = silenceText(silence);
  return silence.state === "stopped" && silence.sinceMs !== null
    ? { notReceiving: { since: new Date(silence.sinceMs).toISOString(), message } }
    : { idle: { message } };
}

const showAgent = (it: AgentView, deps: AgentDeps): z.output<typeof schemas.agent> => ({
  uid: it.uid,
  kind: it.kind,
  kindReason: it.kindReason,
  ...(it.kind === "watched" && { watched: { group: it.watchedGroup } }),
  hostName: it.hostName,
  serviceName: it.serviceName,
  version: it.version,
  os: it.os,
  arch: it.arch,
  connected: it.connected,
  firstSeenAt: it.firstSeenAt.toISOString(),
  lastSeenAt: it.lastSeenAt.toISOString(),
  healthy: it.healthy,
  healthySince: it.healthySince?.toISOString() ?? null,
  healthStatus: it.healthStatus,
  lastError: it.lastError,
  remoteConfig: showConfig(it, deps.now()),
  health: showHealth(it),
  ...showDelivery(it),
  credential: { token: it.token, hostCredentialId: it.hostCredential, refused: it.refusal },
  programs: {
    updater: it.updaterVersion,
    supervisor: it.supervisorVersion,
    notices: HOST_PROGRAMS.flatMap((program) => versionNotice(program, it[`${program}Version`]) ?? []),
  },
  collectorRestarts: showRestarts(it, deps.now()),
  updater: showUpdater(it, deps),
  fleet: it.fleet,
  fleetReason: it.fleetReason,
  ...(it.kind === "collector" && isUnconfigured(it) && { notConfigured: true }),
  ...(it.kind === "collector" && isStarting(asNewCollector(it, deps.now())) && { starting: true }),
  wants: { version: it.wantedVersion, configHash: it.wantedConfig, renderError: it.renderError },
  offered: it.offer && {
    ...it.offer,
    openedAt: utc(it.offer.openedAt),
    sentAt: it.offer.sentAt && utc(it.offer.sentAt),
  },
  phase: it.phase,
  phaseSince: it.phaseSince?.toISOString() ?? null,
  link: {
    state: it.link,
    reason: it.linkReason,
    uid: it.linkUid,
    ...(it.updaterConnected !== null && { updaterConnected: it.updaterConnected }),
  },
  firstInstall: showFirstInstall(it),
  why: whyNow(it, deps.now()),
});

function showConfig(it: AgentView, now: Date): z.output<typeof schemas.agent>["remoteConfig"] {
  const { state, text } = stateOf(it, now);
  return {
    hash: it.configHash,
    status: CONFIG_STATUS[it.configStatus] ?? "unset",
    error: it.configError,
    state,
    text,
    missing: it.missing ?? [],
    drift: it.drift,
    sentHash: it.sentHash,
    sentAt: it.sentAt?.toISOString() ?? null,
  };
}

function asNewCollector(it: AgentView, now: Date): NewCollector {
  const isAwaited = it.configHash === null && it.wantedConfig !== null;
  return {
    connected: it.connected,
    isHealthy: healthOf(it).ok,
    ageMs: now.getTime() - it.firstSeenAt.getTime(),
    config: CONFIG_STATUS[it.configStatus] === "applying" ? "applying" : isAwaited ? "awaited" : "other",
    leftCode: it.leftCode,
  };
}

function showHealth(it: AgentView): z.output<typeof schemas.agent>["health"] {
  const verdict = healthOf(it);
  return { ok: verdict.ok, because: verdict.ok ? (it.kind === "watched" ? deliveryUnknown(it) : "") : verdict.because };
}

function showRestarts(it: AgentView, now: Date): z.output<typeof schemas.agent>["collectorRestarts"] {
  const restarts = restartsOf(it, now);
  if (restarts === null) return null;
  const { count, lastAtMs } = restarts;
  return { count, lastAt: lastAtMs === null ? null : new Date(lastAtMs).toISOString() };
}

function showUpdater(it: AgentView, { settings }: AgentDeps): z.output<typeof schemas.agent>["updater"] {
  if (it.updaterAttributes === null) return null;
  const attributes = it.updaterAttributes;
  const text = (key: string): string | null => {
    const value = attributes[key];
    return typeof value === "string" ? value : null;
  };
  const serverEndpoint = text(BRAND.attributes.serverEndpoint);
  const bases = settings.artifacts?.agentBaseUrls ?? [];
  return {
    installMethod: text(BRAND.attributes.installMethod),
    supervisorService: text(BRAND.attributes.supervisorService),
    serverEndpoint,
    imageCollectorVersion: text(BRAND.attributes.imageCollectorVersion),
    downloadBase: chooseBaseUrl(serverEndpoint ?? undefined, bases, settings.server.publicUrl),
    package: it.package && {
      status: it.package.status,
      version: it.package.version,
      offeredVersion: it.package.offeredVersion,
      error: it.package.error,
    },
  };
}
/** Normalizes a timestamp to UTC, because timestamps in PostgreSQL's JSON output have a time zone offset. */
const utc = (text: string): string => new Date(text).toISOString();

const showDetail = (it: AgentDetailView, deps: AgentDeps): z.output<typeof schemas.agentDetail> => ({
  ...showAgent(it, deps),
  attributes: masked(it.attributes),
  labels: it.labels,
  unhealthyComponents: it.unhealthyComponents,
  packageStatus: it.packageStatus,
  updateAttempt: it.updateAttempt,
  ...(it.kind === "updater" && {
    logAccess: logAccessOf({ connected: it.connected, features: it.attributes[BRAND.attributes.features] }),
  }),
  connections: it.connections.map(({ at, event, detail }) => ({ at: at.toISOString(), event, detail })),
});

const timeOf = (ms: number | null): string | null => (ms === null ? null : new Date(ms).toISOString());

const showAttempt = (it: ShownAttempt): z.output<typeof schemas.agentAttempts>["items"][number] => ({
  fleet: it.fleet,
  n: it.n,
  kind: it.kind,
  rolloutState: it.shownState,
  commit: it.commit,
  attempt: it.attempt,
  direction: it.direction,
  wave: it.wave,
  phase: it.phase,
  since: new Date(it.sinceMs).toISOString(),
  offeredAt: timeOf(it.offeredMs),
  finishedAt: timeOf(it.finishedMs),
  fromVersion: it.fromVersion,
  toVersion: it.toVersion,
  changesConfig: it.toConfig !== null && it.toConfig !== it.fromConfig,
});

/** Reported attributes can contain secrets from the host's environment. */
const masked = (attributes: Record<string, unknown>): Record<string, unknown> =>
  maskSpec(attributes) as Record<string, unknown>;
