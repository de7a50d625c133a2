/** Server-sent events for the web UI and scripts. A stream resumes after `Last-Event-ID`, or sends `reset`. */
import type { OutgoingHttpHeaders } from "node:http";
import type { FastifyReply, FastifyRequest } from "fastify";
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { z } from "zod";
import { failure } from "../../domain/errors.ts";
import { problems } from "../../domain/api-schemas/problem.ts";
import { formatPosition, parsePosition } from "../../store/events.ts";
import type { EventHub, HubEvent } from "../observe/event-hub.ts";
import { visibleFleets } from "../auth/authorize.ts";
import type { FleetLimit } from "../../domain/fleet/fleet-patterns.ts";
import { eventVisibility } from "../../domain/access/visible-events.ts";

export type EventRouteDeps = {
  hub: EventHub;
  now: () => Date;
  /** Whether the request's credential is still valid. Checked at each ping. */
  stillLive: (request: FastifyRequest) => Promise<boolean>;
  /** The ping interval. The web UI counts three missed pings as a lost connection. */
  pingMs?: number;
};

const PING_MS = 15_000;
/** A reader this far behind is cut off; it resumes from its last event when it can read again. */
const MAX_BACKLOG_BYTES = 1024 ** 2;

export const eventRoutes =
  (deps: EventRouteDeps): FastifyPluginAsyncZod =>
  async (app) => {
    const open = new Set<() => void>();
    app.addHook("preClose", async () => {
      for (const end of Array.from(open)) end();
    });
    app.route({
      method: "GET",
      url: "/events",
      config: { endless: true },
      schema: {
        tags: ["events"],
        summary: "Stream changes as server-sent events",
        description:
          "A `change` event carries `topic`, `at` and, for a rollout or Git, `rev`. A `ping` event carries the " +
          "server time every 15 s. A `reset` event means that the given ID is too old and the client must " +
          "reload its data. Resume with the `Last-Event-ID` header or the `lastEventId` parameter. Events are " +
          "retained for ten minutes.",
        querystring: z.object({ lastEventId: z.string().max(64).optional() }),
        headers: z.object({ "last-event-id": z.string().max(64).optional() }),
        produces: ["text/event-stream"],
        response: { 401: problems[401], 503: problems[503] },
      },
      handler: async (request, reply) => {
        const id = request.headers["last-event-id"] ?? request.query.lastEventId;
        const since = id === undefined || id === "" ? undefined : parsePosition(id);
        if (id !== undefined && id !== "" && since === undefined)
          throw failure("invalid_request", { message: "Last-Event-ID is not a valid event ID for this stream" });
        await startStream(deps, open, request, reply, since);
      },
    });
  };

async function startStream(
  deps: EventRouteDeps,
  open: Set<() => void>,
  request: FastifyRequest,
  reply: FastifyReply,
  since: ReturnType<typeof parsePosition>,
): Promise<void> {
  const { raw } = reply.hijack();
  // The client disconnected during authentication. "close" has already fired, so the stream would never end.
  if (raw.closed) return;
  raw.writeHead(200, {
    // The headers that every response gets.
    ...(reply.getHeaders() as OutgoingHttpHeaders),
    "content-type": "text/event-stream; charset=utf-8",
    "cache-control": "no-store",
    "x-accel-buffering": "no",
    "x-request-id": request.id,
  });
  let off: () => void = () => undefined;
  let ended = false;
  const end = (): void => {
    ended = true;
    clearInterval(ping);
    off();
    open.delete(end);
    raw.end();
  };
  const write = (text: string): void => {
    if (ended || text === "") return;
    raw.write(text);
    if (raw.writableLength > MAX_BACKLOG_BYTES) end();
  };
  const sendPing = (): void => write(frame("ping", { at: deps.now().toISOString() }));
  const ping = setInterval(() => {
    deps.stillLive(request).then(
      (live) => (live ? sendPing() : end()),
      (error: Error) => {
        request.log.warn({ err: error }, "failed to check the credential of an event stream");
        end();
      },
    );
  }, deps.pingMs ?? PING_MS);
  open.add(end);
  raw.on("close", end);
  try {
    sendPing();
    const stop = await deps.hub.subscribe((event) => write(frameOf(event, visibleFleets(request))), since);
    if (ended) stop();
    else off = stop;
  } catch (error) {
    request.log.error({ err: error }, "failed to start an event stream");
    end();
  }
}

function frameOf(event: HubEvent, visible: FleetLimit): string {
  switch (event.kind) {
    case "stored": {
      const { position, topic, at, data } = event.event;
      const shown = eventVisibility(visible, topic);
      if (shown === "none") return "";
      return `id: ${formatPosition(position)}\n${frame("change", { ...(shown === "all" && data), topic, at: at.toISOString() })}`;
    }
    case "hint":
      if (eventVisibility(visible, event.topic) === "none") return "";
      return frame("change", { topic: event.topic, at: event.at.toISOString() });
    case "reset":
      return frame("reset", { at: event.at.toISOString() });
    default:
      return event satisfies never;
  }
}

/** JSON has no raw line breaks, so one data line is enough. */
const frame = (name: string, data: Record<string, unknown>): string =>
  `event: ${name}\ndata: ${JSON.stringify(data)}\n\n`;
