/** Releases: list, delete, revoke and unrevoke. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { failure } from "../../../domain/errors.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import * as schemas from "../../../domain/api-schemas/release.ts";
import { transaction, type Pool } from "../../../store/database.ts";
import { audit } from "../../../store/auth/audit.ts";
import {
  deleteRelease,
  listReleases,
  revokeRelease,
  unrevokeRelease,
  type RolloutName,
} from "../../../store/artifact/releases.ts";
import type { ReleaseName } from "../../../store/artifact/release-name.ts";
import type { UserKind } from "../../../store/artifact/release-users.ts";
import { principalOf, type Principal } from "../../auth/auth.ts";

export type ReleaseRouteDeps = {
  pool: Pool;
  now: () => Date;
  /** Tells the workflows of these rollouts to read their rows again. Returns whether all were notified. */
  refresh: (rollouts: readonly RolloutName[], cause: string) => Promise<boolean>;
};
const tags = ["artifacts"];
const CHANGES = { revoke: revokeRelease, unrevoke: unrevokeRelease } as const;

export const releaseRoutes =
  (deps: ReleaseRouteDeps): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "GET",
      url: "/releases",
      schema: {
        tags,
        summary: "List known releases",
        response: { ...problems, 200: schemas.releaseList },
      },
      handler: async () => ({ items: await listReleases(deps.pool) }),
    });
    app.route({
      method: "DELETE",
      url: "/releases/:distribution/:version",
      config: { access: "admin" },
      schema: {
        tags,
        summary: "Delete a release from the depots",
        description: "Requires a reason. Fails while the release is in use.",
        params: schemas.releaseParams,
        body: schemas.deleteBody,
        response: { ...problems, 200: schemas.releaseDeleted },
      },
      handler: async (request) => remove(deps, request.params, request.body?.reason ?? "", principalOf(request)),
    });
    for (const [action, summary] of [
      ["revoke", "Revoke a release: stop offering it and pause its rollouts (requires a reason)"],
      ["unrevoke", "Unrevoke a release and resume rollouts paused only by the revocation (requires a reason)"],
    ] as const)
      app.route({
        method: "POST",
        url: `/releases/:distribution/:version/${action}`,
        config: { access: "admin" },
        schema: {
          tags,
          summary,
          params: schemas.releaseParams,
          body: schemas.revokeBody,
          response: { ...problems, 200: schemas.releaseChange },
        },
        handler: async (request) =>
          change(deps, action, request.params, request.body?.reason ?? "", principalOf(request)),
      });
  };

async function change(
  { pool, now, refresh }: ReleaseRouteDeps,
  action: keyof typeof CHANGES,
  release: ReleaseName,
  reason: string,
  principal: Principal,
) {
  if (reason === "") throw failure("reason_required", { action });
  const at = now();
  const entry = { at: at.toISOString(), by: principal.name, reason };
  // a release can be revoked before it is ever requested
  if (action === "unrevoke" && (await listReleases(pool, release)).length === 0)
    throw failure("not_found", { what: `release ${release.distribution} ${release.version}` });
  const { changed, held } = await transaction(pool, (tx) => CHANGES[action](tx, release, entry, at));
  const told = await refresh(held, action);
  // A revocation stops offers through the database alone, but a rollout resumes only if its workflow is notified.
  if (!told && action === "unrevoke") throw failure("control_unanswered", { control: action, isRecorded: true });
  return { ...release, changed, rollouts: held.map(({ fleet, n }) => `${fleet}/${n}`) };
}

/** Deletes a release. If it is in use, the request fails with a list of what uses it, and the refusal is audited. */
async function remove({ pool, now }: ReleaseRouteDeps, release: ReleaseName, reason: string, principal: Principal) {
  if (reason === "") throw failure("reason_required", { action: "delete" });
  const at = now();
  const entry = { at: at.toISOString(), by: principal.name, reason };
  const name = `${release.distribution} ${release.version}`;
  const deleted = await transaction(pool, (tx) => deleteRelease(tx, release, entry, at));
  if (deleted === undefined) throw failure("not_found", { what: `release ${name}` });
  const { users, ...done } = deleted;
  if (users.length === 0) return { ...release, ...done };
  const object = `release/${release.distribution}/${release.version}`;
  const refusal = { principal: principal.name, action: "release.delete", object, outcome: "refused" } as const;
  await audit(pool, { ...refusal, code: "release_needed", detail: { reason, users } }, at);
  const words = users.map(({ kind, what }) => `${USER_WORDS[kind]} ${what}`).join("; ");
  throw failure("release_needed", { release: name, users: words });
}

const USER_WORDS: Readonly<Record<UserKind, string>> = {
  snapshot: "Git:",
  choice: "chosen for",
  fleet: "last known good version of",
  rollout: "rollout",
  offer: "offered to",
  wanted: "desired by",
  installed: "installed on",
  before: "rollback target of",
  pin: "pinned by",
};
