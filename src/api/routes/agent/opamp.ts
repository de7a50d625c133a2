/** OpAMP over plain HTTP, behind the same listener as everything else. The OpAMP side checks credentials and reads the body. */
import type { FastifyPluginAsync } from "fastify";
import { BRAND } from "../../../domain/brand.ts";
import type { OpampServer } from "../../opamp/server.ts";

export const opampRoutes =
  (opamp: Pick<OpampServer, "answer">): FastifyPluginAsync =>
  async (app) => {
    // The body is not read before the agent is authenticated.
    app.removeAllContentTypeParsers();
    app.addContentTypeParser("*", (_request, _payload, done) => done(null));
    app.route({
      method: "POST",
      url: BRAND.opampPath,
      schema: { hide: true },
      // Do not log each request, because thousands of agents poll. Refusals are logged separately.
      logLevel: "warn",
      handler(request, reply) {
        reply.hijack();
        opamp.answer(request.raw, reply.raw);
      },
    });
  };
