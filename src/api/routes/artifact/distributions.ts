/** The distributions that the server's configuration declares. `myrctl` needs their file names for uploads. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import type { Distribution } from "../../../domain/artifact/distribution.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import * as schemas from "../../../domain/api-schemas/release.ts";

export const distributionRoutes =
  (distributions: readonly Distribution[]): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "GET",
      url: "/distributions",
      schema: {
        tags: ["artifacts"],
        summary: "List declared distributions",
        description: "Any other distribution uses the default source and signer, in upstream's layout.",
        response: { ...problems, 200: schemas.distributionList },
      },
      handler: async () => ({
        items: distributions.map(({ name, sourceBaseUrl, archivePath, binary }) => ({
          name,
          sourceBaseUrl,
          archivePath,
          binary,
        })),
      }),
    });
  };
