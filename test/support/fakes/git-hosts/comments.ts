/** Pull request 7 and its comments on the mocks of GitHub and GitLab, with the variables that each gives a CI job. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { startGitHub } from "./github.ts";
import { startGitLab } from "./gitlab.ts";
import { refusal, type HostRequest, type MockGitHost, type Reply } from "./host.ts";

export const BOT = 1;
/** `author` 0 is a deleted account. */
type Comment = { id: number; author: number; body: string };
export type MockPull = {
  host: MockGitHost;
  head: string;
  /** Oldest first. */
  comments: Comment[];
  mayWrite: boolean;
  /** Replaces the reply to the next new comment, which is stored anyway. */
  nextReply?: Reply | undefined;
  /** The CI variables of a job for the current head. */
  variables: (isFork?: boolean) => Promise<Record<string, string>>;
};
type Dialect = {
  list: string;
  one: string;
  update: string;
  pageSize: number;
  maxLength: number;
  tooLong: Reply;
  forbidden: Reply;
  isNewestFirst: (query: URLSearchParams) => boolean;
  show: (comment: Comment) => object;
};

const HEAD = "1a".repeat(20);

function routeComments(pull: MockPull, dialect: Dialect): MockPull {
  const { host, comments } = pull;
  const [list, one] = [new RegExp(`^${dialect.list}$`), new RegExp(`^${dialect.one}/(\\d+)$`)];
  let lastId = 3_000_000_000;
  const write = ({ body: { body } }: HostRequest, store: (text: string) => Reply): Reply => {
    if (!pull.mayWrite) return dialect.forbidden;
    return Array.from(String(body)).length > dialect.maxLength ? dialect.tooLong : store(String(body));
  };
  // A token with write access can change other users' comments too.
  const change = (request: HostRequest, id: string, edit: (comment: Comment, text: string) => Reply): Reply => {
    const comment = comments.find((it) => it.id === Number(id));
    return comment === undefined ? refusal(404, "Not Found") : write(request, (text) => edit(comment, text));
  };
  host.route("GET", list, ({ query, path }) => {
    const size = Math.min(100, Number(query.get("per_page") ?? dialect.pageSize));
    const page = Number(query.get("page") ?? 1);
    const ordered = dialect.isNewestFirst(query) ? comments.toReversed() : comments;
    const link = (to: number, rel: string): string =>
      `<${host.apiUrl}${path}?per_page=${size}&page=${to}>; rel="${rel}"`;
    const links = [
      ...(page > 1 ? [link(page - 1, "prev")] : []),
      ...(page * size < comments.length ? [link(page + 1, "next")] : []),
    ];
    return {
      status: 200,
      body: ordered.slice((page - 1) * size, page * size).map(dialect.show),
      headers: links.length > 0 ? { link: links.join(", ") } : {},
    };
  });
  host.route("POST", list, (request) =>
    write(request, (body) => {
      const comment = { id: (lastId += 1), author: BOT, body };
      comments.push(comment);
      const reply = pull.nextReply ?? { status: 201, body: dialect.show(comment) };
      pull.nextReply = undefined;
      return reply;
    }),
  );
  host.route(dialect.update, one, (request, id) =>
    change(request, id, (comment, body) => ({ status: 200, body: dialect.show(Object.assign(comment, { body })) })),
  );
  host.route("DELETE", one, (request, id) =>
    change(request, id, (comment) => {
      comments.splice(comments.indexOf(comment), 1);
      return { status: 204 };
    }),
  );
  return pull;
}

/** The event's file is written to `folder`. */
export async function startGitHubPull(folder: string): Promise<MockPull> {
  const host = await startGitHub();
  const login = (id: number): string => (id === BOT ? "github-actions[bot]" : `user-${id}`);
  const show = (isFork = false) => ({
    number: 7,
    head: { sha: pull.head, repo: { full_name: isFork ? "ada/fleet" : host.repository } },
  });
  const pull: MockPull = {
    host,
    head: HEAD,
    comments: [],
    mayWrite: true,
    variables: async (isFork) => {
      await writeFile(join(folder, "event.json"), JSON.stringify({ pull_request: show(isFork) }));
      return {
        GITHUB_ACTIONS: "true",
        GITHUB_API_URL: host.apiUrl,
        GITHUB_GRAPHQL_URL: `${host.apiUrl}/graphql`,
        GITHUB_REPOSITORY: host.repository,
        GITHUB_EVENT_PATH: join(folder, "event.json"),
        GITHUB_TOKEN: host.token,
      };
    },
  };
  host.route("POST", /^\/graphql$/, () => ({ status: 200, body: { data: { viewer: { login: login(BOT) } } } }));
  host.route("GET", /^\/repos\/acme\/fleet\/pulls\/7$/, () => ({ status: 200, body: show() }));
  return routeComments(pull, {
    list: "/repos/acme/fleet/issues/7/comments",
    one: "/repos/acme/fleet/issues/comments",
    update: "PATCH",
    pageSize: 30,
    maxLength: 65_536,
    tooLong: refusal(422, "Validation Failed"),
    forbidden: refusal(403, "Resource not accessible by integration"),
    isNewestFirst: () => false,
    show: ({ id, author, body }) => ({ id, body, user: author === 0 ? null : { id: author, login: login(author) } }),
  });
}

export async function startGitLabPull(): Promise<MockPull> {
  const host = await startGitLab();
  const pull: MockPull = {
    host,
    head: HEAD,
    comments: [],
    mayWrite: true,
    variables: async (isFork = false) => ({
      GITLAB_CI: "true",
      CI_API_V4_URL: host.apiUrl,
      CI_COMMIT_SHA: pull.head,
      CI_MERGE_REQUEST_IID: "7",
      CI_MERGE_REQUEST_PROJECT_ID: "12",
      CI_MERGE_REQUEST_SOURCE_PROJECT_ID: isFork ? "99" : "12",
      CI_MERGE_REQUEST_SOURCE_BRANCH_SHA: "",
      CI_MERGE_REQUEST_TARGET_BRANCH_NAME: "main",
      GITLAB_TOKEN: host.token,
    }),
  };
  host.route("GET", /^\/user$/, () => ({ status: 200, body: { id: BOT, username: "project_12_bot" } }));
  host.route("GET", /^\/projects\/12\/merge_requests\/7$/, () => ({ status: 200, body: { iid: 7, sha: pull.head } }));
  const notes = "/projects/12/merge_requests/7/notes";
  return routeComments(pull, {
    list: notes,
    one: notes,
    update: "PUT",
    pageSize: 20,
    maxLength: 1_000_000,
    tooLong: refusal(400, "400 Bad request"),
    forbidden: { status: 403, body: { error: "insufficient_scope" } },
    isNewestFirst: (query) => query.get("sort") !== "asc",
    show: ({ id, author, body }) => ({ id, body, author: { id: author }, system: false }),
  });
}
