/** An agent's sent and effective configurations and their difference. Secrets are masked on both sides. */
import { formatPatch } from "diff";
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { stringify } from "yaml";
import { boundedPatch } from "../../../domain/changes/config-diff.ts";
import { parseRendered } from "../../../domain/fleet/parse-rendered.ts";
import { z } from "zod";
import { compareConfig } from "../../../domain/agents/config-compare.ts";
import { EXACT_INTEGERS } from "../../../domain/agents/exact-integers.ts";
import { redactConfig } from "../../../domain/agents/redact-config.ts";
import type { Keys } from "../../../domain/config/rotation.ts";
import { failure } from "../../../domain/errors.ts";
import * as schemas from "../../../domain/api-schemas/agent-config.ts";
import { uid } from "../../../domain/api-schemas/common.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import { readAgentConfig, type AgentConfigRow } from "../../../store/agent/agent-config.ts";
import type { Pool } from "../../../store/database.ts";
import { readEffective, type Effective } from "../../opamp/effective-config/effective-config.ts";
import { createConfigCipher, type ConfigCipher } from "../../opamp/effective-config/encryption.ts";
import { readSecretFlows } from "../../../store/gitops/secret-flows.ts";
import type { Flows } from "../../../domain/secrets/place.ts";

type Deps = { pool: Pool; keys: Keys };

export const agentConfigRoutes =
  ({ pool, keys }: Deps): FastifyPluginAsyncZod =>
  async (app) => {
    const seal = createConfigCipher(keys);
    app.route({
      method: "GET",
      url: "/agents/:uid/config",
      schema: {
        tags: ["agents"],
        summary: "Get an agent's configuration",
        description:
          "Returns the configuration that was sent, the effective configuration and their difference. Secrets are masked.",
        params: z.object({ uid }),
        response: { ...problems, 200: schemas.agentConfig },
      },
      handler: async (request, reply) => {
        const row = await readAgentConfig(pool, request.params.uid);
        if (row === undefined) throw failure("not_found", { what: `agent ${request.params.uid}` });
        reply.header("cache-control", "no-store");
        return showConfig(row, seal, await readSecretFlows(pool));
      },
    });
  };

function showConfig(row: AgentConfigRow, seal: ConfigCipher, flows: Flows): z.output<typeof schemas.agentConfig> {
  const { sentHash, sentAt, sentBody } = row;
  const effective = row.effective === null ? undefined : readEffective(seal, row.effective, row.references);
  const sent: unknown = sentBody === null ? undefined : parseRendered(sentBody.toString("utf8"), EXACT_INTEGERS);
  return {
    uid: row.uid,
    hostName: row.hostName,
    sent: sentHash === null ? null : { hash: sentHash, at: sentAt?.toISOString() ?? null, yaml: showSent(sent, flows) },
    effective: effective === undefined ? null : { files: showFiles(effective, flows) },
    ...showDifference(sent, sentHash ?? "", effective, flows),
  };
}

/** Keeps the original order. Secrets are masked even here, because one may have been committed to Git. */
const showSent = (sent: unknown, flows: Flows): string | null =>
  sent === undefined ? null : stringify(redactConfig(sent, flows), { lineWidth: 0, aliasDuplicateObjects: false });

const asYaml = (data: unknown): string =>
  stringify(data, { sortMapEntries: true, lineWidth: 0, aliasDuplicateObjects: false });

const showFiles = ({ files }: Effective, flows: Flows) =>
  files.map(({ name, data }) => ({ name, yaml: data === undefined ? null : asYaml(redactConfig(data, flows)) }));

/** Compares only the settings that were sent. Both sides are masked, so that a mask does not show as a difference. */
function showDifference(wanted: unknown, hash: string, effective: Effective | undefined, flows: Flows) {
  if (wanted === undefined || effective?.merged === undefined) return { drift: null, diff: null };
  const { differences, projection } = compareConfig(wanted, effective.merged, effective.masksFor(hash));
  const running = redactConfig(projection, flows);
  const diff =
    differences.length === 0
      ? ""
      : formatPatch({
          ...boundedPatch("sent", "effective", asYaml(redactConfig(wanted, flows)), asYaml(running)),
          oldHeader: "",
          newHeader: "",
        });
  return { drift: differences.map(({ path }) => ({ path })), diff };
}
