/** Accepts a release that was published again with other bytes. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { problems } from "../../../domain/api-schemas/problem.ts";
import * as schemas from "../../../domain/api-schemas/release.ts";
import type { ArtifactRef } from "../../../domain/artifact/asset.ts";
import { failure, isFailure } from "../../../domain/errors.ts";
import { acceptRepublished } from "../../../store/artifact/republished.ts";
import { audit } from "../../../store/auth/audit.ts";
import { transaction, type Pool } from "../../../store/database.ts";
import { principalOf } from "../../auth/auth.ts";

type Deps = {
  pool: Pool;
  now: () => Date;
  /** Rejects if Temporal is unreachable. */
  startFetch: (ref: ArtifactRef) => Promise<void>;
};

export const republishedRoutes =
  ({ pool, now, startFetch }: Deps): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "POST",
      url: "/releases/:distribution/:version/accept",
      config: { access: "admin" },
      schema: {
        tags: ["artifacts"],
        summary: "Accept archives that were published again with other bytes (requires a reason)",
        description: "The earlier archives leave the depots. Hosts that run this version keep their binary.",
        params: schemas.releaseParams,
        body: schemas.acceptBody,
        response: { ...problems, 200: schemas.releaseAccepted },
      },
      handler: async (request) => {
        const [release, { sha256, reason }, by, at] = [request.params, request.body, principalOf(request).name, now()];
        if (reason === undefined) throw failure("reason_required", { action: "accept" });
        const { toFetch, ...accepted } = await transaction(pool, (tx) =>
          acceptRepublished(tx, release, sha256, { at: at.toISOString(), by, reason }, at),
        ).catch(async (error: unknown) => {
          const entry = {
            principal: by,
            action: "release.accept",
            object: `release/${release.distribution}/${release.version}`,
          };
          if (isFailure(error))
            await audit(pool, { ...entry, outcome: "refused", code: error.code, detail: { reason, sha256 } }, at);
          throw error;
        });
        const started = await Promise.allSettled(toFetch.map(startFetch));
        const hasFailed = started.some(({ status }) => status === "rejected");
        return {
          ...release,
          ...accepted,
          fetch: hasFailed ? "not_started" : started.length > 0 ? "started" : "none",
        } as const;
      },
    });
  };
