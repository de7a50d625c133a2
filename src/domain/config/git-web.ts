/** `gitops.web`: where the Git host shows commits and files. An unknown host gets no links rather than guessed ones. */
import { z } from "zod";

const KINDS = ["github", "gitlab", "gitea", "bitbucket", "bitbucket-data-center"] as const;
type Kind = (typeof KINDS)[number];

export const gitWebKeys = z
  .strictObject({ kind: z.enum([...KINDS, "none"]).optional(), url: z.string().min(1, "must not be empty").optional() })
  .optional();
type Keys = z.output<typeof gitWebKeys>;

/** URL templates with `{commit}`, `{path}` and `{line}`. `line` is appended to `file`. */
export type GitLinks = { commit: string; file: string; line: string };

const TEMPLATES: Record<Kind, GitLinks> = {
  github: { commit: "/commit/{commit}", file: "/blob/{commit}/{path}", line: "#L{line}" },
  gitlab: { commit: "/-/commit/{commit}", file: "/-/blob/{commit}/{path}", line: "#L{line}" },
  gitea: { commit: "/commit/{commit}", file: "/src/commit/{commit}/{path}", line: "#L{line}" },
  bitbucket: { commit: "/commits/{commit}", file: "/src/{commit}/{path}", line: "#lines-{line}" },
  "bitbucket-data-center": { commit: "/commits/{commit}", file: "/browse/{path}?at={commit}", line: "#{line}" },
};

/** Public services. A second name is the service's host for SSH on port 443. */
const SERVICES: readonly { kind: Kind; names: readonly [string, ...string[]] }[] = [
  { kind: "github", names: ["github.com", "ssh.github.com"] },
  { kind: "gitlab", names: ["gitlab.com", "altssh.gitlab.com"] },
  { kind: "bitbucket", names: ["bitbucket.org", "altssh.bitbucket.org"] },
  { kind: "gitea", names: ["gitea.com"] },
  { kind: "gitea", names: ["codeberg.org"] },
];

function serviceOf(hostname: string): { kind: Kind; origin: string } | undefined {
  const name = hostname.toLowerCase();
  if (name.endsWith(".ghe.com")) return { kind: "github", origin: `https://${name}` };
  const service = SERVICES.find(({ names }) => names.includes(name));
  return service && { kind: service.kind, origin: `https://${service.names[0]}` };
}

/** Reads `user@host:path` as an SSH URL. */
function parseRemote(remote: string): URL | null {
  if (remote.startsWith("/")) return null;
  return URL.parse(remote.includes("://") ? remote : `ssh://${remote.replace(/:\/?/, "/")}`);
}

export const isSameGitHost = (remote: string, page: string): boolean =>
  parseRemote(remote)?.hostname.toLowerCase() === URL.parse(page)?.hostname;

const isWeb = (url: URL): boolean => url.protocol === "https:" || url.protocol === "http:";
const repositoryPath = ({ pathname }: URL): string => pathname.replace(/\/+$/, "").replace(/\.git$/, "");

/** Only the origin and the path are used, so a user name or a token in the remote's URL never reaches a link. */
function pageOf(kind: Kind, url: URL): string | undefined {
  const origin = serviceOf(url.hostname)?.origin ?? (isWeb(url) ? url.origin : undefined);
  const path = repositoryPath(url);
  if (origin === undefined || !/^(?:\/[^/]+){2,}$/.test(path)) return undefined;
  if (kind !== "bitbucket-data-center") return `${origin}${path}`;
  const [, context, project, name] = /^(.*)\/scm\/([^/]+)\/([^/]+)$/.exec(path) ?? [];
  if (context === undefined || project === undefined || name === undefined) return undefined;
  const owner = project.startsWith("~") ? `users/${project.slice(1)}` : `projects/${project.toUpperCase()}`;
  return `${origin}${context}/${owner}/repos/${name}`;
}

type Resolved = {
  links?: GitLinks;
  repository?: { kind: Kind; page: string };
  problem?: [key: "kind" | "url", message: string];
};

export function resolveGitLinks(remote: string, web: Keys = {}): Resolved {
  if (web.kind === "none") return {};
  const url = web.url === undefined ? parseRemote(remote) : URL.parse(web.url);
  if (web.url !== undefined && (url === null || !isWeb(url) || url.username + url.password + url.search + url.hash))
    return { problem: ["url", "must be an http or https URL without query, fragment or credentials"] };
  const kind = web.kind ?? serviceOf(url?.hostname ?? "")?.kind;
  if (kind === undefined)
    return web.url === undefined ? {} : { problem: ["kind", `is required for this host: one of ${KINDS.join(", ")}`] };
  const page = url === null ? undefined : web.url === undefined ? pageOf(kind, url) : givenPage(kind, url);
  if (page === undefined)
    return web.kind === undefined
      ? {}
      : { problem: ["url", "is required, because the repository's web page cannot be derived from gitops.url"] };
  const { commit, file, line } = TEMPLATES[kind];
  return { links: { commit: `${page}${commit}`, file: `${page}${file}`, line }, repository: { kind, page } };
}

/** Bitbucket Data Center's start page of a repository ends in `/browse`. */
function givenPage(kind: Kind, url: URL): string {
  const page = `${url.origin}${repositoryPath(url)}`;
  return kind === "bitbucket-data-center" ? page.replace(/(\/repos\/[^/]+)\/browse$/, "$1") : page;
}
