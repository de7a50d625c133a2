/** What the mocks of GitHub, GitLab and Gitea share: a loopback server with routes, a request log and faults. */
import { once } from "node:events";
import { createServer, type IncomingHttpHeaders, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { runBackend } from "../git-servers.ts";

export type HostRequest = {
  method: string;
  /** Relative to the API's base URL, and still percent-encoded. */
  path: string;
  query: URLSearchParams;
  headers: IncomingHttpHeaders;
  /** The parsed JSON or form body. */
  body: Record<string, unknown>;
};
export type Reply = { status: number; body?: unknown; headers?: Record<string, string> };
/** `groups` are those of the route's pattern, decoded. */
type Handler = (request: HostRequest, ...groups: string[]) => Reply;
/** `hang` never answers. `lose` handles the request and drops the connection before the reply. */
type Fault = Reply | "hang" | "lose";
export type StoredStatus = { commit: string; name: string; state: string; description: string; url: string };

export type HostOptions = {
  /** Default: `acme/fleet`. */
  repository?: string;
  /** A bare repository to serve at `cloneUrl`. */
  bare?: string;
  now?: () => Date;
};
type Dialect = {
  prefix: string;
  token: string;
  notFound: Reply;
  /** Checks authentication and rate limits before routing. Returns a reply to reject the request. */
  admit: (request: HostRequest) => Reply | undefined;
  mayFetch?: (password: string) => boolean;
};
export type MockGitHost = {
  apiUrl: string;
  webUrl: string;
  cloneUrl: string;
  repository: string;
  /** A token with write access. */
  token: string;
  /** API requests, oldest first. */
  requests: HostRequest[];
  /** Accepted statuses, oldest first. */
  statuses: StoredStatus[];
  /** Commits that the repository does not have. */
  missingCommits: Set<string>;
  route: (method: string, path: RegExp, handler: Handler) => void;
  /** Applies to every API request until it is cleared. Clearing drops hanging connections. */
  fail: (fault: Fault | undefined) => void;
  close: () => Promise<void>;
};

export async function startHost(dialect: Dialect, options: HostOptions): Promise<MockGitHost> {
  const { repository = "acme/fleet", bare } = options;
  const { prefix, token, notFound, admit, mayFetch = (password) => password === token } = dialect;
  const routes: [method: string, path: RegExp, handler: Handler][] = [];
  const requests: HostRequest[] = [];
  const hanging: ServerResponse[] = [];
  let fault: Fault | undefined;

  const dispatch = (request: HostRequest): Reply => {
    for (const [method, path, handler] of routes) {
      const match = method === request.method ? path.exec(request.path) : null;
      if (match !== null) return handler(request, ...match.slice(1).map((group) => decodeURIComponent(group)));
    }
    return notFound;
  };
  const serve = async (incoming: IncomingMessage, response: ServerResponse): Promise<unknown> => {
    const { method = "", headers } = incoming;
    const { pathname, searchParams: query } = new URL(incoming.url ?? "/", origin);
    if (bare !== undefined && pathname.startsWith(`/${repository}.git/`))
      return mayFetch(passwordOf(headers))
        ? runBackend(bare, incoming, response)
        : send(response, { status: 401, headers: { "www-authenticate": 'Basic realm="git"' } });
    if (!pathname.startsWith(`${prefix}/`)) return send(response, notFound);
    const request = { method, path: pathname.slice(prefix.length), query, headers, body: await bodyOf(incoming) };
    requests.push(request);
    if (fault === "hang") return hanging.push(response);
    const reply = typeof fault === "object" ? fault : (admit(request) ?? dispatch(request));
    return fault === "lose" ? response.destroy() : send(response, reply);
  };
  const server = createServer((incoming, response) => {
    serve(incoming, response).catch((error: unknown) => send(response, refusal(400, String(error))));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    apiUrl: `${origin}${prefix}`,
    webUrl: `${origin}/${repository}`,
    cloneUrl: `${origin}/${repository}.git`,
    repository,
    token,
    requests,
    statuses: [],
    missingCommits: new Set(),
    route: (...route) => void routes.push(route),
    fail: (next) => {
      fault = next;
      for (const response of hanging.splice(0)) response.destroy();
    },
    close: async () => {
      server.close().closeAllConnections();
      await once(server, "close");
    },
  };
}

export const refusal = (status: number, message: unknown): Reply => ({ status, body: { message } });

export const tokenOf = ({ headers }: HostRequest): string =>
  /^(?:bearer|token) (\S+)$/i.exec(headers.authorization ?? "")?.[1] ?? "";

/** All three hosts use these field names. GitLab also takes `name`. */
export function statusOf({ body }: HostRequest, commit: string): StoredStatus {
  const { name, context, state = "", description = "", target_url: url = "" } = body as Record<string, string>;
  return { commit, name: name ?? context ?? "default", state, description, url };
}

const passwordOf = ({ authorization = "" }: IncomingHttpHeaders): string =>
  Buffer.from(authorization.replace(/^Basic /, ""), "base64")
    .toString()
    .replace(/^[^:]*:/, "");

async function bodyOf(incoming: IncomingMessage): Promise<HostRequest["body"]> {
  const raw = await text(incoming);
  return raw !== "" && incoming.headers["content-type"]?.includes("json") === true
    ? (JSON.parse(raw) as HostRequest["body"])
    : Object.fromEntries(new URLSearchParams(raw));
}

function send(response: ServerResponse, { status, body, headers }: Reply): void {
  const isText = typeof body === "string";
  response.writeHead(status, { "content-type": isText ? "text/plain" : "application/json", ...headers });
  response.end(isText ? body : JSON.stringify(body));
}
