/** Notifications: list with delivery status, resend, and test a target. */
import { randomUUID } from "node:crypto";
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import type { z } from "zod";
import type { NotifyTarget } from "../../../domain/config/notifications.ts";
import { failure } from "../../../domain/errors.ts";
import type { FleetLimit } from "../../../domain/fleet/fleet-patterns.ts";
import { describeNotification } from "../../../domain/notify/describe.ts";
import { visibleData } from "../../../domain/notify/visible-data.ts";
import * as schemas from "../../../domain/api-schemas/notification.ts";
import { badGateway, problems } from "../../../domain/api-schemas/problem.ts";
import { appendAudit, audit } from "../../../store/auth/audit.ts";
import { transaction, type Pool } from "../../../store/database.ts";
import { readDeliveries, resendFailed } from "../../../store/notify/deliveries.ts";
import {
  listNotifications,
  noteTest,
  readNotification,
  type DeliveryRow,
  type NotificationRow,
} from "../../../store/notify/notifications.ts";
import { principalOf } from "../../auth/auth.ts";
import { visibleFleets } from "../../auth/authorize.ts";

type NotificationDeps = {
  pool: Pool;
  now: () => Date;
  settings: { server: { publicUrl: string }; notifications?: readonly NotifyTarget[] };
};
type Shown = z.output<typeof schemas.notification>;
const tags = ["notifications"];

export const notificationRoutes =
  (deps: NotificationDeps): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "GET",
      url: "/notifications",
      schema: {
        tags,
        summary: "List notifications",
        description:
          "Newest first, with the delivery status for each target. A fleet role gets those of its fleets, without `deliveries`.",
        querystring: schemas.notificationQuery,
        response: { ...problems, ...badGateway, 200: schemas.notificationPage },
      },
      handler: async (request) => list(deps, request.query, visibleFleets(request)),
    });
    app.route({
      method: "GET",
      url: "/notifications/:id",
      schema: {
        tags,
        summary: "Get a notification",
        params: schemas.notificationParams,
        response: { ...problems, ...badGateway, 200: schemas.notification },
      },
      handler: async (request) => one(deps, request.params.id, visibleFleets(request)),
    });
    app.route({
      method: "POST",
      url: "/notifications/:id/resend",
      config: { access: "admin" },
      schema: {
        tags,
        summary: "Resend a notification",
        description: "Retries only the targets for which delivery failed.",
        params: schemas.notificationParams,
        response: { ...problems, ...badGateway, 202: schemas.resendStarted },
      },
      handler: async (request, reply) =>
        reply.code(202).send(await resend(deps, request.params.id, principalOf(request).name)),
    });
    targetRoutes(app, deps);
  };

function targetRoutes(app: Parameters<FastifyPluginAsyncZod>[0], deps: NotificationDeps): void {
  app.route({
    method: "GET",
    url: "/notifications/targets",
    schema: {
      tags,
      summary: "List the configured notification targets",
      response: { ...problems, ...badGateway, 200: schemas.notificationTargets },
    },
    handler: async () => ({
      items: targetsOf(deps).map(({ name, type, events }) => ({ name, type, events: [...events] })),
    }),
  });
  app.route({
    method: "POST",
    url: "/notifications/targets/:name/test",
    config: { access: "admin" },
    schema: {
      tags,
      summary: "Send a test notification to a target",
      params: schemas.targetParams,
      response: { ...problems, ...badGateway, 202: schemas.testStarted },
    },
    handler: async (request, reply) =>
      reply.code(202).send(await sendTest(deps, request.params.name, principalOf(request).name)),
  });
}

const targetsOf = ({ settings }: NotificationDeps): readonly NotifyTarget[] => settings.notifications ?? [];

