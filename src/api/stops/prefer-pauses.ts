/** Serves a pause or a freeze ahead of the agents. An abort or a rollback acts on their reports, so it does not delay them. */
import type { FastifyInstance } from "fastify";
import type { Intake } from "../opamp/transport/intake.ts";
import { stopsSomething } from "./is-stop.ts";

/** Call it after the guard, so that only an authorized request has this effect. */
export function preferPauses(api: FastifyInstance, intake: Intake): void {
  api.addHook("preValidation", async (request, reply) => {
    const { url = "", config } = request.routeOptions;
    const { control } = (request.params ?? {}) as { control?: unknown };
    const isDownload = config.access === "open" && url.includes("/artifacts/");
    if (isDownload) await intake.resumed();
    else if (stopsSomething(request) && (control === "pause" || url.endsWith("/freezes")))
      reply.raw.once("close", intake.suspend());
  });
}
