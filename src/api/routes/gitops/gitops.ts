/** Git sync: the applied commit, the issues of the newest revision, and sync on demand. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import type { z } from "zod";
import { failure } from "../../../domain/errors.ts";
import { objectsOf } from "../../../domain/gitops/snapshot.ts";
import { KINDS } from "../../../domain/gitops/kinds.ts";
import {
  appliedCommits,
  appliedCommitsQuery,
  gitopsIssues,
  gitopsIssuesQuery,
  gitopsStatus,
  syncAsked,
  type GitopsStatus,
} from "../../../domain/api-schemas/gitops.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import { appendAudit } from "../../../store/auth/audit.ts";
import { transaction, type Pool } from "../../../store/database.ts";
import {
  listApplied,
  noteDelivery,
  readGitopsState,
  readHead,
  readIssues,
  readSnapshot,
  type GitopsState,
} from "../../../store/gitops/gitops.ts";
import { countIssues, listIssues } from "../../../store/gitops/gitops-issues.ts";
import type { Issue } from "../../../domain/gitops/issue-codes.ts";
import { isBlocking } from "../../../domain/gitops/validate.ts";
import type { FleetLimit } from "../../../domain/fleet/fleet-patterns.ts";
import { objectsOfFleets } from "../../../domain/gitops/references.ts";
import { issueAccess, visibleWithheld, type IssueAccess } from "../../../domain/teams/issue-visibility.ts";
import type { Ownership } from "../../../domain/teams/ownership.ts";
import { readAppliedWithheld } from "../../../store/gitops/withheld.ts";
import { withVisibleError } from "../../../store/views/system.ts";
import { showGit } from "../../views/show-git.ts";
import { visibleFleets } from "../../auth/authorize.ts";
import { principalOf } from "../../auth/auth.ts";

export type GitopsRouteDeps = {
  pool: Pool;
  now: () => Date;
  /** Wakes the sync. Rejects if Temporal is unreachable; the stored delivery then triggers a retry. */
  poke: (cause: string) => Promise<void>;
  /** False if the server has no repository. */
  isConfigured?: boolean;
  ownership?: Ownership | undefined;
};

const tags = ["gitops"];
const MAX_CHECKED_ISSUES = 20_000;

export const gitopsRoutes =
  (deps: GitopsRouteDeps): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "GET",
      url: "/gitops/status",
      schema: {
        tags,
        summary: "Get the Git sync status and the applied commit",
        response: { ...problems, 200: gitopsStatus },
      },
      handler: (request) => readStatus(deps, visibleFleets(request)),
    });
    commitsRoute(app, deps);
    app.route({
      method: "GET",
      url: "/gitops/issues",
      schema: {
        tags,
        summary: "List the validation issues of the newest revision",
        description: "Each issue has its file, line and surrounding lines.",
        querystring: gitopsIssuesQuery,
        response: { ...problems, 200: gitopsIssues },
      },
      handler: (request) => listOf(deps, request.query, visibleFleets(request)),
    });
    app.route({
      method: "POST",
      url: "/gitops/sync",
      schema: {
        tags,
        summary: "Sync with Git now",
        description: "Fetches, validates and applies the head of the branch. A rejected head is validated again.",
        response: { ...problems, 202: syncAsked },
      },
      handler: async (request, reply) => {
        requireRepository(deps);
        const at = deps.now();
        const principal = principalOf(request).name;
        await transaction(deps.pool, async (tx) => {
          await noteDelivery(tx, at);
          await appendAudit(tx, { principal, action: "gitops.sync", object: "gitops", outcome: "accepted" }, at);
        });
        return reply.code(202).send(await askForSync(deps, at, `requested by ${principal}`));
      },
    });
  };

const commitsRoute = (app: Parameters<FastifyPluginAsyncZod>[0], deps: GitopsRouteDeps): unknown =>
  app.route({
    method: "GET",
    url: "/gitops/commits",
    schema: {
      tags,
      summary: "List applied commits",
      description: "Newest first, with the changes of each.",
      querystring: appliedCommitsQuery,
      response: { ...problems, 200: appliedCommits },
    },
    handler: async (request) => {
      const { cursor, limit } = request.query;
      const rows = await listApplied(deps.pool, cursor === undefined ? undefined : Number(cursor), limit + 1);
      const items = rows.slice(0, limit).map((row) => ({ ...row, appliedAt: row.appliedAt.toISOString() }));
      return { items, next: rows.length > limit ? String(items.at(-1)?.generation ?? 0) : null };
    },
  });

