/**
 * The files that a host needs to enroll. They contain a placeholder, because a token is shown only when it is created.
 */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { enrollmentSnippet } from "../../../domain/agents/enrollment-snippet.ts";
import { problems } from "../../../domain/rest/problem.ts";
import * as rest from "../../../domain/rest/auth/token.ts";

type Deps = { settings: { server: { publicUrl: string } } };

export const enrollmentRoutes =
  ({ settings }: Deps): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "GET",
      url: "/tokens/enrollment/snippet",
      config: { access: "viewer" },
      schema: {
        tags: ["tokens"],
        summary: "Get the enrollment files for a host",
        description:
          "Returns the supervisor and updater configuration files, with a placeholder for the enrollment token.",
        querystring: rest.snippetQuery,
        response: { ...problems, 200: rest.enrolmentSnippet },
      },
      handler: async (request) =>
        enrollmentSnippet({ publicUrl: settings.server.publicUrl, transport: request.query.transport }),
    });
  };