async function list(
  deps: NotificationDeps,
  { cursor, kind, limit }: z.output<typeof schemas.notificationQuery>,
  visible: FleetLimit,
) {
  const before = cursor === undefined ? undefined : BigInt(cursor);
  const found = await listNotifications(deps.pool, { visible, before, kind, limit: limit + 1 });
  const rows = found.slice(0, limit);
  const deliveries = await readDeliveries(
    deps.pool,
    rows.map(({ id }) => id),
  );
  const items = rows.map((row) => show(deps, row, deliveries.get(row.id) ?? [], visible));
  return { items, next: found.length > limit ? (items.at(-1)?.id ?? null) : null };
}

async function one(deps: NotificationDeps, id: string, visible: FleetLimit): Promise<Shown> {
  const row = await readNotification(deps.pool, BigInt(id), visible);
  if (row === undefined) throw failure("not_found", { what: `notification ${id}` });
  return show(deps, row, (await readDeliveries(deps.pool, [row.id])).get(row.id) ?? [], visible);
}

/** Stores the notification and its audit entry in one transaction. A worker sends it. */
async function sendTest(
  deps: NotificationDeps,
  target: string,
  by: string,
): Promise<z.output<typeof schemas.testStarted>> {
  const { pool, now } = deps;
  const entry = { principal: by, action: "notification.test", object: `notification-target/${target}` } as const;
  if (!targetsOf(deps).some(({ name }) => name === target)) {
    await audit(pool, { ...entry, outcome: "refused", code: "not_found" }, now());
    throw failure("not_found", { what: `notification target ${target}` });
  }
  return transaction(pool, async (tx) => {
    const id = await noteTest(tx, randomUUID(), { by, target }, now());
    await appendAudit(tx, { ...entry, outcome: "accepted", detail: { notification: id.toString() } }, now());
    return { id: id.toString() };
  });
}

/** Stores the deliveries and the audit entry in one transaction. A worker sends them. */
async function resend(
  { pool, now }: NotificationDeps,
  id: string,
  by: string,
): Promise<z.output<typeof schemas.resendStarted>> {
  const entry = { principal: by, action: "notification.resend", object: `notification/${id}` } as const;
  const row = await readNotification(pool, BigInt(id));
  const targets = await transaction(pool, async (tx) => {
    const again = row === undefined ? [] : await resendFailed(tx, row.id, now());
    if (again.length > 0) await appendAudit(tx, { ...entry, outcome: "accepted", detail: { targets: again } }, now());
    return again;
  });
  if (targets.length > 0) return { id, targets };
  const code = row === undefined ? "not_found" : "control_conflict";
  await audit(pool, { ...entry, outcome: "refused", code }, now());
  if (row === undefined) throw failure("not_found", { what: `notification ${id}` });
  throw failure("control_conflict", { control: "resend", because: "the notification has no failed deliveries" });
}

function show(
  { settings }: NotificationDeps,
  row: NotificationRow,
  deliveries: readonly DeliveryRow[],
  visible: FleetLimit,
): Shown {
  const data = visibleData(visible, row);
  const { title, todo, path } = describeNotification(row.kind, data);
  // Receivers belong to the server, and their errors can contain addresses.
  const shown = visible === null ? deliveries : [];
  return {
    id: row.id.toString(),
    kind: row.kind,
    at: row.at.toISOString(),
    title,
    todo,
    link: `${settings.server.publicUrl}${path}`,
    data,
    state: stateOf(row, deliveries),
    deliveredAt: row.deliveredAt?.toISOString() ?? null,
    deliveries: shown.map(({ lastAt, nextAt, deliveredAt, errorCode, errorMessage, ...it }) => ({
      ...it,
      lastAt: lastAt?.toISOString() ?? null,
      nextAt: nextAt?.toISOString() ?? null,
      deliveredAt: deliveredAt?.toISOString() ?? null,
      error: errorCode === null ? null : { code: errorCode, message: errorMessage ?? "" },
    })),
  };
}

function stateOf({ routedAt }: NotificationRow, deliveries: readonly DeliveryRow[]): Shown["state"] {
  if (deliveries.some(({ state }) => state === "failed")) return "failed";
  if (routedAt === null || deliveries.some(({ state }) => state === "waiting")) return "waiting";
  return deliveries.length === 0 ? "nobody" : "delivered";
}
