/**
 * Keeps the request of a stop that fails because of the database. It is repeated as a whole, so it is authorized,
 * validated and audited like any other.
 */
import { randomUUID } from "node:crypto";
import type { FastifyInstance, FastifyReply, FastifyRequest, InjectOptions } from "fastify";
import type { Problem } from "../../domain/api-schemas/problem.ts";
import { databaseFault } from "../../store/database-fault.ts";
import { within } from "../http/timeout.ts";
import { stopsSomething } from "./is-stop.ts";
import type { KeptStop, KeptStops } from "./kept-stops.ts";

declare module "fastify" {
  interface FastifyRequest {
    /** Set if this request repeats a kept stop. */
    kept: Repetition | undefined;
    /** Set if this request is a stop that has failed and is kept. */
    keptStop: Problem["keptStop"];
  }
}
type Repetition = { sentMs: number; hasFailed: boolean };
type Repetitions = Map<unknown, Repetition>;

/** Its value is random, and never leaves the process. */
const HEADER = "x-kept-stop";
const TRANSPORT_HEADERS = new Set(["content-length", "transfer-encoding", "expect"]);
const MAX_BODY_LENGTH = 16_384;
const ANNOUNCE_MS = 3_000;

/** Call it before the guard. The returned error handler passes each error on to that of `app`. */
export function keepFailedStops(
  app: FastifyInstance,
  stops: KeptStops,
  now: () => Date,
): (error: Error, request: FastifyRequest, reply: FastifyReply) => Promise<never> {
  const repetitions: Repetitions = new Map();
  const unanswered = new WeakMap<FastifyRequest, () => void>();
  app.decorateRequest("kept");
  app.decorateRequest("keptStop");
  app.addHook("onRequest", async (request) => {
    request.kept = repetitions.get(request.headers[HEADER]);
    if (request.kept !== undefined) request.kept.hasFailed = false;
    else if (stopsSomething(request)) unanswered.set(request, stops.receive());
  });
  app.addHook("onSend", (request, _reply, _payload, done) => {
    unanswered.get(request)?.();
    done();
  });
  // The body of an aborted request cannot be read anymore, so no answer would follow.
  app.addHook("preParsing", (request, _reply, _payload, done) => {
    if (request.raw.destroyed) unanswered.get(request)?.();
    done();
  });
  app.addHook("onClose", () => stops.close());
  return async (error, request, { elapsedTime }) => {
    const isDryRun = (request.body as { dryRun?: unknown } | null | undefined)?.dryRun === true;
    if (!stopsSomething(request) || isDryRun || databaseFault(error) === undefined) throw error;
    if (request.kept !== undefined) {
      request.kept.hasFailed = true;
      throw error;
    }
    const stop = stopOf(app, request, Math.floor(now().getTime() - elapsedTime), repetitions);
    if (stop === undefined || !stops.keep(stop)) throw error;
    const isAnnounced = await within(ANNOUNCE_MS, stops.announce()).then(
      () => true,
      () => false,
    );
    request.keptStop = { isAnnounced };
    throw error;
  };
}

function stopOf(
  app: FastifyInstance,
  { url, headers, body, routeOptions, socket, principal, log }: FastifyRequest,
  sentMs: number,
  repetitions: Repetitions,
): KeptStop | undefined {
  const payload = body === undefined ? "" : JSON.stringify(body);
  if (payload.length > MAX_BODY_LENGTH) return undefined;
  const id = randomUUID();
  const sent = Object.fromEntries(Object.entries(headers).filter(([name]) => !TRANSPORT_HEADERS.has(name)));
  if (routeOptions.config.idempotency === "own") sent["idempotency-key"] ??= randomUUID();
  // The failed request may still have the key's lease. Repeating a freeze or a revocation changes nothing.
  else delete sent["idempotency-key"];
  const { remoteAddress = "" } = socket;
  const again: InjectOptions = { method: "POST", url, headers: { ...sent, [HEADER]: id }, payload, remoteAddress };
  const path = url.split("?")[0] ?? "";
  return {
    key: JSON.stringify([url, payload, headers.authorization, headers.cookie, headers.origin]),
    url: path,
    principal: principal?.name,
    async repeat() {
      // It stays failed if the server is closing, and answers without running the hooks.
      const repetition = { sentMs, hasFailed: true };
      repetitions.set(id, repetition);
      const { statusCode: status } = await app.inject(again).finally(() => repetitions.delete(id));
      if (repetition.hasFailed) return false;
      if (status < 400) log.info({ url: path }, "a kept stop is stored");
      else log.error({ url: path, status }, "a kept stop was refused");
      return true;
    },
  };
}
