/**
 * The files that a host needs to enroll. They contain a placeholder, because a token is shown only when it is created.
 */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { isManageableUpstream, lacksNop } from "../../../domain/adoption/collector-build.ts";
import { withoutIdlePipeline } from "../../../domain/adoption/without-nop.ts";
import {
  enrollmentSnippet,
  enrollOptions,
  isUpstreamSigner,
  type HostCollector,
} from "../../../domain/agents/enrollment-snippet.ts";
import { LINUX_LAYOUT } from "../../../domain/agents/host-layout.ts";
import { DEFAULT_DISTRIBUTION } from "../../../domain/artifact/asset.ts";
import { resolveDistribution, type DistributionSettings } from "../../../domain/artifact/distribution.ts";
import { failure } from "../../../domain/errors.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import * as schemas from "../../../domain/access/token.ts";
import { privateCaOf } from "./private-ca.ts";
import { watchSnippetRoute } from "./watch-snippet.ts";

type Deps = {
  settings: { server: { publicUrl: string }; artifacts?: DistributionSettings };
  tls?: { cert: string } | undefined;
};

/**
 * Throws `not_found` for an unknown distribution. Otherwise a typo would set up a host that trusts upstream's signer
 * and rejects every archive.
 */
function collectorOf(artifacts: DistributionSettings | undefined, name: string): HostCollector | undefined {
  const found = artifacts && resolveDistribution(artifacts, name);
  const isKnown =
    found !== undefined && (artifacts?.distributions?.includes(found) === true || !isUpstreamSigner(found.trust));
  if (isKnown || name === DEFAULT_DISTRIBUTION || (found !== undefined && isManageableUpstream(name))) return found;
  throw failure("not_found", { what: `distribution ${name} in artifacts.distributions` });
}

export const enrollmentRoutes =
  ({ settings, tls }: Deps): FastifyPluginAsyncZod =>
  async (app) => {
    await app.register(watchSnippetRoute(() => ({ url: settings.server.publicUrl, ca: tls && privateCaOf(tls.cert) })));
    app.route({
      method: "GET",
      url: "/tokens/enrollment/snippet",
      config: { access: "viewer" },
      schema: {
        tags: ["tokens"],
        summary: "Get the enrollment files for a host",
        description:
          "Returns the supervisor and updater configuration files, with a placeholder for the enrollment token.",
        querystring: schemas.snippetQuery,
        response: { ...problems, 200: schemas.enrolmentSnippet },
      },
      handler: async ({ query: { transport, distribution } }) => {
        const { publicUrl } = settings.server;
        const ca = tls && privateCaOf(tls.cert);
        const collector = collectorOf(settings.artifacts, distribution);
        const snippet = enrollmentSnippet({ publicUrl, transport, collector });
        return {
          ...snippet,
          ...(lacksNop(distribution, undefined) && { files: withoutIdlePipeline(snippet.files, LINUX_LAYOUT) }),
          enroll: { server: publicUrl, options: enrollOptions(collector), ...(ca !== undefined && { ca }) },
        };
      },
    });
  };
