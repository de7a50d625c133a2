/** Gitea's REST API. It has no rate limit of its own. */
import { refusal, startHost, statusOf, tokenOf } from "./host.ts";
import type { HostOptions, HostRequest, MockGitHost } from "./host.ts";

const TOKEN = "planted-gitea-token";
const NOT_FOUND = refusal(404, "not found");

const admit = (request: HostRequest) =>
  tokenOf(request) === TOKEN ? undefined : refusal(401, "invalid username, password or token");

export async function startGitea(options: HostOptions = {}): Promise<MockGitHost> {
  const host = await startHost({ prefix: "/api/v1", token: TOKEN, notFound: NOT_FOUND, admit }, options);
  host.route("GET", /^\/repos\/([^/]+\/[^/]+)$/, (_, repository) =>
    repository === host.repository ? { status: 200, body: { full_name: repository } } : NOT_FOUND,
  );
  host.route("POST", /^\/repos\/([^/]+\/[^/]+)\/statuses\/(\w+)$/, (request, repository, commit) => {
    if (repository !== host.repository) return NOT_FOUND;
    // Gitea reports a missing commit as a server error, and shows the cause only to admins.
    if (host.missingCommits.has(commit)) return refusal(500, "");
    const status = statusOf(request, commit);
    return { status: 201, body: { id: host.statuses.push(status), status: status.state } };
  });
  return host;
}
