/** Version choices: list the allowed versions, choose one, and clear the choice. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import type { z } from "zod";
import { frameText } from "../../../domain/version-choice/choice.ts";
import { failure } from "../../../domain/errors.ts";
import { findObject } from "../../../domain/gitops/snapshot.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import * as schemas from "../../../domain/api-schemas/version-choice.ts";
import { audit } from "../../../store/auth/audit.ts";
import { chooseVersion, unchooseVersion, type ChoiceChange } from "../../../store/fleet/choices-change.ts";
import { choosableVersions } from "../../../store/fleet/choices-read.ts";
import { readChoices, readDropped } from "../../../store/fleet/choices.ts";
import type { Pool } from "../../../store/database.ts";
import { readSnapshot } from "../../../store/gitops/gitops.ts";
import { principalOf } from "../../auth/auth.ts";
import { showChoice } from "../../views/show-choice.ts";

export type VersionChoiceDeps = {
  pool: Pool;
  now: () => Date;
  /**
   * Wakes the planner. Rejects if Temporal is unreachable; the planner then finds the stored choice on its next run.
   */
  wake: (cause: string) => Promise<void>;
};
const tags = ["fleets"];

export const versionChoiceRoutes =
  (deps: VersionChoiceDeps): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "GET",
      url: "/fleets/:name/versions",
      schema: {
        tags,
        summary: "List the versions that can be chosen for a fleet",
        description: "Includes the stored archives and the revocation status of each version.",
        params: schemas.choiceParams,
        response: { ...problems, 200: schemas.choosableList },
      },
      handler: async (request) => listVersions(deps.pool, request.params.name),
    });
    app.route({
      method: "PUT",
      url: "/fleets/:name/version",
      schema: {
        tags,
        summary: "Choose a fleet's version",
        description:
          "The version must be one that Git allows. Requires a reason. Choosing the same version with a " +
          "different reason unblocks a blocked fleet. An identical request has no effect.",
        params: schemas.choiceParams,
        body: schemas.chooseBody,
        response: { ...problems, 200: schemas.choiceChange },
      },
      handler: async (request) => {
        const { version, reason = "" } = request.body;
        const by = principalOf(request).name;
        return change(deps, "choose", { fleet: request.params.name, by, reason }, version, request.log);
      },
    });
    app.route({
      method: "DELETE",
      url: "/fleets/:name/version",
      schema: {
        tags,
        summary: "Clear a fleet's version choice",
        description: "The fleet returns to the default version in Git. Requires a reason.",
        params: schemas.choiceParams,
        body: schemas.unchooseBody,
        response: { ...problems, 200: schemas.choiceChange },
      },
      handler: async (request) => {
        const reason = request.body?.reason ?? "";
        const by = principalOf(request).name;
        return change(deps, "unchoose", { fleet: request.params.name, by, reason }, null, request.log);
      },
    });
  };

type Log = { warn: (facts: object, message: string) => void };

async function change(
  { pool, now, wake }: VersionChoiceDeps,
  action: "choose" | "unchoose",
  asked: { fleet: string; by: string; reason: string },
  version: string | null,
  log: Log,
): Promise<z.output<typeof schemas.choiceChange>> {
  const { fleet, by, reason } = asked;
  const at = now();
  if (reason === "") {
    const entry = { principal: by, action: `fleet.version.${action}`, object: `fleet/${fleet}` };
    await audit(pool, { ...entry, outcome: "refused", code: "reason_required", detail: { version } }, at);
    throw failure("reason_required", { action });
  }
  const done =
    version === null ? await unchooseVersion(pool, asked, at) : await chooseVersion(pool, { ...asked, version }, at);
  const woken = await wake(`version of ${fleet}`).then(
    () => true,
    (err: unknown) => {
      log.warn({ err, fleet }, "failed to notify the planner; it picks up the version choice on its next run");
      return false;
    },
  );
  return { fleet, ...show(done), woken };
}

const show = ({ changed, choice, gitVersion }: ChoiceChange) => ({
  changed,
  version: choice?.version ?? gitVersion,
  gitVersion,
  choice,
});

async function listVersions(pool: Pool, name: string): Promise<z.output<typeof schemas.choosableList>> {
  const snapshot = await readSnapshot(pool);
  const fleet = snapshot && findObject(snapshot, "Fleet", name);
  if (fleet === undefined) throw failure("not_found", { what: `fleet ${name}` });
  const shown = showChoice(name, fleet, { choices: await readChoices(pool), dropped: await readDropped(pool) });
  const { version } = fleet.spec;
  if (version?.choice === undefined) {
    const says = version === undefined ? "manages only its configuration" : `sets its version to ${version.target}`;
    return { fleet: name, says: `no version can be chosen: Git ${says} (${fleet.source.file})`, ...shown, items: [] };
  }
  const { choice: frame, distribution } = version;
  const known = await choosableVersions(pool, { fleet: name, distribution, frame });
  return {
    fleet: name,
    says: `Git allows ${distribution} ${frameText(frame)}; the default is ${frame.default}`,
    ...shown,
    items: known.map((it) => ({
      ...it,
      isDefault: it.version === frame.default,
      isChosen: it.version === shown.chosen?.version,
    })),
  };
}