async function listOf(
  { pool, ownership }: GitopsRouteDeps,
  { cursor, limit, ...asked }: z.output<typeof gitopsIssuesQuery>,
  visible: FleetLimit,
): Promise<z.output<typeof gitopsIssues>> {
  const commit = issuesCommitOf(await readGitopsState(pool));
  if (commit === null)
    return { commit, items: [], next: null, matching: 0, facets: { severity: {}, code: {}, file: {} } };
  const all = visible === null ? undefined : await readIssues(pool, commit, MAX_CHECKED_ISSUES);
  const access = issueAccess(visible, (all && (await readSnapshot(pool))?.objects) ?? [], ownership);
  const filter = { ...asked, among: all?.flatMap((issue, at) => (access.canRead(issue) ? at + 1 : [])) };
  const after = cursor === undefined ? undefined : Number(cursor);
  const rows = await listIssues(pool, commit, { ...filter, after, limit: limit + 1 });
  const { matching, ...facets } = await countIssues(pool, commit, filter);
  const items = rows.slice(0, limit).map((it) => (access.canQuote(it) ? it : { ...it, excerpt: null }));
  const next = rows.length > limit ? String(items.at(-1)?.n ?? 0) : null;
  return { commit, items, next, matching, facets, ...hiddenErrorsOf(all ?? [], access) };
}

function hiddenErrorsOf(issues: readonly Issue[], { canRead }: IssueAccess): { hiddenErrors?: number } {
  const hiddenErrors = issues.filter((it) => isBlocking(it) && it.team === undefined && !canRead(it)).length;
  return hiddenErrors === 0 ? {} : { hiddenErrors };
}

/** Without a repository no sync runs, so a stored delivery would stay pending. */
export function requireRepository({ isConfigured }: GitopsRouteDeps): void {
  if (isConfigured === false) throw failure("git_not_configured", undefined);
}

/** The delivery is already stored, so an unreachable Temporal only delays the sync. */
export async function askForSync(deps: GitopsRouteDeps, at: Date, cause: string) {
  const isAwake = await deps.poke(cause).then(
    () => true,
    () => false,
  );
  const note = isAwake ? "starts now" : "starts when Temporal and a worker are available";
  return { accepted: true, at: at.toISOString(), note };
}

/** The rejected revision, or else the applied one (for its warnings). */
const issuesCommitOf = (state: GitopsState): string | null => state.rejectedCommit ?? state.appliedCommit;

async function readStatus(
  { pool, now, isConfigured, ownership }: GitopsRouteDeps,
  visible: FleetLimit,
): Promise<GitopsStatus> {
  const [state, whole] = await Promise.all([readGitopsState(pool), readSnapshot(pool)]);
  // The subject of a commit may be about another team's fleet.
  const snapshot =
    whole && visible !== null ? { objects: objectsOfFleets(whole, visible), author: null, subject: null } : whole;
  const head = state.seenCommit === null ? undefined : await readHead(pool, state.seenCommit);
  const access = issueAccess(visible, whole?.objects ?? [], ownership);
  const withheld = visibleWithheld(visible, await readAppliedWithheld(pool));
  const issuesCommit = issuesCommitOf(state);
  const issues = issuesCommit === null ? [] : await readIssues(pool, issuesCommit);
  const ageMs = state.appliedAt === null ? null : now().getTime() - state.appliedAt.getTime();
  return {
    state: state.state,
    ...(isConfigured === false && { configured: false }),
    error: showGit(withVisibleError(state, visible)).error,
    seenCommit: state.seenCommit,
    appliedCommit: state.appliedCommit,
    appliedAt: state.appliedAt?.toISOString() ?? null,
    appliedAgeS: ageMs === null ? null : Math.max(0, Math.floor(ageMs / 1000)),
    checkedAt: state.checkedAt?.toISOString() ?? null,
    generation: state.generation,
    rev: state.rev,
    deliveryWaiting: state.deliveryAt !== null,
    author: snapshot?.author ?? null,
    subject: snapshot?.subject ?? null,
    objects: Object.fromEntries(
      KINDS.map((kind) => [kind, snapshot === undefined ? 0 : objectsOf(snapshot, kind).length]),
    ),
    head:
      head === undefined
        ? null
        : {
            ...head,
            ...(visible !== null && { author: "", subject: "" }),
            judgedAt: head.judgedAt?.toISOString() ?? null,
          },
    issues: issues.filter(access.canRead),
    ...hiddenErrorsOf(issues, access),
    issuesCommit,
    ...(withheld.length > 0 && { withheld }),
  };
}
