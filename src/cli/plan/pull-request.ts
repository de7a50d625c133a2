/** The pull request of the running CI job, from the variables of GitHub Actions, Gitea Actions or GitLab CI. */
import { z } from "zod";
import { headerProblem } from "../../domain/text/secret-text.ts";
import { readText } from "../../files/read.ts";
import { UsageError } from "../usage-error.ts";
import { connectGitHost, type GitHost } from "./git-host.ts";

export const GITHUB_MAX_BYTES = 65_536;
const GITLAB_MAX_BYTES = 1_000_000;

export type PullRequest = {
  /** The commit that this job runs for. */
  head: string;
  isFork: boolean;
  maxBytes: number;
  /** What the token needs in order to comment. */
  needs: string;
  currentHead: () => Promise<string>;
  /** The comments of the token's own account, oldest first. */
  ownComments: () => Promise<{ id: number; body: string }[]>;
  create: (body: string) => Promise<unknown>;
  update: (id: number, body: string) => Promise<unknown>;
  remove: (id: number) => Promise<unknown>;
};

/** Sends no request. Throws `UsageError` outside the job of a pull request. */
export function findPullRequest(env: NodeJS.ProcessEnv): Promise<PullRequest> {
  // The runners of Gitea and Forgejo set GitHub's variables too.
  if (env["GITEA_ACTIONS"] === "true" || env["FORGEJO_ACTIONS"] === "true") return inActions(env, GITEA);
  if (env["GITHUB_ACTIONS"] === "true") return inActions(env, GITHUB);
  if (env["GITLAB_CI"] === "true") return onGitLab(env);
  throw new UsageError(
    "--comment works in GitHub Actions and GitLab CI, and in the Actions of Gitea and Forgejo. Elsewhere, post the output of --format markdown.",
  );
}

function variable(env: NodeJS.ProcessEnv, name: string): string {
  const value = env[name]?.trim() ?? "";
  if (value === "") throw new UsageError(`--comment requires the variable ${name}, which this job does not have`);
  if (name.endsWith("_URL") && !URL.canParse(value)) throw new UsageError(`${name} is not a URL`);
  // Check only that the token is a valid header value. Its length is up to the Git host.
  const problem = name.endsWith("_TOKEN") ? headerProblem(value) : undefined;
  if (problem !== undefined) throw new UsageError(`${name} ${problem}`);
  return value;
}

const user = z.object({ login: z.string() });

/** The differences between GitHub and Gitea, which share GitHub's comment API. */
type Dialect = {
  needs: string;
  /** Returns a function that fetches the login name of the token's account. */
  ownLogin: (env: NodeJS.ProcessEnv, host: GitHost) => () => Promise<string>;
};

const GITHUB: Dialect = {
  needs: "GITHUB_TOKEN needs the permission pull-requests: write.",
  ownLogin(env, { send }) {
    // `GET /user` refuses the token of a workflow or an app.
    const graphql = variable(env, "GITHUB_GRAPHQL_URL");
    const viewer = z.object({ data: z.object({ viewer: user }) });
    return async () => (await send("POST", graphql, viewer, { query: "{ viewer { login } }" })).data.viewer.login;
  },
};

const GITEA: Dialect = {
  needs:
    "GITHUB_TOKEN needs to be the job's token with write access, or have the scopes write:issue, read:repository and read:user.",
  ownLogin(env, { send }) {
    return async () => (await send("GET", `${variable(env, "GITHUB_API_URL")}/user`, user)).login;
  },
};

async function inActions(env: NodeJS.ProcessEnv, dialect: Dialect): Promise<PullRequest> {
  // The repository of a deleted fork, and the author of a deleted account's comment, are null.
  const pull = z.object({
    number: z.int(),
    head: z.object({ sha: z.string(), repo: z.object({ full_name: z.string() }).nullable() }),
  });
  const comments = z.array(z.object({ id: z.number(), body: z.string().default(""), user: user.nullable() }));
  const { number, head } = await readText(variable(env, "GITHUB_EVENT_PATH"))
    .then((text) => z.object({ pull_request: pull }).parse(JSON.parse(text)).pull_request)
    .catch(() => {
      throw new UsageError("--comment requires a pull_request event, and GITHUB_EVENT_PATH does not contain one");
    });
  const name = variable(env, "GITHUB_REPOSITORY");
  const repository = `${variable(env, "GITHUB_API_URL")}/repos/${name}`;
  const host = await connectGitHost(repository, variable(env, "GITHUB_TOKEN"), env);
  const { send, list } = host;
  const ownLogin = dialect.ownLogin(env, host);
  return {
    head: head.sha,
    isFork: head.repo?.full_name !== name,
    maxBytes: GITHUB_MAX_BYTES,
    needs: dialect.needs,
    currentHead: async () => (await send("GET", `${repository}/pulls/${number}`, pull)).head.sha,
    ownComments: async () => {
      const login = await ownLogin();
      const all = await list(`${repository}/issues/${number}/comments?per_page=100`, comments);
      return all.filter((comment) => comment.user?.login === login);
    },
    create: (body) => send("POST", `${repository}/issues/${number}/comments`, z.unknown(), { body }),
    update: (id, body) => send("PATCH", `${repository}/issues/comments/${id}`, z.unknown(), { body }),
    remove: (id) => send("DELETE", `${repository}/issues/comments/${id}`, z.unknown()),
  };
}

async function onGitLab(env: NodeJS.ProcessEnv): Promise<PullRequest> {
  const account = z.object({ id: z.number() });
  const notes = z.array(z.object({ id: z.number(), body: z.string(), author: account, system: z.boolean() }));
  const api = variable(env, "CI_API_V4_URL");
  const project = variable(env, "CI_MERGE_REQUEST_PROJECT_ID");
  const request = `${api}/projects/${project}/merge_requests/${variable(env, "CI_MERGE_REQUEST_IID")}`;
  // The runner provides the CA of a self-managed GitLab.
  const caFile = env["CI_SERVER_TLS_CA_FILE"];
  const ca = caFile === undefined ? undefined : await readText(caFile).catch(() => undefined);
  const { send, list } = await connectGitHost(api, variable(env, "GITLAB_TOKEN"), env, ca);
  return {
    // The source branch SHA is set only in a merged results pipeline, where CI_COMMIT_SHA is a temporary merge commit.
    head: env["CI_MERGE_REQUEST_SOURCE_BRANCH_SHA"] || variable(env, "CI_COMMIT_SHA"),
    isFork: variable(env, "CI_MERGE_REQUEST_SOURCE_PROJECT_ID") !== project,
    maxBytes: GITLAB_MAX_BYTES,
    needs: "GITLAB_TOKEN needs the scope api and the role Reporter. CI_JOB_TOKEN cannot comment.",
    currentHead: async () => (await send("GET", request, z.object({ sha: z.string() }))).sha,
    ownComments: async () => {
      const { id } = await send("GET", `${api}/user`, account);
      const all = await list(`${request}/notes?order_by=created_at&sort=asc&per_page=100`, notes);
      return all.filter(({ author, system }) => author.id === id && !system);
    },
    create: (body) => send("POST", `${request}/notes`, z.unknown(), { body }),
    update: (id, body) => send("PUT", `${request}/notes/${id}`, z.unknown(), { body }),
    remove: (id) => send("DELETE", `${request}/notes/${id}`, z.unknown()),
  };
}
