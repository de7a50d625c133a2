/** Samples of a fleet's telemetry. The server relays them, encrypted to the caller's key. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { z } from "zod";
import { dnsName, uid } from "../../../domain/api-schemas/common.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import * as schemas from "../../../domain/api-schemas/sample.ts";
import { failure } from "../../../domain/errors.ts";
import { chooseHost, type Choice } from "../../../domain/sampling/choose-host.ts";
import { printable } from "../../../domain/secrets/logs.ts";
import { audit } from "../../../store/auth/audit.ts";
import { readCandidates, readSamplingFacts } from "../../../store/diagnostics/sample-hosts.ts";
import { principalOf } from "../../auth/auth.ts";
import { askUpdater, type AskDeps } from "../agent/ask-updater.ts";
import { mustExist } from "./data-flow.ts";
import { forgetSpells } from "../../../store/rollout/host-watches.ts";

export const sampleRoutes =
  (deps: AskDeps): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "POST",
      url: "/fleets/:name/samples",
      schema: {
        tags: ["fleets"],
        summary: "Start a sample of a fleet's telemetry on one host",
        description:
          "Requires `diagnostics.samples` in the updater's configuration. Reloads the host's collector at the start and at the end. Each request is audited.",
        params: z.object({ name: dnsName }),
        body: schemas.sampleRequest,
        response: { ...problems, 200: schemas.startedSample },
      },
      handler: (request) => startSample(deps, request.params.name, request.body, principalOf(request).name),
    });
    app.route({
      method: "GET",
      url: "/agents/:uid/samples/:id",
      config: { access: "operator" },
      schema: {
        tags: ["agents"],
        summary: "Fetch a part of an encrypted sample from its host",
        description: "The host keeps a finished sample for two minutes.",
        params: z.object({ uid, id: z.guid() }),
        querystring: schemas.samplePartQuery,
        response: { ...problems, 200: schemas.samplePart },
      },
      handler: async (request) => {
        const { params, query } = request;
        const asked = { kind: "sample_part", sample: params.id, part: query.part } as const;
        const question = { uid: params.uid, request: asked, principal: principalOf(request).name };
        const { parts, data } = await askUpdater<"sample_part">(deps, question);
        return { parts, data };
      },
    });
  };

async function startSample(
  deps: AskDeps,
  fleet: string,
  { host: only, reason, ...asked }: schemas.SampleRequest,
  principal: string,
): Promise<schemas.StartedSample> {
  const { pool, now } = deps;
  await mustExist(pool, fleet);
  const candidates = await readCandidates(pool, fleet, only ?? null, now());
  const choice = await chooseHost(candidates, ({ host }) => readSamplingFacts(pool, fleet, host, now()));
  if (choice.is !== "chosen") {
    const [code, detail] = ["host_request_failed", whyNot(choice, fleet, only !== undefined)] as const;
    const entry = { principal, action: "agents.sample", object: `fleet/${fleet}`, code, detail };
    await audit(pool, { ...entry, outcome: "refused" }, now());
    throw failure(code, { action: "take a sample on", ...detail });
  }
  const { host } = choice.candidate;
  await forgetSpells(pool, fleet, host);
  const question = { uid: host, request: { kind: "sample", ...asked } as const, principal, reason };
  const { id, hostName, costs = [], retryAfterSeconds = null } = await askUpdater<"sample">(deps, question);
  const [{ seconds }, { unsampled }] = [asked, choice];
  return { id, host, hostName, seconds, unsampled, costs: costs.map(printable), retryAfterSeconds };
}

const CONSENT =
  "run `myriarch-updater enroll` with --samples, set diagnostics.samples in the updater's configuration, or set the chart's remoteSamples";

function whyNot(choice: Choice, fleet: string, isNamed: boolean): { host: string; because: string } {
  if (choice.is === "waits") return { host: choice.candidate.hostName, because: choice.wait.message };
  return isNamed
    ? {
        host: "that host",
        because: `it is not in fleet ${fleet}, is offline, or has not consented; to consent, ${CONSENT}`,
      }
    : {
        host: `fleet ${fleet}`,
        because: `no host that has consented has a connected updater; to consent on one host, ${CONSENT}`,
      };
}
